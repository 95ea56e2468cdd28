// Tests each limit in RaftConfig at its boundary, and checks that no limit can stall replication.
import assert from "node:assert/strict";
import { test } from "node:test";
import { membershipOf, type RaftConfig, RaftNode, raftConfig } from "../../../src/raft/index.ts";
import { accepted, append, bytes, log, one, only, pastOf, refused } from "./messages.ts";
import { elect, leader, settle, TestReplica } from "./test-replica.ts";

// With the per-entry overhead, a 6-byte command counts as 30 bytes.
const COMMAND = "6bytes";

function toB(replica: TestReplica, send: () => void) {
  send();
  return only(replica.drain(), "AppendEntries").filter((message) => message.to === "B");
}

function proposals(replica: TestReplica, count: number): () => void {
  return () => {
    for (let at = 0; at < count; at++) {
      assert.equal(replica.node.propose(bytes(COMMAND), replica.now).accepted, true);
    }
  };
}

test("commandBytesMax: a larger command is rejected and is not appended to the log", () => {
  const replica = leader({ commandBytesMax: 3 });
  const refusal = replica.node.propose(bytes("four"), replica.now);
  assert.deepEqual(refusal, { accepted: false, reason: "too-large", leader: "A" });
  assert.equal(replica.status.lastIndex, 1);
  replica.propose("3by");
});

test("uncommittedBytesMax: a leader at the limit rejects proposals until earlier entries commit", () => {
  const replica = leader({ uncommittedBytesMax: 60 });
  const first = replica.propose(COMMAND);
  replica.propose(COMMAND);
  const refusal = replica.node.propose(bytes(COMMAND), replica.now);
  assert.equal(refusal.accepted ? "" : refusal.reason, "too-many-uncommitted");
  replica.step(accepted(one(first, "AppendEntries", "B")));
  replica.propose(COMMAND);
});

test("uncommittedBytesMax: the limit does not apply to no-op and membership entries", () => {
  const replica = leader({ uncommittedBytesMax: 1 });
  assert.equal(replica.node.proposeMembership([{ type: "add-voter", id: "D" }], replica.now).accepted, true);
  settle(replica, replica.drain());
  assert.equal(replica.status.commitIndex, 2);
});

test("uncommittedBytesMax includes the uncommitted entries of previous leaders", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 1]), uncommittedBytesMax: 80 });
  elect(replica);
  assert.equal(replica.node.propose(bytes(COMMAND), replica.now).accepted, false);
});

test("uncommittedBytesMax is tracked correctly after log compaction and truncation", () => {
  const compacted = leader({ uncommittedBytesMax: 60 });
  for (let at = 0; at < 4; at++) settle(compacted, compacted.propose(COMMAND));
  compacted.node.compact({ index: 3, state: bytes("state") });
  for (let at = 0; at < 2; at++) compacted.propose(COMMAND);
  assert.equal(compacted.node.propose(bytes(COMMAND), compacted.now).accepted, false);
  compacted.node.compact({ index: 5, state: bytes("state") });
  assert.equal(compacted.node.propose(bytes(COMMAND), compacted.now).accepted, false);

  const exact = leader({ uncommittedBytesMax: 90 });
  settle(exact, exact.propose(COMMAND));
  exact.propose(COMMAND);
  exact.node.compact({ index: 2, state: bytes("state") });
  for (let at = 0; at < 2; at++) exact.propose(COMMAND);
  assert.equal(exact.node.propose(bytes(COMMAND), exact.now).accepted, false);

  // Two commands of 3 bytes, a no-op, and one command of 6 bytes: 27 + 27 + 24 + 30.
  const truncated = new TestReplica({ past: pastOf([1, 1, 1, 1]), uncommittedBytesMax: 108 });
  truncated.step(append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: log([2], 2) }));
  elect(truncated);
  truncated.propose(COMMAND);
  assert.equal(truncated.node.propose(bytes(COMMAND), truncated.now).accepted, false);
});

