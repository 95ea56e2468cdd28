// Scenario tests for Replica in a small simulated cluster.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeProposal,
  nodeIdOf,
  type PeerMessage,
  type ProposalOutcome,
  type ProposalsForwarded,
  proposalIdOf,
} from "../../../src/db/replica/index.ts";
import { Cluster, type Host } from "./cluster.ts";
import { bytes, followerOf, leaderOf, put, requireSameStores, resultOf, started, valueAt } from "./scenario.ts";

test("a put at the leader and at a follower is applied everywhere", () => {
  const cluster = started();
  cluster.propose(leaderOf(cluster), put("a", "1"));
  cluster.propose(followerOf(cluster), put("b", "2"));
  requireSameStores(cluster);
  for (const host of cluster.up) {
    assert.equal(valueAt(host, "a"), "1");
    assert.equal(valueAt(host, "b"), "2");
  }
});

test("a single-member cluster recovers all its writes after a power loss", () => {
  const cluster = started({ voters: 1 });
  const [host] = cluster.up;
  assert.ok(host !== undefined);
  for (let number = 0; number < 50; number++) cluster.propose(host, put(`k${number % 7}`, String(number)));
  host.crash();
  host.start();
  cluster.awaitLeader();
  cluster.propose(host, put("after", "wards"));
  assert.equal(valueAt(host, "k0"), "49");
  assert.equal(host.replica.watchable.store.revision, 52);
});

test("every replica lists the initial members with their names and peer URLs", () => {
  const cluster = started();
  cluster.run(2000);
  for (const { replica } of cluster.up) {
    assert.deepEqual(
      replica.members().map(({ id, name, peerUrls }) => [id, name, peerUrls[0]]),
      [1n, 2n, 3n].map((id) => [id, `${id}`, `http://peer-${id}`]),
    );
  }
  requireSameStores(cluster);
});

test("a follower behind the compacted log receives a snapshot, and its watchers miss no events", () => {
  const cluster = started({ limits: { snapshotCount: 50, keepEntries: 10, chunksInFlightMax: 2 } });
  const behind = followerOf(cluster);
  const stream = behind.replica.watchable.openStream();
  stream.watch({ key: bytes("k"), startRevision: 1 });
  cluster.cutOff(behind.id);
  cluster.run(2000);
  const leader = leaderOf(cluster);
  for (let number = 0; number < 300; number++) cluster.propose(leader, put("k", `${number} ${"x".repeat(2000)}`));
  cluster.heal();
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 1);
  cluster.run(2000);
  const revisions = stream.take().flatMap((response) => (response.type === "events" ? [response.revision] : []));
  assert.deepEqual(
    revisions,
    Array.from({ length: 300 }, (_, at) => at + 2),
  );
  behind.crash();
  behind.start();
  cluster.propose(leaderOf(cluster), put("after", "wards"));
  requireSameStores(cluster);
  assert.equal(valueAt(behind, "after"), "wards");
});

test("a follower whose installed store is ahead of its log reports its applied index as the commit index", () => {
  const cluster = started({ limits: { snapshotCount: 50, keepEntries: 10 } });
  const behind = followerOf(cluster);
  cluster.cutOff(behind.id);
  for (let number = 0; number < 120; number++) cluster.propose(leaderOf(cluster), put("k", "v"));
  cluster.run(2000);
  cluster.heal();
  const { replica } = behind;
  cluster.until(() => replica.appliedIndex > replica.lastIndex, { what: "a store that is ahead of the log" });
  assert.equal(replica.commitIndex, replica.appliedIndex);
});

test("a stale StoreChunk from another transfer does not replace the snapshot that Raft has just accepted", () => {
  const cluster = started({ limits: { snapshotCount: 50, keepEntries: 10 } });
  const behind = followerOf(cluster);
  cluster.cutOff(behind.id);
  for (let number = 0; number < 100; number++) cluster.propose(leaderOf(cluster), put(`k${number}`, "v"));
  cluster.run(2000);
  const { member } = behind;
  const receive = member.receive.bind(member);
  let first: PeerMessage | undefined;
  let together = 0;
  member.receive = (message, from) => {
    if (message.type === "StoreChunk" && message.sequence === 0) first ??= message;
    if (message.type !== "InstallSnapshot" || message.chunk.length === 0) return receive(message, from);
    behind.turn((replica, now) => {
      replica.receive(message, now);
      if (first?.type === "StoreChunk") replica.receive({ ...first, stream: 0 }, now);
      together++;
    });
  };
  cluster.heal();
  requireSameStores(cluster);
  assert.deepEqual([together > 0, cluster.snapshotsInstalled > 0], [true, true]);
});

