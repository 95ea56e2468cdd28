// Tests violations of the Raft paper's assumptions: wiped disks, members of another cluster and invalid messages. No
// message may crash a node, and the leader must report the problem.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { type Logger, type Message, membershipOf, RaftNode } from "../../../src/raft/index.ts";
import { append, bytes, log, one, pastOf, refused } from "./messages.ts";
import { leader, type Setup, settle, TestReplica } from "./test-replica.ts";

function recorder(): Logger & { readonly lines: string[] } {
  const lines: string[] = [];
  return { lines, info: (line) => lines.push(line), warn: (line) => lines.push(`warning: ${line}`) };
}

/** Replicas on a network without delay. */
class Cluster {
  readonly replicas = new Map<string, TestReplica>();

  start(id: string, setup: Setup = {}): TestReplica {
    const replica = new TestReplica({ id, now: this.leader?.now ?? 0, ...setup });
    this.replicas.set(id, replica);
    return replica;
  }

  get leader(): TestReplica | undefined {
    const leaders = [...this.replicas.values()].filter(({ node }) => node.role === "leader");
    return leaders.sort((a, b) => b.node.term - a.node.term)[0];
  }

  tick(count: number): void {
    for (let done = 0; done < count; done++) {
      const wire = [...this.replicas.values()].flatMap((replica) => replica.tick());
      for (let message = wire.shift(); message !== undefined; message = wire.shift()) {
        wire.push(...(this.replicas.get(message.to)?.step(message) ?? []));
      }
    }
  }

  /** Proposes `count` commands, and returns the leader. */
  write(count: number): TestReplica {
    for (let written = 0; written < count; written++) {
      const { leader } = this;
      assert.equal(leader?.node.propose(bytes("x"), leader.now).accepted, true);
      this.tick(1);
    }
    assert.ok(this.leader !== undefined);
    return this.leader;
  }
}

function threeWithLeader(logger: Logger): { cluster: Cluster; leader: TestReplica; follower: string } {
  const cluster = new Cluster();
  for (const id of ["A", "B", "C"]) cluster.start(id, { logger });
  while (cluster.leader === undefined) cluster.tick(1);
  const leader = cluster.write(3);
  const follower = leader.status.id === "A" ? "B" : "A";
  return { cluster, leader, follower };
}

const faultOf = ({ status }: TestReplica, id: string) => status.progress.get(id)?.fault;

test("the leader reports a voter whose disk was wiped, and replicates nothing to it until its log is restored", () => {
  const logger = recorder();
  const { cluster, leader, follower } = threeWithLeader(logger);
  const before = cluster.replicas.get(follower);
  const wiped = cluster.start(follower);
  cluster.write(3);
  leader.node.compact({ index: leader.node.lastApplied, state: bytes("state") });
  cluster.write(3);
  assert.equal(faultOf(leader, follower), "lost-log");
  assert.equal(wiped.node.lastIndex, 0);
  const warnings = logger.lines.filter((line) => line.startsWith("warning"));
  const advice = `member ${follower} has lost its log: remove it, and add it under a new id`;
  assert.deepEqual(warnings, [`warning: node ${leader.status.id}: ${advice}`]);
  const refusal = leader.node.refusalOfMembership([{ type: "add-voter", id: follower }]);
  assert.match(refusal?.detail ?? "", /was lost or belongs to another cluster/);

  cluster.start(follower, before === undefined ? {} : { past: before.past });
  cluster.tick(5);
  assert.equal(faultOf(leader, follower), undefined);
  assert.equal(cluster.replicas.get(follower)?.node.commitIndex, leader.node.commitIndex);
});

test("a learner whose disk was wiped receives the whole log again", () => {
  const { cluster, leader } = threeWithLeader(recorder());
  cluster.start("D", { voters: [] });
  leader.node.proposeMembership([{ type: "add-learner", id: "D" }], leader.now);
  cluster.write(2);
  const wiped = cluster.start("D", { voters: [] });
  cluster.write(2);
  assert.deepEqual([faultOf(leader, "D"), wiped.node.commitIndex], [undefined, leader.node.commitIndex]);
});

test("a learner with another cluster's log is reported and cannot be promoted, and the cluster keeps working", () => {
  const logger = recorder();
  const { cluster, leader } = threeWithLeader(logger);
  const past = pastOf([1, 2, 3, 4, 5, 5, 5, 5, 5], { commitIndex: 9 });
  const stranger = cluster.start("D", { voters: ["D"], past, logger });
  while (stranger.node.role !== "leader") cluster.tick(1);
  leader.node.proposeMembership([{ type: "add-learner", id: "D" }], leader.now);
  cluster.tick(60);
  const present = cluster.write(20);
  assert.equal(faultOf(present, "D"), "other-log");
  const refusal = present.node.proposeMembership([{ type: "add-voter", id: "D" }], present.now);
  assert.equal(refusal.accepted ? "" : refusal.reason, "invalid-change");
  assert.ok(
    logger.lines.includes(
      `warning: node D: the committed log here contradicts the log of ${present.status.id}: a disk has lost entries, or belongs to another cluster`,
    ),
  );
  assert.ok(logger.lines.some((line) => line.includes("member D has committed entries that conflict with this log")));
  assert.deepEqual(stranger.node.lastIndex, 10, "its own log stays as it was");

  const empty = cluster.start("D", { voters: [] });
  cluster.tick(5);
  assert.equal(empty.node.commitIndex, present.node.commitIndex, "with an empty disk it may join");
});

