// §7: a snapshot replaces a prefix of the log, and is sent in chunks to followers that are too far behind.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type InstallSnapshot, type Message, membershipOf } from "../../../src/raft/index.ts";
import { accepted, append, bytes, log, one, only, pastOf, refused, requestVote, successResponse } from "./messages.ts";
import { elect, leader, type Setup, settle, TestReplica } from "./test-replica.ts";

const STATE = bytes("state of the machine");

function chunk(fields: Partial<InstallSnapshot> & { term: number }): InstallSnapshot {
  const snapshot = { lastIncludedIndex: 5, lastIncludedTerm: 2, membership: membershipOf(["A", "B", "C"]) };
  const place = { offset: 0, chunk: STATE, totalBytes: STATE.byteLength, sentAt: 0, round: 0 };
  return { type: "InstallSnapshot", from: "B", to: "A", ...snapshot, ...place, ...fields };
}

/** Returns a leader with `count` commands that only B has acknowledged. All but `keepEntries` are compacted. */
function leaderAheadOfC(
  count: number,
  { keepEntries = 0, ...setup }: Setup & { keepEntries?: number } = {},
): TestReplica {
  const replica = leader({ snapshotChunkBytesMax: 8, ...setup });
  for (let at = 0; at < count; at++) settle(replica, replica.propose(`command ${at}`), ["B"]);
  replica.node.compact({ index: replica.status.lastApplied, state: STATE, keepEntries });
  return replica;
}

/** Makes C reject a heartbeat because its log ends at index 1. Returns the leader's resulting messages. */
function refusalOfC(replica: TestReplica) {
  const heartbeat = only(replica.tick(4), "AppendEntries").findLast((message) => message.to === "C");
  assert.ok(heartbeat !== undefined);
  return replica.step(refused(heartbeat, { lastIndex: 1, lastTerm: 1 }));
}

test("§7 a server may discard the log that its snapshot covers, and keeps what follows", () => {
  const replica = leader();
  settle(replica, replica.propose("x"));
  settle(replica, replica.propose("y"));
  replica.node.compact({ index: 2, state: STATE });
  assert.deepEqual([replica.status.firstIndex, replica.status.lastIndex], [3, 3]);
});

test("§7 only applied entries can be compacted", () => {
  const replica = leader();
  replica.propose("not yet committed");
  assert.throws(() => replica.node.compact({ index: 2, state: STATE }), /only applied entries/);
});

test("§7 compact() ignores an index below the current snapshot's index", () => {
  const replica = leader();
  settle(replica, replica.propose("x"));
  settle(replica, replica.propose("y"));
  replica.node.compact({ index: 3, state: STATE });
  replica.node.compact({ index: 2, state: STATE });
  assert.equal(replica.status.firstIndex, 4);
});

test("§7 the leader may keep some entries before its snapshot, so that lagging followers need no snapshot", () => {
  const replica = leaderAheadOfC(5, { keepEntries: 5 });
  assert.equal(replica.status.firstIndex, 2);
  const next = one(refusalOfC(replica), "AppendEntries", "C");
  assert.equal(next.prevLogIndex, 1);
  assert.equal(next.entries.length, 5);
});

test("§7 the leader sends its snapshot when it has discarded the next entry a follower needs", () => {
  const replica = leaderAheadOfC(5);
  const first = one(refusalOfC(replica), "InstallSnapshot", "C");
  assert.deepEqual([first.lastIncludedIndex, first.lastIncludedTerm, first.offset], [6, 1, 0]);
  assert.equal(replica.status.progress.get("C")?.state, "snapshot");
});

test("§7 the leader sends its snapshot if a follower's conflicting entries reach into the compacted log", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 3, 3, 3], { commitIndex: 4 }) });
  replica.drain();
  replica.node.compact({ index: 4, state: STATE });
  const probe = one(elect(replica), "AppendEntries", "C");
  const answer = replica.step(refused(probe, { lastIndex: 5, lastTerm: 2 }));
  assert.equal(one(answer, "InstallSnapshot", "C").lastIncludedIndex, 4);
});