test("entriesPerMessageMax: a longer batch is split into several messages", () => {
  const replica = leader({ entriesPerMessageMax: 2 });
  const sent = toB(replica, proposals(replica, 5));
  assert.deepEqual(
    sent.map((message) => message.entries.length),
    [2, 2, 1],
  );
  assert.deepEqual(
    sent.map((message) => message.prevLogIndex),
    [1, 3, 5],
  );
});

test("messageBytesMax: a batch is split so that no message exceeds the limit", () => {
  const replica = leader({ messageBytesMax: 65 });
  assert.deepEqual(
    toB(replica, proposals(replica, 5)).map((message) => message.entries.length),
    [2, 2, 1],
  );
});

test("messageBytesMax: an entry that exceeds the limit is sent in a message of its own", () => {
  const replica = leader({ messageBytesMax: 1 });
  assert.deepEqual(
    toB(replica, proposals(replica, 3)).map((message) => message.entries.length),
    [1, 1, 1],
  );
  settle(replica, replica.tick());
  assert.equal(replica.status.commitIndex, 4);
});

test("inflightMessagesMax limits the unacknowledged messages per follower, and each response frees a slot", () => {
  const replica = leader({ entriesPerMessageMax: 1, inflightMessagesMax: 2 });
  const sent = toB(replica, proposals(replica, 5));
  assert.equal(sent.length, 2);
  const [first] = sent;
  assert.ok(first !== undefined);
  assert.equal(one(replica.step(accepted(first)), "AppendEntries", "B").prevLogIndex, 3);
  settle(replica, replica.tick());
  assert.equal(replica.status.progress.get("B")?.matchIndex, 6);
});

test("inflightMessagesMax: a full window does not block heartbeats", () => {
  const replica = leader({ inflightMessagesMax: 1 });
  proposals(replica, 1)();
  replica.drain();
  const heartbeat = one(replica.tick(), "AppendEntries", "B");
  assert.equal(heartbeat.entries.length, 0);
});

test("inflightBytesMax limits the unacknowledged bytes per follower", () => {
  const replica = leader({ entriesPerMessageMax: 1, inflightBytesMax: 60 });
  assert.equal(toB(replica, proposals(replica, 5)).length, 2);
});

test("inflightBytesMax: a message that exceeds the limit is still sent, and fills the window", () => {
  const replica = leader({ entriesPerMessageMax: 1, inflightBytesMax: 20 });
  const [first, ...others] = toB(replica, proposals(replica, 3));
  assert.ok(first !== undefined);
  assert.deepEqual(others, []);
  assert.equal(one(replica.step(accepted(first)), "AppendEntries", "B").prevLogIndex, 2);
});

test("inflight limits: replication resumes after all in-flight messages are lost", () => {
  const replica = leader({ entriesPerMessageMax: 1, inflightMessagesMax: 1, heartbeatTicks: 4, resendTicks: 2 });
  proposals(replica, 3)();
  replica.drain();
  settle(replica, replica.tick(2));
  assert.equal(replica.status.commitIndex, 4);
});

test("pendingReadsMax: a leader at the limit rejects local and forwarded reads until earlier reads complete", () => {
  const replica = leader({ pendingReadsMax: 2 });
  const round = [...replica.read("r1"), ...replica.read("r2")];
  const refusal = replica.node.readIndex("r3", replica.now);
  assert.equal(refusal.accepted ? "" : refusal.reason, "too-many-reads");
  round.push(...replica.step({ type: "ReadIndexRequest", from: "B", to: "A", term: 1, context: "r4" }));
  for (let tick = 0; tick < 3; tick++) round.push(...replica.tick());
  assert.deepEqual(only(settle(replica, round), "ReadIndexResponse"), []);
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1", "r2"],
  );
  replica.read("r5");
});

