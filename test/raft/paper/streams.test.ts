// Replication with `transport: "stream"`: entries are sent once, and heartbeats don't depend on them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type AppendEntries, type Message, raftConfig } from "../../../src/raft/index.ts";
import { accepted, bytes, one, only, pastOf, refused } from "./messages.ts";
import { elect, leader, settle, TestReplica } from "./test-replica.ts";

const PAIR = { voters: ["A", "B"], transport: "stream" } as const;

function entriesIn(messages: readonly Message[]): number[] {
  return only(messages, "AppendEntries").flatMap(({ entries }) => entries.map(({ index }) => index));
}

function overtaking(messages: readonly Message[]): AppendEntries[] {
  return only(messages, "AppendEntries").filter(({ mayOvertake }) => mayOvertake);
}

function queued(messages: readonly Message[]): AppendEntries[] {
  return only(messages, "AppendEntries").filter(({ mayOvertake }) => !mayOvertake);
}

/** A leader and a real follower that has all of its log. */
function pair(): { a: TestReplica; b: TestReplica; deliver: (messages: readonly Message[]) => Message[] } {
  const a = leader(PAIR);
  const b = new TestReplica({ ...PAIR, id: "B", past: a.past });
  return { a, b, deliver: (messages) => messages.flatMap((sent) => b.step(sent)).flatMap((answer) => a.step(answer)) };
}

test("stream transport: an entry delayed by five election timeouts is sent once and causes no election", () => {
  const { a, b, deliver } = pair();
  const stream = a.propose("large");
  for (let tick = 0; tick < 50; tick++) {
    const sent = a.tick();
    assert.deepEqual(b.tick(), [], "the follower starts no election");
    assert.equal(overtaking(sent).length, 1);
    stream.push(...queued(sent), ...deliver(overtaking(sent)));
  }
  assert.deepEqual(entriesIn([...stream, ...deliver(stream)]), [2]);
  assert.deepEqual([a.status.role, a.status.commitIndex], ["leader", 2]);
});

test("stream transport: heartbeats bypass queued entries even if new entries are sent on every tick", () => {
  const { a } = pair();
  a.propose("first");
  for (let tick = 0; tick < 5; tick++) {
    a.now += 100;
    a.node.tick(a.now);
    assert.equal(overtaking(a.propose("more")).length, 1);
  }
});

test("stream transport: a read does not wait for in-flight entries", () => {
  const { a, deliver } = pair();
  a.propose("large");
  deliver(overtaking(a.read("r")));
  assert.deepEqual(a.reads, [{ context: "r", readIndex: 1 }]);
});

test("stream transport: a follower learns of a commit while later entries are in flight", () => {
  const { a, b, deliver } = pair();
  const first = a.propose("x");
  a.propose("large");
  deliver(first);
  deliver(overtaking(a.tick()));
  assert.equal(b.status.commitIndex, 2);
});

test("stream transport: a lost final entry is resent after one heartbeat interval", () => {
  const { a, deliver } = pair();
  a.propose("lost");
  const probe = deliver(a.tick());
  assert.deepEqual(entriesIn(deliver(probe)), [2]);
});

test("stream transport: several rejections caused by one lost message trigger only one retransmission", () => {
  const { a, deliver } = pair();
  a.propose("lost");
  const behindGap = ["x", "y", "z"].flatMap((text) => a.propose(text));
  const again = behindGap.flatMap((message) => {
    a.now += 10;
    return deliver(overtaking(deliver([message])));
  });
  assert.deepEqual(entriesIn(again), [2, 3, 4, 5]);
});

test("stream transport: log probes carry no entries, even when they are repeated", () => {
  const a = new TestReplica({ ...PAIR, past: pastOf([1, 1, 1]) });
  const first = one(elect(a), "AppendEntries");
  const second = one(a.step(refused(first, { lastIndex: 1, lastTerm: 1 })), "AppendEntries");
  assert.deepEqual(entriesIn([first, second, ...a.tick(8)]), []);
  assert.deepEqual(entriesIn(a.step(accepted(second))), [2, 3, 4]);
});

test("a follower whose last acknowledged entry is compacted still accepts heartbeats", () => {
  const a = leader({ transport: "stream" });
  const c = new TestReplica({ id: "C", past: a.past });
  for (const text of ["x", "y"]) settle(a, a.propose(text), ["B"]);
  a.node.compact({ index: 3, state: bytes("state"), keepEntries: 0 });
  const heartbeat = one(overtaking(a.tick()), "AppendEntries", "C");
  assert.equal(one(c.step(heartbeat), "AppendEntriesResponse").success, true);
});

test("the default datagram transport sets mayOvertake on no message", () => {
  const a = leader();
  assert.deepEqual(overtaking([...a.tick(), ...a.propose("x"), ...a.read("r"), ...a.tick(6)]), []);
});

test("raftConfig rejects an unknown transport, and the stream transport with thrifty replication", () => {
  assert.throws(() => raftConfig({ id: "A", transport: "tcp" as "stream" }), {
    message: "transport is tcp; expected datagram or stream",
  });
  assert.throws(() => raftConfig({ id: "A", transport: "stream", replication: "thrifty" }), {
    message: "transport is stream; thrifty replication requires datagram",
  });
});