test("§7 snapshot chunks are sent in order, each after the previous chunk is acknowledged", () => {
  const replica = leaderAheadOfC(5);
  const all = settle(replica, refusalOfC(replica), ["C"]);
  const chunks = only(all, "InstallSnapshot");
  assert.deepEqual(
    chunks.map((message) => message.offset),
    [0, 8, 16],
  );
  assert.deepEqual(Buffer.concat(chunks.map((message) => message.chunk)), Buffer.from(STATE));
});

test("§7 after the last chunk, the leader resumes replication with the entries after the snapshot", () => {
  const replica = leaderAheadOfC(5);
  settle(replica, replica.propose("after the snapshot"), ["B"]);
  const all = settle(replica, refusalOfC(replica), ["C"]);
  const last = only(all, "AppendEntries")
    .filter((message) => message.to === "C")
    .at(-1);
  assert.equal(last?.prevLogIndex, 6);
  assert.deepEqual(replica.status.progress.get("C"), { matchIndex: 7, nextIndex: 8, state: "replicate", misses: 0 });
});

test("§7 a snapshot carries the membership as of its last entry, not a later membership", () => {
  const replica = leader();
  settle(replica, replica.propose("last in the snapshot"), ["B"]);
  assert.equal(replica.node.proposeMembership([{ type: "add-learner", id: "D" }], replica.now).accepted, true);
  replica.drain();
  replica.node.compact({ index: 2, state: STATE, keepEntries: 0 });
  assert.deepEqual(one(refusalOfC(replica), "InstallSnapshot", "C").membership, membershipOf(["A", "B", "C"]));
});

test("§7 the leader resends a lost snapshot chunk", () => {
  const replica = leaderAheadOfC(5, { heartbeatTicks: 4, resendTicks: 2 });
  const first = one(replica.tick(2), "InstallSnapshot", "C");
  const again = one(replica.tick(2), "InstallSnapshot", "C");
  assert.deepEqual([again.offset, again.chunk], [first.offset, first.chunk]);
});

test("§7 a snapshot transfer starts over if the follower restarts partway through", () => {
  const replica = leaderAheadOfC(5);
  const first = one(refusalOfC(replica), "InstallSnapshot", "C");
  const second = one(replica.step(successResponse(first) ?? first), "InstallSnapshot", "C");
  const answer = successResponse({ ...second, chunk: bytes(""), offset: 0 }) ?? second;
  assert.equal(one(replica.step(answer), "InstallSnapshot", "C").offset, 0);
});

test("§7 a duplicate InstallSnapshot response does not cause an extra chunk to be sent", () => {
  const replica = leaderAheadOfC(5);
  const first = one(refusalOfC(replica), "InstallSnapshot", "C");
  const answer = successResponse(first) ?? first;
  assert.equal(only(replica.step(answer), "InstallSnapshot").length, 1);
  assert.equal(only(replica.step(answer), "InstallSnapshot").length, 0);
});

test("§7 heartbeats do not repeat a snapshot chunk that is still in flight", () => {
  const replica = leaderAheadOfC(5);
  refusalOfC(replica);
  assert.equal(one(replica.tick(), "InstallSnapshot", "C").chunk.byteLength, 0);
});

test("§7 an unresponsive follower gets empty snapshot chunks until it responds", () => {
  const replica = leaderAheadOfC(5);
  const all = refusalOfC(replica);
  for (let tick = 0; tick < 60; tick++) all.push(...settle(replica, replica.tick(), ["B"]));
  const chunks = only(all, "InstallSnapshot").slice(-10);
  assert.ok(chunks.every((message) => message.chunk.byteLength === 0));
  const last = chunks.at(-1);
  assert.ok(last !== undefined);
  assert.equal(one(replica.step(successResponse(last) ?? last), "InstallSnapshot", "C").chunk.byteLength, 8);
});

