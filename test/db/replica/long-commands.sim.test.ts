// Tests commands that take many event loop iterations to apply. The cluster must keep working in the meantime, and
// readers must not see a partially applied command.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberCommand, ProposalOutcome } from "../../../src/db/replica/index.ts";
import type { Host } from "./cluster.ts";
import { bytes, leaderOf, put, requireSameStores, resultOf, started, valueAt } from "./scenario.ts";

const COUNT = 300;
const range = { key: bytes("k"), rangeEnd: bytes("l") };
/** Allows ten key changes per event loop iteration. */
const limits = { stepUnits: 400, commitRows: 20 };

/** Returns a read-only transaction that takes `steps` steps when `stepUnits` is 1. */
function longRead(steps: number): MemberCommand {
  const condition = { key: bytes("none"), target: "version", result: "equal", operand: 0 } as const;
  return {
    type: "txn",
    request: { compare: Array.from({ length: steps }, () => condition), success: [], failure: [] },
  };
}

function keysAt({ replica }: Host): number {
  const found = replica.watchable.store.range({ ...range, countOnly: true });
  assert.ok("count" in found);
  return found.count;
}

test("a large deletion causes no election, and no reader sees it half done", () => {
  const cluster = started({ limits });
  const leader = leaderOf(cluster);
  const { term } = leader.replica;
  for (let at = 0; at < COUNT; at++) cluster.propose(leader, put(`k${at}`, "v"));
  cluster.converge();
  const outcomes: ProposalOutcome[] = [];
  leader.turn((replica, now) => {
    for (const command of [{ type: "delete-range", request: range } as const, put("k", "after it")]) {
      const proposed = replica.propose(command, now);
      assert.ok("id" in proposed);
      leader.waiting.proposals.set(proposed.id, (outcome) => outcomes.push(outcome));
    }
  });
  const seen = new Set<number>();
  let turnsBetween = 0;
  while (outcomes.length < 2) {
    cluster.run(1);
    for (const host of cluster.up) {
      seen.add(keysAt(host));
      if (host.replica.watchable.store.phase === "applying") turnsBetween++;
    }
  }
  const [deleted] = outcomes.map(resultOf);
  assert.ok(deleted !== undefined && "deleted" in deleted && deleted.deleted === COUNT);
  assert.ok(turnsBetween >= 10, `${turnsBetween} reads between two steps`);
  assert.deepEqual(
    [...seen].filter((count) => count !== COUNT && count > 1),
    [],
    "a part of the deletion was seen",
  );
  requireSameStores(cluster);
  assert.equal(leader.replica.term, term, "there was no election");
});

test("a member keeps committing to its storage engine during a series of long commands", () => {
  const cluster = started({ voters: 1, limits });
  const host = leaderOf(cluster);
  const puts = Array.from({ length: 30 }, (_, at) => put(`k${at}`, "v"));
  const long = { type: "txn", request: { compare: [], success: puts, failure: [] } } as const;
  host.turn((replica, now) => {
    for (let count = 0; count < 100; count++) assert.ok("id" in replica.propose(long, now));
  });
  const { store } = host.replica.watchable;
  const committed = new Set<number>();
  while (host.replica.appliedIndex < host.replica.commitIndex || store.revision === 1) {
    cluster.run(1);
    committed.add(store.appliedIndex);
  }
  assert.ok(committed.size > 50, `${committed.size} commits`);
});

test("a lease with keep-alives survives a command that takes longer than the lease's TTL", () => {
  const cluster = started({ voters: 1, limits: { stepUnits: 1 } });
  const host = leaderOf(cluster);
  const ttlSeconds = 2;
  cluster.propose(host, { type: "lease-grant", id: 5n, ttlSeconds });
  cluster.propose(host, put("held", "1", 5n));
  host.turn((replica, now) => assert.ok("id" in replica.propose(longRead(60_000), now)));
  cluster.run(100);
  const began = cluster.now;
  while (host.replica.watchable.store.phase === "applying") {
    host.turn((replica, now) => void replica.leaseKeepAlive(5n, now));
    cluster.run(200);
  }
  assert.ok(cluster.now - began > 1000 * ttlSeconds, `${cluster.now - began} ms`);
  cluster.run(500);
  assert.equal(valueAt(host, "held"), "1");
  cluster.run(5000);
  assert.equal(valueAt(host, "held"), undefined, "it expires without renewals");
});

test("member-add rejects a duplicate peer URL while the first member-add is queued behind a long command", () => {
  const cluster = started({ limits: { stepUnits: 1 } });
  const leader = leaderOf(cluster);
  const outcomes: ProposalOutcome[] = [];
  const propose = (command: MemberCommand): void =>
    leader.turn((replica, now) => {
      const proposed = replica.propose(command, now);
      assert.ok("id" in proposed);
      leader.waiting.proposals.set(proposed.id, (outcome) => outcomes.push(outcome));
    });
  propose(longRead(10_000));
  for (const id of [8n, 9n]) {
    propose({ type: "member-add", id, peerUrls: ["http://peer-8"], isLearner: false });
    cluster.run(50);
  }
  assert.ok(leader.replica.watchable.store.phase === "applying");
  cluster.converge();
  assert.deepEqual(
    leader.replica.members().map(({ id }) => id),
    [1n, 2n, 3n, 8n],
  );
  assert.equal(outcomes.filter(({ type }) => type === "refused").length, 1);
});

test("a member that loses power partway through a long command applies all of it after a restart", () => {
  const cluster = started({ limits });
  const leader = leaderOf(cluster);
  for (let at = 0; at < COUNT; at++) cluster.propose(leader, put(`k${at}`, "v"));
  cluster.converge();
  leader.turn((replica, now) => assert.ok("id" in replica.propose({ type: "delete-range", request: range }, now)));
  while (leader.replica.watchable.store.phase !== "applying") cluster.run(1);
  cluster.run(5);
  assert.ok(leader.replica.watchable.store.phase === "applying");
  leader.crash();
  leader.start();
  requireSameStores(cluster);
  assert.deepEqual(cluster.up.map(keysAt), [0, 0, 0]);
});

test("a watcher whose client stops reading delays a compaction for three seconds", () => {
  const cluster = started({ voters: 1, limits: { announcedEventsMax: 0, watchStreamBytesMax: 1 } });
  const leader = leaderOf(cluster);
  const { watchable } = leader.replica;
  watchable.openStream().watch({ key: bytes("k") });
  for (const value of ["1", "2", "3"]) cluster.propose(leader, put("k", value));
  cluster.propose(leader, { type: "compact", revision: watchable.store.revision });
  cluster.run(2800);
  assert.notEqual(watchable.store.compaction, "done");
  cluster.run(400);
  assert.equal(watchable.store.compaction, "done");
});