test("proposals and reads wait for a leader, and an unsent proposal can be withdrawn", () => {
  const cluster = started();
  const [one, two, three] = cluster.up;
  assert.ok(one !== undefined && two !== undefined && three !== undefined);
  two.crash();
  three.crash();
  cluster.run(5000);
  const outcomes: ProposalOutcome[] = [];
  let served = false as boolean;
  let withdrawn: number | undefined;
  one.turn((replica, now) => {
    const proposed = replica.propose(put("a", "1"), now);
    const other = replica.propose(put("b", "1"), now);
    const read = replica.readIndex(now);
    assert.ok("id" in proposed && "id" in other && read !== undefined);
    withdrawn = other.id;
    one.waiting.proposals.set(proposed.id, (outcome) => outcomes.push(outcome));
    one.waiting.reads.set(read, [() => (served = true)]);
  });
  cluster.run(5000);
  assert.equal(outcomes.length, 0);
  one.turn((replica) => assert.equal(replica.abandon(withdrawn ?? 0), "withdrawn"));
  two.start();
  cluster.run(5000);
  assert.equal(outcomes[0]?.type, "applied");
  assert.ok(served);
  assert.equal(valueAt(one, "b"), undefined);
});

test("a proposal forwarded to a partitioned leader is proposed again and applied exactly once", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  const follower = followerOf(cluster);
  cluster.cutOff(leader.id);
  const outcomes: ProposalOutcome[] = [];
  follower.turn((replica, now) => {
    const proposed = replica.propose(put("a", "1"), now);
    assert.ok("id" in proposed);
    follower.waiting.proposals.set(proposed.id, (outcome) => outcomes.push(outcome));
  });
  cluster.run(6000);
  cluster.heal();
  requireSameStores(cluster);
  assert.equal(outcomes[0]?.type, "applied");
  assert.equal(follower.replica.watchable.store.revision, 2, "one put makes one revision");
});

test("a former leader applies the new leader's entries instead of its own overwritten entries", () => {
  const cluster = started();
  const former = leaderOf(cluster);
  cluster.cutOff(former.id);
  const origin = { member: followerOf(cluster).id, incarnation: 77 };
  const proposals = [1, 2, 3].map((number) => encodeProposal({ ...origin, number }, put("lost", "")));
  const { term, lastIndex } = former.replica;
  const envelope = { from: nodeIdOf(origin.member), to: nodeIdOf(former.id), term, incarnation: origin.incarnation };
  former.turn((replica, now) => replica.receive({ type: "ProposalsForwarded", ...envelope, batch: 1, proposals }, now));
  assert.equal(former.replica.lastIndex, lastIndex + 3);
  cluster.until(() => cluster.leader !== undefined && cluster.leader !== former, { what: "another leader" });
  for (const key of ["x", "y", "z"]) cluster.propose(leaderOf(cluster), put(key, "later"));
  cluster.heal();
  requireSameStores(cluster);
  assert.deepEqual([valueAt(former, "x"), valueAt(former, "lost")], ["later", undefined]);
});

test("a follower applies a committed entry only when its own log has it on disk", () => {
  const cluster = new Cluster({ seed: 1, voters: 3, isWatched: false }); // the test fakes a leader message
  cluster.start();
  cluster.awaitLeader();
  cluster.run(1000);
  const follower = followerOf(cluster);
  const { term, lastIndex } = follower.replica;
  const index = lastIndex + 1;
  const envelope = { from: nodeIdOf(leaderOf(cluster).id), to: nodeIdOf(follower.id), term };
  const log = { prevLogIndex: lastIndex, prevLogTerm: term, entries: [{ index, term, type: "no-op" } as const] };
  const round = { sentAt: 0, round: 0, replyWanted: true };
  follower.replica.receive({ type: "AppendEntries", ...envelope, ...log, leaderCommit: index, ...round }, follower.now);
  follower.replica.takeEffects(follower.now); // the disk write never completes
  follower.replica.takeEffects(follower.now);
  assert.deepEqual([follower.replica.commitIndex, follower.replica.appliedIndex], [index, lastIndex]);
});