test("§7 stale AppendEntries and InstallSnapshot responses do not abort a snapshot transfer", () => {
  const replica = leaderAheadOfC(5);
  const probe = one(replica.tick(), "AppendEntries", "C");
  const zeroth = one(replica.step(refused(probe, { lastIndex: 1, lastTerm: 1 })), "InstallSnapshot", "C");
  const first = one(replica.step(successResponse(zeroth) ?? zeroth), "InstallSnapshot", "C");
  assert.deepEqual(replica.step(refused(probe, { lastIndex: 1, lastTerm: 1 })), []);
  assert.deepEqual(replica.step(successResponse({ ...first, lastIncludedIndex: 3 }) ?? first), []);
  const others = only(replica.step(accepted(probe, { matchIndex: 2 })), "InstallSnapshot");
  assert.ok(others.every((message) => message.offset === first.offset));
  assert.equal(replica.status.progress.get("C")?.state, "snapshot");
  assert.equal(one(replica.step(successResponse(first) ?? first), "InstallSnapshot", "C").offset, 16);
});

test("§7 a follower reassembles the chunks and replaces its log with the snapshot", () => {
  const replica = new TestReplica({ past: pastOf([1, 1]) });
  const half = { chunk: STATE.subarray(0, 10) };
  const rest = { offset: 10, chunk: STATE.subarray(10) };
  assert.equal(one(replica.step(chunk({ term: 2, ...half })), "InstallSnapshotResponse").nextOffset, 10);
  const answer = one(replica.step(chunk({ term: 2, ...rest })), "InstallSnapshotResponse");
  assert.deepEqual([answer.done, answer.matchIndex], [true, 5]);
  assert.deepEqual(replica.disk.snapshot?.state, new Uint8Array(STATE));
  const { firstIndex, lastIndex, commitIndex, lastApplied } = replica.status;
  assert.deepEqual([firstIndex, lastIndex, commitIndex, lastApplied], [6, 5, 5, 5]);
});

test("§7 a follower ignores an out-of-order snapshot chunk and responds with the expected offset", () => {
  const replica = new TestReplica({});
  replica.step(chunk({ term: 2, chunk: STATE.subarray(0, 4) }));
  const doubled = one(replica.step(chunk({ term: 2, chunk: STATE.subarray(0, 4) })), "InstallSnapshotResponse");
  assert.deepEqual([doubled.done, doubled.nextOffset], [false, 4]);
  const early = one(replica.step(chunk({ term: 2, offset: 8, chunk: STATE.subarray(8) })), "InstallSnapshotResponse");
  assert.deepEqual([early.done, early.nextOffset], [false, 4]);
});

test("§7 chunks of different snapshots, or of different leaders, are never mixed", () => {
  const replica = new TestReplica({});
  replica.step(chunk({ term: 2, chunk: STATE.subarray(0, 4) }));
  const other = chunk({ term: 2, lastIncludedIndex: 6, offset: 4, chunk: STATE.subarray(4) });
  assert.equal(one(replica.step(other), "InstallSnapshotResponse").nextOffset, 0);
  replica.step(chunk({ term: 2, chunk: STATE.subarray(0, 4) }));
  const newLeader = chunk({ term: 3, from: "C", offset: 4, chunk: STATE.subarray(4) });
  assert.equal(one(replica.step(newLeader), "InstallSnapshotResponse").nextOffset, 0);
  assert.equal(replica.status.commitIndex, 0);
});

test("§7 a follower does not combine snapshot chunks with different totalBytes", () => {
  const replica = new TestReplica({});
  replica.step(chunk({ term: 2, chunk: STATE.subarray(0, 4) }));
  const other = chunk({ term: 2, offset: 4, chunk: STATE.subarray(4), totalBytes: 99 });
  assert.equal(one(replica.step(other), "InstallSnapshotResponse").nextOffset, 0);
});