test("a stale AppendEntries rejection is not mistaken for a lost log", () => {
  const replica = leader();
  const early = one(replica.propose("x"), "AppendEntries", "B");
  replica.now += 10;
  settle(replica, [early]);
  replica.step(refused(early, { lastIndex: 0, lastTerm: 0 }));
  assert.equal(faultOf(replica, "B"), undefined);
});

test("a follower drops invalid Raft messages and logs each reason once", () => {
  const logger = recorder();
  const follower = new TestReplica({ logger });
  follower.step(append({ term: 3, entries: log([1, 2]) }));
  const last = { prevLogIndex: 2, prevLogTerm: 2 };
  const place = { offset: 0, chunk: bytes("1234"), sentAt: 0, round: 0, membership: membershipOf(["A"]) };
  const snapshot = { ...append({ term: 3 }), type: "InstallSnapshot", lastIncludedIndex: 9, ...place } as const;
  const impossible: [Message, RegExp][] = [
    [append({ term: 3, from: "A" }), /own id/],
    [append({ term: 3, from: "C" }), /term 3 is led by B/],
    [append({ term: 3, ...last, entries: log([3], 4) }), /entry 4 follows entry 2/],
    [append({ term: 3, ...last, entries: log([3, 2], 3) }), /the term decreases at entry 4/],
    [append({ term: 3, ...last, entries: log([4], 3) }), /entry 3 has a higher term/],
    [{ ...snapshot, lastIncludedTerm: 4, totalBytes: 4 }, /the snapshot has a higher term/],
    [{ ...snapshot, lastIncludedTerm: 3, totalBytes: 3 }, /the chunk ends after the snapshot/],
  ];
  const before = follower.status;
  for (const [message, reason] of impossible) {
    logger.lines.length = 0;
    for (let times = 0; times < 2; times++) assert.deepEqual(follower.step(message), []);
    assert.equal(logger.lines.length, 1);
    assert.match(logger.lines[0] ?? "", reason);
  }
  assert.deepEqual(follower.status, before);
});

test("a Raft node logs each role change during elections", () => {
  const logger = recorder();
  const replica = leader({ logger });
  replica.step(append({ term: 2, from: "C" }));
  assert.deepEqual(logger.lines, [
    "node A starts a pre-vote for term 1",
    "node A is a candidate in term 1",
    "node A leads term 1",
    "node A follows C in term 2",
  ]);
});

test("no message crashes a node, even with wiped disks and traffic between two clusters with the same IDs", () => {
  const ids = ["A", "B", "C"];
  for (let seed = 0; seed < 100; seed++) {
    const prng = new Prng(`mixed/${seed}`);
    const start = (now: number) => (id: string) => {
      return new RaftNode({ id, seed, snapshotChunkBytesMax: 4 }, { membership: membershipOf(ids) }, now);
    };
    const clusters = [ids.map(start(0)), ids.map(start(0))];
    const wire: { readonly message: Message; readonly cluster: number }[] = [];
    for (let step = 0, now = 0; step < 1000; step++) {
      const isMixed = step > 300;
      const cluster = prng.integer({ from: 0, to: 1 });
      const nodes = clusters[cluster] ?? [];
      const node = prng.pick(nodes);
      if (prng.chance(0.3)) now += 30;
      if (prng.chance(0.3)) node.tick(now);
      if (prng.chance(0.1)) node.propose(bytes("x"), now);
      if (prng.chance(0.02) && node.lastApplied > 0) node.compact({ index: node.lastApplied, state: bytes("state") });
      if (isMixed && prng.chance(0.003)) nodes[nodes.indexOf(node)] = start(now)(node.status().id);
      for (const from of clusters.keys()) {
        for (const one of clusters[from] ?? []) {
          while (one.hasReady()) {
            const ready = one.ready();
            for (const message of [...ready.messages, ...ready.messagesAfterPersist])
              wire.push({ message, cluster: from });
            one.advance(ready);
          }
        }
      }
      for (const { message, cluster: from } of wire.splice(0, 3)) {
        const to = isMixed && prng.chance(0.3) ? 1 - from : from;
        clusters[to]?.[ids.indexOf(message.to)]?.step(message, now);
      }
    }
  }
});