test("exceeding the quota raises NOSPACE, which rejects puts but not deletions until it is disarmed", () => {
  const cluster = started({ limits: { quotaBytes: 20_000 } });
  const leader = leaderOf(cluster);
  for (let number = 0; number < 20; number++) {
    const outcome = tryPut(cluster, leader, `k${number}`);
    if (outcome === "no-space") break;
  }
  assert.equal(tryPut(cluster, leader, "more"), "no-space");
  const { quota } = leader.replica.space.used;
  assert.ok(quota > 0.8 && quota < 1, `${quota} of the quota is used`);
  cluster.run(500);
  const follower = followerOf(cluster);
  assert.deepEqual(follower.replica.alarms(), [{ memberId: leader.id, type: "nospace" }]);
  resultOf(cluster.propose(leader, { type: "delete-range", request: { key: bytes("k"), rangeEnd: bytes("l") } }));
  const { revision } = leader.replica.watchable.store;
  resultOf(cluster.propose(leader, { type: "compact", revision }));
  cluster.run(2000);
  assert.equal(tryPut(cluster, leader, "more"), "no-space", "the alarm is still on");
  const increment = { type: "increment", request: { key: bytes("n"), delta: 1 } } as const;
  assert.deepEqual(resultOf(cluster.propose(leader, increment)), { refused: "no-space" });
  const alarm = { memberId: leader.id, type: "nospace" } as const;
  resultOf(cluster.propose(follower, { type: "alarm", action: "deactivate", alarm }));
  assert.equal(tryPut(cluster, leader, "more"), "applied");
  requireSameStores(cluster);
});

test("a put is rejected if it would exceed the quota", () => {
  const cluster = started({ limits: { quotaBytes: 5000 } });
  const leader = leaderOf(cluster);
  assert.equal(tryPut(cluster, leader, "first"), "applied");
  assert.equal(tryPut(cluster, leader, "second"), "no-space");
});

test("a follower that reaches its memory limit raises NOSPACE, which blocks puts on the whole cluster", () => {
  const cluster = new Cluster({ seed: 1, voters: 3, ownLimits: { 3: { memoryBytesMax: 33_000 } } });
  const small = cluster.host(3n);
  cluster.start();
  cluster.awaitLeader();
  cluster.run(1000);
  small.turn((replica, now) => replica.transferLeadership(1n, now));
  cluster.run(1000);
  const leader = leaderOf(cluster);
  assert.notEqual(leader, small);
  let written = 0;
  while (tryPut(cluster, leader, `k${written}`) === "applied") written++;
  assert.ok(written > 80 && written < 150, `${written} keys of about 160 bytes were written`);
  assert.deepEqual(leader.replica.alarms(), [{ memberId: 3n, type: "nospace" }]);
  assert.ok(small.replica.watchable.store.memoryBytes < 30_000);
  assert.deepEqual([small.replica.space.used.memory >= 1, leader.replica.space.used.memory < 0.1], [true, true]);
  const alarm = { memberId: 3n, type: "nospace" } as const;
  resultOf(cluster.propose(leader, { type: "alarm", action: "deactivate", alarm }));
  cluster.run(3000);
  assert.equal(tryPut(cluster, leader, "more"), "no-space", "the member is still out of memory");
  const deleteAll = { type: "delete-range", request: { key: bytes("k"), rangeEnd: bytes("l") } } as const;
  small.turn((replica, now) => assert.deepEqual(replica.propose(deleteAll, now), { refused: "too-many-deletions" }));
  resultOf(cluster.propose(small, { type: "delete-range", request: { key: bytes("k2"), rangeEnd: bytes("k21") } }));
  resultOf(cluster.propose(leader, deleteAll));
  resultOf(cluster.propose(leader, { type: "compact", revision: leader.replica.watchable.store.revision }));
  cluster.run(2000);
  resultOf(cluster.propose(leader, { type: "alarm", action: "deactivate", alarm }));
  assert.equal(tryPut(cluster, leader, "more"), "applied");
  requireSameStores(cluster);
});