test("snapshotChunkBytesMax limits the size of each InstallSnapshot chunk", () => {
  const replica = leader({ snapshotChunkBytesMax: 4 });
  settle(replica, replica.propose("x"), ["C"]);
  replica.node.compact({ index: 2, state: bytes("ten  bytes"), keepEntries: 0 });
  const first = replica.step(refused(one(replica.tick(), "AppendEntries", "B"), { lastIndex: 1, lastTerm: 1 }));
  const chunks = only(settle(replica, first), "InstallSnapshot").filter((message) => message.to === "B");
  assert.deepEqual(
    chunks.map((message) => message.chunk.byteLength),
    [4, 4, 2],
  );
});

test("snapshotBytesMax: a follower ignores a larger snapshot", () => {
  const replica = new TestReplica({ snapshotBytesMax: 3 });
  const snapshot = { lastIncludedIndex: 5, lastIncludedTerm: 1, membership: membershipOf(["A", "B"]) };
  const place = { offset: 0, chunk: bytes("four"), totalBytes: 4, sentAt: 0, round: 0 };
  assert.deepEqual(replica.step({ type: "InstallSnapshot", from: "B", to: "A", term: 1, ...snapshot, ...place }), []);
  assert.equal(replica.status.lastIndex, 0);
  const fits = { ...place, chunk: bytes("fit"), totalBytes: 3 };
  replica.step({ type: "InstallSnapshot", from: "B", to: "A", term: 1, ...snapshot, ...fits });
  assert.equal(replica.status.lastIndex, 5);
});

test("electionTimeoutTicks sets the minimum time before a follower campaigns", () => {
  const replica = new TestReplica({ electionTimeoutTicks: 30 });
  assert.deepEqual(replica.tick(29), []);
  assert.ok(only(replica.tick(30), "PreVote").length > 0);
});

test("raftConfig rejects out-of-range settings with an error that includes the name and value", () => {
  const wrong: Partial<RaftConfig>[] = [
    { electionTimeoutTicks: 1 },
    { electionTimeoutTicks: 10.5 },
    { heartbeatTicks: 0 },
    { heartbeatTicks: 5 },
    { resendTicks: 0 },
    { tickMs: 0 },
    { tickMs: Number.NaN },
    { clockDriftMax: -0.1 },
    { clockDriftMax: 1 },
    { entriesPerMessageMax: 0 },
    { messageBytesMax: -1 },
    { inflightMessagesMax: 0 },
    { inflightBytesMax: 0 },
    { commandBytesMax: 0 },
    { uncommittedBytesMax: 0 },
    { pendingReadsMax: 0 },
    { snapshotChunkBytesMax: 0 },
    { snapshotBytesMax: 0 },
  ];
  for (const setting of wrong) {
    const [[name, value] = ["", 0]] = Object.entries(setting);
    const expected = { name: "RangeError", message: new RegExp(`^${name} is ${value}`) };
    assert.throws(() => raftConfig({ id: "A", ...setting }), expected, `${name} ${value}`);
  }
  assert.throws(() => raftConfig({ id: "" }), RangeError);
});

test("raftConfig and RaftNode accept the default settings", () => {
  assert.equal(raftConfig({ id: "A" }).electionTimeoutTicks, 10);
  assert.doesNotThrow(() => new RaftNode({ id: "A", seed: 1 }, { membership: membershipOf(["A"]) }));
});

test("RaftNode throws if the time passed to it goes backwards", () => {
  const replica = leader();
  assert.throws(() => replica.node.tick(replica.now - 1), /monotonic/);
});

test("RaftNode rejects an initial log with a gap or with decreasing terms", () => {
  const past = { hardState: { currentTerm: 3, votedFor: undefined, commitIndex: 0 } };
  assert.throws(() => new TestReplica({ past: { ...past, entries: log([1, 1], 2) } }), /no gaps/);
  assert.throws(() => new TestReplica({ past: { ...past, entries: [...log([2]), ...log([1], 2)] } }), /never decrease/);
});