test("§7 InstallSnapshot makes a pre-candidate follow the sender and resets its election timer", () => {
  const replica = new TestReplica({ past: pastOf([1]) });
  replica.tick(20);
  replica.step(chunk({ term: 1, lastIncludedTerm: 1, chunk: STATE.subarray(0, 4) }));
  assert.deepEqual([replica.status.role, replica.status.leader], ["follower", "B"]);
  assert.deepEqual(replica.tick(9), []);
});

test("§7 a snapshot chunk counts as leader contact, so the follower withholds votes for the lease period", () => {
  const follower = new TestReplica({});
  follower.now = 5_000;
  assert.equal(only(follower.step(chunk({ term: 2, totalBytes: 99 })), "InstallSnapshotResponse").length, 1);
  const request = requestVote({ term: 3, from: "C", lastLogIndex: 9, lastLogTerm: 2 });
  follower.now = 5_899;
  assert.deepEqual(follower.step(request), []);
  follower.now = 5_900;
  assert.equal(one(follower.step(request), "RequestVoteResponse").voteGranted, true);
});

test("§7 a follower that has committed a snapshot's last index ends the transfer at the first chunk", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 2, 2, 2], { commitIndex: 5 }) });
  const answer = one(replica.step(chunk({ term: 2, chunk: STATE.subarray(0, 4) })), "InstallSnapshotResponse");
  assert.deepEqual([answer.done, answer.matchIndex], [true, 5]);
});

test("§7 a follower skips the entries of an AppendEntries that its snapshot already covers", () => {
  const replica = new TestReplica({});
  replica.step(chunk({ term: 2 }));
  const old = append({ term: 2, prevLogIndex: 3, prevLogTerm: 2, entries: log([2, 2, 2, 2], 4) });
  const answer = one(replica.step(old), "AppendEntriesResponse");
  assert.deepEqual([answer.success, answer.matchIndex], [true, 7]);
  assert.deepEqual(replica.disk.entries, log([2, 2], 6));
});

test("§7 a follower keeps its log if the log contains the snapshot's last entry", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 2, 2, 2, 2, 2]) });
  replica.step(chunk({ term: 2 }));
  assert.deepEqual([replica.status.lastIndex, replica.status.commitIndex], [7, 5]);
  assert.equal(replica.disk.snapshot, undefined);
  assert.equal(replica.applied.length, 5);
});

test("§7 a follower discards its whole log if the log conflicts with the snapshot's last entry", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 1, 1, 1, 1, 1]) });
  replica.step(chunk({ term: 2 }));
  assert.deepEqual([replica.status.firstIndex, replica.status.lastIndex], [6, 5]);
});

test("§7 a follower does not install a snapshot that is older than its commit index", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 2, 2, 2, 2, 2], { commitIndex: 6 }) });
  const answer = one(replica.step(chunk({ term: 2 })), "InstallSnapshotResponse");
  assert.deepEqual([answer.done, answer.matchIndex, replica.status.lastIndex], [true, 6, 7]);
  assert.equal(replica.disk.snapshot, undefined);
});

test("§7 a follower adopts the term of the InstallSnapshot message, not the snapshot's last term", () => {
  const replica = new TestReplica({});
  replica.step(chunk({ term: 9 }));
  assert.equal(replica.status.term, 9);
});

test("§7 a follower accepts entries that directly follow its snapshot", () => {
  const replica = new TestReplica({});
  replica.step(chunk({ term: 2 }));
  const next = append({ term: 2, prevLogIndex: 5, prevLogTerm: 2, entries: log([2], 6) });
  assert.equal(one(replica.step(next), "AppendEntriesResponse").success, true);
});

