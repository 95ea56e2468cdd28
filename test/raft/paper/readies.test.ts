// Tests the Ready contract: a Ready's contents, the order of confirmations, and which writes need an fsync.
import assert from "node:assert/strict";
import { test } from "node:test";
import { membershipOf, RaftNode, type Ready } from "../../../src/raft/index.ts";
import { append, bytes, log, one, pastOf, requestVote } from "./messages.ts";
import { leader, TestReplica } from "./test-replica.ts";

/** Proposes two commands on a single voter and takes a Ready for each; neither is confirmed. */
function twoUnderWay(): { replica: TestReplica; first: Ready; second: Ready } {
  const replica = leader({ voters: ["A"] });
  const [first, second] = ["1", "2"].map((text) => {
    replica.node.propose(bytes(text), replica.now);
    return replica.node.ready();
  });
  assert.ok(first !== undefined && second !== undefined);
  return { replica, first, second };
}

test("confirming a Ready out of order throws and commits nothing", () => {
  for (const confirm of ["advance", "written", "applied"] as const) {
    const { replica, first, second } = twoUnderWay();
    assert.throws(() => replica.node[confirm](second), /in the order in which they were handed out/);
    assert.deepEqual([replica.node.commitIndex, replica.node.lastApplied], [1, 1]);
    replica.node[confirm](first);
    assert.throws(() => replica.node[confirm](first), /in the order/, "nor can one be confirmed twice");
  }
});

test("written() can advance the leader's commit index before applied() is called for earlier Readys", () => {
  const { replica, first, second } = twoUnderWay();
  replica.node.written(first);
  replica.node.written(second);
  assert.deepEqual([replica.node.commitIndex, replica.node.lastApplied], [3, 1]);
  replica.node.applied(first);
  replica.node.applied(second);
  const last = replica.node.ready();
  assert.equal(last.committedEntries.length, 2);
  replica.node.applied(last);
  assert.equal(replica.node.lastApplied, 3, "applied before its commit index is written");
  replica.node.written(last);
});

test("a change of role or leader produces a Ready, even if there is nothing else to do", () => {
  const follower = new TestReplica({});
  follower.node.step(append({ term: 1 }), 0);
  const followed = follower.node.ready();
  assert.deepEqual([followed.role, followed.leader], ["follower", "B"]);
  const replica = leader();
  while (replica.node.role === "leader") {
    replica.now += 100;
    replica.node.tick(replica.now);
    if (replica.node.role === "leader") replica.drain();
  }
  assert.equal(replica.node.hasReady(), true, "CheckQuorum ended its leadership, with nothing to send");
  const deposed = replica.node.ready();
  assert.deepEqual([deposed.role, deposed.leader, deposed.messages.length], ["follower", undefined, 0]);
  assert.equal(replica.node.hasReady(), false);
});

test("Ready.mustSync is set for entries, votes and terms, but not for a new commit index alone", () => {
  const replica = new TestReplica({});
  const readyAfter = (act: () => void) => {
    act();
    const ready = replica.node.ready();
    replica.processReady(ready);
    return { hardState: ready.hardState !== undefined, mustSync: ready.mustSync };
  };
  const vote = requestVote({ term: 1 });
  assert.deepEqual(
    readyAfter(() => replica.node.step(vote, 0)),
    { hardState: true, mustSync: true },
  );
  const entries = append({ term: 1, entries: log([1, 1]) });
  assert.deepEqual(
    readyAfter(() => replica.node.step(entries, 0)),
    { hardState: false, mustSync: true },
  );
  const commit = append({ term: 1, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 });
  assert.deepEqual(
    readyAfter(() => replica.node.step(commit, 0)),
    { hardState: true, mustSync: false },
  );
  assert.deepEqual(
    readyAfter(() => replica.node.step(commit, 0)),
    { hardState: false, mustSync: false },
  );
  const newTerm = append({ term: 2, prevLogIndex: 2, prevLogTerm: 1 });
  assert.deepEqual(
    readyAfter(() => replica.node.step(newTerm, 0)),
    { hardState: true, mustSync: true },
  );
});

test("committedEntriesPerReadyMax: after a restart the log is applied in batches", () => {
  const terms = Array.from({ length: 7 }, () => 1);
  const replica = new TestReplica({ past: pastOf(terms, { commitIndex: 7 }), committedEntriesPerReadyMax: 3 });
  const portions: number[] = [];
  while (replica.node.hasReady()) {
    const ready = replica.node.ready();
    portions.push(ready.committedEntries.length);
    replica.processReady(ready);
  }
  assert.deepEqual(portions, [3, 3, 1]);
  assert.equal(replica.node.lastApplied, 7);
});

test("§5.2 a numeric seed gives each node different election timeouts, but a string seed is used unchanged", () => {
  const ids = ["A", "B", "C", "D", "E"];
  const firstTickOfElection = (id: string, seed: number | string) => {
    const node = new RaftNode({ id, seed, electionTimeoutTicks: 1000 }, { membership: membershipOf(ids) });
    let ticks = 0;
    for (; node.role === "follower"; ticks++) node.tick(ticks * 100);
    return ticks;
  };
  assert.equal(new Set(ids.map((id) => firstTickOfElection(id, 1))).size, ids.length);
  assert.equal(new Set(ids.map((id) => firstTickOfElection(id, "1"))).size, 1);
});

test("§6 a node restarted without an initial time withholds votes for a lease period from its first input", () => {
  const past = pastOf([1], { currentTerm: 1 });
  const restarted = new RaftNode({ id: "A", seed: 1 }, { membership: membershipOf(["A", "B", "C"]), ...past });
  const request = requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1 });
  restarted.step(request, 5_000_000);
  restarted.step(request, 5_000_899);
  assert.equal(restarted.hasReady(), false, "the node may have renewed a leader's lease just before it stopped");
  restarted.step(request, 5_000_900);
  assert.equal(one(restarted.ready().messagesAfterPersist, "RequestVoteResponse").voteGranted, true);
});