function tryPut(cluster: Cluster, host: Host, key: string): string {
  let refused = undefined as string | undefined;
  host.turn((replica, now) => {
    const proposed = replica.propose(put(key, "x".repeat(3000)), now);
    if ("refused" in proposed) refused = proposed.refused;
    else replica.abandon(proposed.id);
  });
  if (refused !== undefined) return refused;
  const result = resultOf(cluster.propose(host, put(key, "x".repeat(3000))));
  return "refused" in result ? result.refused : "applied";
}

test("transferLeadership moves leadership to a follower, and rejects invalid requests", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  const target = followerOf(cluster);
  leader.turn((replica, now) => assert.equal(replica.transferLeadership(77n, now), "bad-target"));
  target.turn((replica, now) => assert.equal(replica.transferLeadership(leader.id, now), "not-leader"));
  leader.turn((replica, now) => assert.equal(replica.transferLeadership(target.id, now), "started"));
  cluster.propose(followerOf(cluster), put("meanwhile", "1"));
  cluster.until(() => cluster.leader === target, { what: "the new leader" });
});

test("oversized proposals and proposals beyond pendingProposalsMax are rejected before they enter the log", () => {
  const cluster = started({ limits: { pendingProposalsMax: 3 } });
  const host = followerOf(cluster);
  host.turn((replica, now) => {
    const large = replica.propose(put("k", "x".repeat(1_600_000)), now);
    assert.ok("refused" in large && large.refused === "too-large");
    for (let number = 0; number < 3; number++) assert.ok("id" in replica.propose(put("k", "v"), now));
    const more = replica.propose(put("k", "v"), now);
    assert.ok("refused" in more && more.refused === "too-many-requests");
  });
});

test("the leader appends a forwarded proposal at most once, and only in the term in which it was sent", () => {
  const cluster = started();
  const leader = leaderOf(cluster);
  const { replica } = leader;
  const from = nodeIdOf(followerOf(cluster).id);
  const id = { member: followerOf(cluster).id, incarnation: 77 };
  const forwarded = (term: number, batch: number) =>
    ({
      type: "ProposalsForwarded",
      from,
      to: nodeIdOf(leader.id),
      term,
      incarnation: id.incarnation,
      batch,
      proposals: [encodeProposal({ ...id, number: batch }, put("forwarded", `${batch}`))],
    }) as const;
  const { term } = replica;
  const answersTo = (batch: number, inTerm = term): readonly PeerMessage[] => {
    replica.receive(forwarded(inTerm, batch), leader.now);
    return replica.takeEffects(leader.now).messages;
  };
  const refusals = (messages: readonly PeerMessage[]) => messages.filter(({ type }) => type === "ProposalsRefused");
  const appends = (messages: readonly PeerMessage[]) =>
    messages.flatMap((message) => (message.type === "AppendEntries" ? message.entries : []));
  assert.equal(appends(answersTo(5)).length, 2, "one entry to each of two followers");
  assert.equal(appends(answersTo(5)).length, 0, "a duplicate batch is ignored");
  assert.equal(appends(answersTo(4)).length, 0, "a stale batch is ignored");
  const [refused] = refusals(answersTo(9, term - 1));
  assert.ok(refused?.type === "ProposalsRefused");
  assert.deepEqual([refused.batch, refused.term, refused.refusals], [9, term - 1, [{ id: 9, reason: "not-leader" }]]);
});

test("a restarted leader does not reject a forwarded proposal that it may already have appended", () => {
  const cluster = started();
  const [leader, follower] = [leaderOf(cluster), followerOf(cluster)];
  const id = { member: follower.id, incarnation: 77 };
  const copy = {
    type: "ProposalsForwarded",
    from: nodeIdOf(follower.id),
    to: nodeIdOf(leader.id),
    term: leader.replica.term,
    incarnation: id.incarnation,
    batch: 1,
    proposals: [encodeProposal({ ...id, number: 1 }, put("forwarded", "once"))],
  } as const;
  leader.turn((replica, now) => void replica.receive(copy, now));
  cluster.run(100);
  leader.kill();
  leader.start();
  leader.replica.receive(copy, leader.now);
  const types = leader.replica.takeEffects(leader.now).messages.map(({ type }) => type);
  assert.ok(!types.includes("ProposalsRefused"), "the origin would propose it again");
});