test("§7 a restarted server recovers from its snapshot and the entries after it", () => {
  const before = new TestReplica({});
  before.step(chunk({ term: 2 }));
  before.step(append({ term: 2, prevLogIndex: 5, prevLogTerm: 2, entries: log([2, 2], 6), leaderCommit: 6 }));
  const after = new TestReplica({ past: before.past });
  after.drain();
  assert.deepEqual([after.status.firstIndex, after.status.lastIndex, after.status.commitIndex], [6, 7, 6]);
  assert.deepEqual(
    after.applied.map((entry) => entry.index),
    [6],
  );
});

test("§7 after a crash between saving a snapshot and deleting the log, only a matching log suffix is kept", () => {
  const past = pastOf([1, 1, 2, 2], { commitIndex: 2 });
  const membership = membershipOf(["A", "B", "C"]);
  const lastIndexWith = (lastIncludedIndex: number, lastIncludedTerm: number) => {
    const snapshot = { lastIncludedIndex, lastIncludedTerm, membership, state: STATE };
    return new TestReplica({ past: { ...past, snapshot } }).node.lastIndex;
  };
  assert.equal(lastIndexWith(2, 1), 4);
  assert.equal(lastIndexWith(3, 1), 3, "the leader's snapshot replaces a conflicting log");
  assert.equal(lastIndexWith(6, 2), 6);
});

test("§7 a follower adopts the membership of an installed snapshot", () => {
  const replica = new TestReplica({ voters: [] });
  replica.step(chunk({ term: 2, membership: membershipOf(["A", "B", "D"]) }));
  assert.deepEqual(replica.status.membership.voters, ["A", "B", "D"]);
});

test("§7 a follower does not campaign until its received snapshot has been returned in a Ready", () => {
  const replica = new TestReplica({});
  replica.node.step(chunk({ term: 2 }), 0);
  replica.node.campaign(10_000);
  assert.equal(replica.status.role, "follower");
});

test("§7 an acknowledgement that reaches the snapshot's index ends the snapshot transfer", () => {
  const replica = leaderAheadOfC(5);
  const probe = one(replica.tick(), "AppendEntries", "C");
  replica.step(refused(probe, { lastIndex: 1, lastTerm: 1 }));
  replica.step(accepted(probe, { matchIndex: 6 }));
  assert.equal(replica.status.progress.get("C")?.state, "replicate");
});

test("§7 compact() ignores an index equal to the current snapshot's index", () => {
  const replica = leader();
  settle(replica, replica.propose("x"));
  replica.node.compact({ index: 2, state: STATE, keepEntries: 1 });
  replica.node.compact({ index: 2, state: STATE });
  assert.equal(replica.status.firstIndex, 2);
});

/** Advances time while only B responds, and returns the last InstallSnapshot message to C. */
function chunkForC(replica: TestReplica, ticks: number): InstallSnapshot {
  const sent: Message[] = [];
  for (let tick = 0; tick < ticks; tick++) sent.push(...settle(replica, replica.tick(), ["B"]));
  const last = only(sent, "InstallSnapshot").findLast(({ to }) => to === "C");
  assert.ok(last !== undefined);
  return last;
}

test("§7 a snapshot transfer completes despite repeated compactions and late responses", () => {
  const replica = leaderAheadOfC(5);
  const chunks = [one(refusalOfC(replica), "InstallSnapshot", "C")];
  for (let last = chunks[0]; last !== undefined; last = chunks.at(-1)) {
    settle(replica, replica.propose("newer"), ["B"]);
    replica.node.compact({ index: replica.node.lastApplied, state: bytes("another state, as long") });
    // Wait longer than resendTicks, so that the chunk is resent before its response arrives.
    assert.equal(chunkForC(replica, 7).lastIncludedIndex, 6);
    const [next] = only(replica.step(successResponse(last) ?? last), "InstallSnapshot");
    if (next === undefined) break;
    chunks.push(next);
  }
  assert.equal(
    chunks.reduce((sum, { chunk }) => sum + chunk.byteLength, 0),
    STATE.byteLength,
  );
  const { state, matchIndex } = replica.status.progress.get("C") ?? {};
  assert.deepEqual([state, matchIndex], ["replicate", 6], "the later entries are still in the log");
});

test("§7 a follower that was down before it acknowledged any chunk is offered the newest snapshot", () => {
  const replica = leaderAheadOfC(5);
  refusalOfC(replica);
  assert.equal(replica.node.isSendingSnapshot, true);
  settle(replica, replica.propose("newer"), ["B"]);
  replica.node.compact({ index: 7, state: STATE });
  assert.equal(chunkForC(replica, 60).lastIncludedIndex, 7);
  assert.equal(replica.node.isSendingSnapshot, false, "an unresponsive follower gets no snapshot data");
});

test("§7 a follower that installed an older snapshot gets log entries instead of the newer snapshot if possible", () => {
  const replica = leaderAheadOfC(5, { snapshotChunkBytesMax: 1000 });
  const first = one(refusalOfC(replica), "InstallSnapshot", "C");
  for (const text of ["x", "y", "z"]) settle(replica, replica.propose(text), ["B"]);
  replica.node.compact({ index: 9, state: STATE, keepEntries: 3 });
  assert.equal(chunkForC(replica, 60).lastIncludedIndex, 9);
  const next = one(replica.step(successResponse(first) ?? first), "AppendEntries", "C");
  assert.deepEqual([next.prevLogIndex, next.entries.length], [6, 3]);
});

test("§7 compaction keeps the entries that responsive followers still need, up to catchUpBytesMax", () => {
  const keptFor = (matchIndexOfC: number, setup: Setup = {}) => {
    const replica = leader(setup);
    const late = ["1", "2", "3"].flatMap((text) => {
      const sent = replica.propose(text);
      settle(replica, sent, ["B"]);
      return only(sent, "AppendEntries").filter(({ to }) => to === "C");
    });
    for (const message of late) if (message.prevLogIndex < matchIndexOfC) replica.step(accepted(message));
    replica.node.compact({ index: 4, state: STATE });
    return replica.node.lastIndex - replica.node.firstIndex + 1;
  };
  assert.equal(keptFor(4), 0);
  assert.equal(keptFor(2), 2);
  assert.equal(keptFor(1), 3);
  // With the per-entry overhead, a one-byte command counts as 25 bytes.
  assert.equal(keptFor(1, { catchUpBytesMax: 75 }), 3);
  assert.equal(keptFor(1, { catchUpBytesMax: 74 }), 0);
});

test("§7 a new leader discards no entries until it knows its followers' progress", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 1], { commitIndex: 3 }) });
  elect(replica);
  replica.node.compact({ index: 3, state: STATE });
  assert.equal(replica.node.firstIndex, 1);
});

test("§7 a follower can take a local snapshot while a snapshot from the leader awaits installation", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 1], { commitIndex: 2 }) });
  replica.drain();
  replica.node.step(chunk({ term: 2, membership: membershipOf(["A", "B", "D"]) }), 0);
  const own = replica.node.snapshotAt({ index: 2, state: bytes("mine") });
  const membership = membershipOf(["A", "B", "C"]);
  assert.deepEqual(own, { lastIncludedIndex: 2, lastIncludedTerm: 1, membership, state: bytes("mine") });
  assert.deepEqual(replica.node.membershipAt(2), membership);
  replica.node.compact({ index: 2, state: bytes("mine") });
  assert.deepEqual([replica.node.firstIndex, replica.node.commitIndex], [6, 5]);
  const ready = replica.node.ready();
  const newer = replica.node.snapshotAt({ index: 2, state: bytes("mine") });
  assert.equal(newer, ready.snapshot, "an older snapshot must not replace the snapshot in the Ready");
  replica.node.compact({ index: newer.lastIncludedIndex, state: newer.state });
  assert.deepEqual(replica.node.membershipAt(2).voters, ["A", "B", "D"]);
  replica.processReady(ready);
  assert.equal(replica.node.lastApplied, 5);
});