test("a peer message with an impossible term or an invalid command changes neither the term nor the log", () => {
  const cluster = started();
  const { replica, id, now } = followerOf(cluster);
  const ends = { from: nodeIdOf(leaderOf(cluster).id), to: nodeIdOf(id) };
  const { term, commitIndex } = replica;
  const vote = { ...ends, lastLogIndex: 0, lastLogTerm: 0, leadershipTransfer: true };
  assert.match(
    replica.receive({ type: "RequestVote", ...vote, term: 2 ** 53 - 2 }, now) ?? "",
    /term .* is too far ahead/,
  );
  const entry = { type: "command", index: commitIndex + 1, term: term + 1, command: bytes("garbage") } as const;
  const place = { prevLogIndex: commitIndex, prevLogTerm: term, leaderCommit: commitIndex + 1 };
  const append = { ...ends, ...place, term: term + 1, sentAt: 0, round: 1, replyWanted: true, entries: [entry] };
  assert.match(replica.receive({ type: "AppendEntries", ...append }, now) ?? "", /entry \d+ is not a command/);
  assert.deepEqual([replica.term, replica.commitIndex], [term, commitIndex]);
  cluster.propose(leaderOf(cluster), put("still", "there"));
  requireSameStores(cluster);
});

test("a duplicate ProposalsRefused message does not cause a proposal to be sent again", () => {
  const cluster = started();
  const [leader, follower] = [leaderOf(cluster), followerOf(cluster)];
  const { replica } = follower;
  assert.ok("id" in replica.propose(put("a", "1"), follower.now));
  const sent = () =>
    replica
      .takeEffects(follower.now)
      .messages.filter(({ type }) => type === "ProposalsForwarded") as ProposalsForwarded[];
  const [first] = sent();
  assert.ok(first !== undefined);
  const { term, incarnation, batch } = first;
  const id = proposalIdOf(first.proposals[0] ?? new Uint8Array(0))?.number ?? 0;
  const refusal = {
    type: "ProposalsRefused",
    from: nodeIdOf(leader.id),
    to: nodeIdOf(follower.id),
    term,
    incarnation,
    batch,
    refusals: [{ id, reason: "not-leader" }],
  } as const;
  replica.receive(refusal, follower.now);
  assert.equal(sent().length, 0, "not before the next tick");
  replica.tick(follower.now);
  assert.equal(sent().length, 1);
  replica.receive(refusal, follower.now);
  replica.tick(follower.now);
  assert.equal(sent().length, 0, "the rejection refers to the first attempt");
});

test("a member fails to start with a CorruptionError if its store is missing", () => {
  const cluster = started({ voters: 1, limits: { snapshotCount: 10, keepEntries: 2 } });
  const host = leaderOf(cluster);
  for (let number = 0; number < 40; number++) {
    cluster.propose(host, put("k", String(number)));
    cluster.run(100);
  }
  cluster.run(3000);
  host.kill();
  host.loseStores();
  assert.throws(() => host.start(), { name: "CorruptionError", message: /^store-1: the store is missing/ });
});

test("a lagging watcher resumes as soon as its client drains the stream, without waiting for a tick", () => {
  const cluster = started({ voters: 1, limits: { watchStreamBytesMax: 1 } });
  const leader = leaderOf(cluster);
  for (let number = 0; number < 50; number++) cluster.propose(leader, put("k", String(number)));
  const stream = leader.replica.watchable.openStream();
  stream.watch({ key: bytes("k"), startRevision: 1 });
  let events = 0;
  for (let round = 0; round < 60; round++) {
    cluster.run(2);
    for (const response of stream.take()) if (response.type === "events") events += response.events.length;
  }
  assert.equal(events, 50);
});
