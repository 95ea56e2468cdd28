// Tests thrifty replication, in which the leader sends new entries only to as many followers as a quorum needs. The
// safety rules of §5.3 are unchanged. The behaviour is specified in src/raft/config.ts.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AppendEntries, Message } from "../../../src/raft/index.ts";
import { accepted, append, bytes, one, only, refused } from "./messages.ts";
import { leader, type Setup, settle, TestReplica } from "./test-replica.ts";

const FIVE = ["A", "B", "C", "D", "E"];

function thriftyLeader(setup: Setup = {}): TestReplica {
  const config = { voters: FIVE, heartbeatTicks: 4, resendTicks: 2, electionTimeoutTicks: 20 };
  return leader({ replication: "thrifty", ...config, ...setup });
}

function receivers(messages: readonly Message[]): string[] {
  return [...new Set(messages.map((message) => message.to))].sort();
}

function carrying(messages: readonly Message[]): AppendEntries[] {
  return only(messages, "AppendEntries").filter((message) => message.entries.length > 0);
}

test("thrifty replication: a new entry is sent only to a minimal quorum", () => {
  assert.equal(thriftyLeader().propose("x").length, 2);
  assert.equal(thriftyLeader({ voters: ["A", "B", "C"] }).propose("x").length, 1);
});

test("thrifty replication: a minimal quorum commits an entry without any further messages", () => {
  const replica = thriftyLeader();
  const all = settle(replica, replica.propose("x"));
  assert.equal(all.length, 2);
  assert.equal(replica.status.commitIndex, 2);
});

test("thrifty replication: the next entry goes to the followers that were skipped for the previous entry", () => {
  const replica = thriftyLeader();
  settle(replica, replica.tick());
  const first = settle(replica, replica.propose("x"));
  settle(replica, replica.tick());
  const second = settle(replica, replica.propose("y"));
  assert.deepEqual([...receivers(first), ...receivers(second)].sort(), ["B", "C", "D", "E"]);
});

test("thrifty replication: a skipped follower receives the missed entries with the next entry", () => {
  const replica = thriftyLeader();
  settle(replica, replica.tick());
  settle(replica, replica.propose("x"));
  settle(replica, replica.tick());
  const second = carrying(settle(replica, replica.propose("y")));
  assert.deepEqual(
    second.map((message) => message.entries.length),
    [2, 2],
  );
  assert.equal(replica.status.commitIndex, 3);
});

test("thrifty replication: when idle, heartbeats bring skipped followers the entries and the commit index", () => {
  const replica = thriftyLeader();
  settle(replica, replica.propose("x"));
  const heartbeats = only(settle(replica, replica.tick(4)), "AppendEntries");
  assert.equal(carrying(heartbeats).length, 2);
  assert.ok(heartbeats.every((message) => message.leaderCommit === 2));
  assert.deepEqual(
    [...replica.status.progress.values()].map((progress) => progress.matchIndex),
    [2, 2, 2, 2],
  );
});

test("thrifty replication: if a follower does not respond, the entry is sent to other followers", () => {
  const replica = thriftyLeader();
  const first = replica.propose("x");
  const silent = receivers(first).slice(0, 1);
  const others = FIVE.filter((id) => !silent.includes(id));
  settle(replica, first, others);
  assert.equal(replica.status.commitIndex, 1);
  const second = settle(replica, replica.tick(2), others);
  assert.deepEqual(
    receivers(carrying(second)).filter((id) => receivers(first).includes(id)),
    [],
  );
  assert.equal(replica.status.commitIndex, 2);
});

test("thrifty replication: the leader prefers followers that responded to their last message", () => {
  const replica = thriftyLeader({ electionTimeoutTicks: 200, heartbeatTicks: 90 });
  const silent = receivers(replica.propose("x"));
  const others = FIVE.filter((id) => id !== "A" && !silent.includes(id));
  settle(replica, replica.tick(2), others);
  assert.equal(replica.status.commitIndex, 2);
  settle(replica, replica.tick(1), others);
  assert.deepEqual(receivers(replica.propose("y")), others);
});

test("thrifty replication: a response resets the follower's count of missed responses", () => {
  const replica = thriftyLeader();
  const silent = receivers(replica.propose("x"));
  for (let tick = 0; tick < 8; tick++) settle(replica, replica.tick());
  assert.deepEqual(
    silent.map((id) => replica.status.progress.get(id)?.misses),
    [0, 0],
  );
});

test("thrifty replication: all entries commit while two of five voters are down", () => {
  const replica = thriftyLeader();
  for (let at = 0; at < 20; at++) {
    settle(replica, replica.propose(`${at}`), ["C", "E"]);
    for (let tick = 0; tick < 3; tick++) settle(replica, replica.tick(), ["C", "E"]);
  }
  assert.equal(replica.status.commitIndex, 21);
  assert.equal(replica.status.role, "leader");
});

test("thrifty replication: new entries are not sent to followers that are known to be unresponsive", () => {
  const replica = thriftyLeader({ electionTimeoutTicks: 60 });
  for (let at = 0; at < 10; at++) {
    settle(replica, replica.propose(`${at}`), ["C", "E"]);
    for (let tick = 0; tick < 6; tick++) settle(replica, replica.tick(), ["C", "E"]);
  }
  assert.deepEqual(receivers(carrying(replica.propose("now"))), ["C", "E"]);
});

test("thrifty replication: a follower that is receiving a snapshot is not chosen for the quorum", () => {
  const replica = thriftyLeader({ voters: ["A", "B", "C"], snapshotChunkBytesMax: 1 });
  for (let at = 0; at < 4; at++) settle(replica, replica.propose(`${at}`), ["B"]);
  for (let tick = 0; tick < 3; tick++) settle(replica, replica.tick(), ["B"]);
  replica.node.compact({ index: replica.status.commitIndex, state: bytes("long state"), keepEntries: 0 });
  for (let tick = 0; tick < 8; tick++) settle(replica, replica.tick(), ["B"]);
  assert.equal(replica.status.progress.get("C")?.state, "snapshot");
  assert.deepEqual(receivers(carrying(replica.propose("x"))), ["B"]);
});

test("thrifty replication: learners are not chosen for the quorum, and receive entries with heartbeats", () => {
  const replica = thriftyLeader({ voters: ["A", "B", "C"], learners: ["L"] });
  assert.notDeepEqual(receivers(settle(replica, replica.propose("x"))), ["L"]);
  assert.equal(replica.status.commitIndex, 2);
  settle(replica, replica.tick(4));
  assert.equal(replica.status.progress.get("L")?.matchIndex, 2);
});

test("thrifty replication: in a joint configuration, an entry is sent to both quorums immediately", () => {
  const replica = thriftyLeader({ voters: ["A", "B", "C"] });
  const entering = ["D", "E"].map((id) => ({ type: "add-voter", id }) as const);
  const leaving = ["B", "C"].map((id) => ({ type: "remove", id }) as const);
  assert.equal(replica.node.proposeMembership([...entering, ...leaving], replica.now).accepted, true);
  const asked = only(replica.drain(), "AppendEntries").map(({ to }) => to);
  // Neither new voter has been sent anything yet, so both are due a heartbeat.
  assert.deepEqual(asked, ["D", "E", "B"]);
});

test("thrifty replication: a joint consensus change that adds three voters completes", () => {
  const replica = thriftyLeader({ voters: ["A", "B", "C"] });
  const changes = ["D", "E", "F"].map((id) => ({ type: "add-voter", id }) as const);
  assert.equal(replica.node.proposeMembership(changes, replica.now).accepted, true);
  settle(replica, replica.drain());
  for (let tick = 0; tick < 10; tick++) settle(replica, replica.tick());
  assert.deepEqual(replica.status.membership.voters, ["A", "B", "C", "D", "E", "F"]);
  assert.equal(replica.status.commitIndex, replica.status.lastIndex);
});

test("thrifty replication: ReadIndex heartbeats go only to a minimal quorum", () => {
  const replica = thriftyLeader();
  const round = replica.read("r");
  assert.equal(round.length, 2);
  settle(replica, round);
  assert.equal(replica.reads.length, 1);
});

test("thrifty replication: lost ReadIndex heartbeats are resent to other followers", () => {
  const replica = thriftyLeader();
  const silent = receivers(replica.read("r"));
  const others = FIVE.filter((id) => !silent.includes(id));
  for (let tick = 0; tick < 6; tick++) settle(replica, replica.tick(), others);
  assert.equal(replica.reads.length, 1);
});

test("thrifty replication: a ReadIndex round is piggybacked on outgoing entries", () => {
  const replica = thriftyLeader();
  replica.node.propose(bytes("x"), replica.now);
  replica.node.readIndex("r", replica.now);
  const all = settle(replica, replica.drain());
  assert.equal(all.length, 2);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("thrifty replication: idle heartbeats do not request a response from every follower", () => {
  const replica = thriftyLeader();
  settle(replica, replica.propose("x"));
  settle(replica, replica.tick(4));
  const heartbeats = only(replica.tick(4), "AppendEntries");
  assert.equal(heartbeats.length, 4);
  assert.ok(heartbeats.filter((message) => message.replyWanted).length < 4);
});

test("thrifty replication: without replyWanted, a follower responds only to reject the message", () => {
  const follower = new TestReplica({});
  assert.deepEqual(follower.step(append({ term: 1, replyWanted: false })), []);
  const answer = follower.step(append({ term: 1, replyWanted: false, prevLogIndex: 5, prevLogTerm: 1 }));
  assert.equal(one(answer, "AppendEntriesResponse").success, false);
});

test("thrifty replication: an idle leader gets enough responses to pass CheckQuorum", () => {
  const replica = thriftyLeader({ electionTimeoutTicks: 10 });
  for (let tick = 0; tick < 100; tick++) settle(replica, replica.tick());
  assert.equal(replica.status.role, "leader");
});

test("thrifty replication: a partitioned leader steps down", () => {
  const replica = thriftyLeader();
  replica.tick(20);
  assert.equal(replica.status.role, "follower");
});

test("thrifty replication: entries are resent immediately after a rejection caused by a lost message", () => {
  const replica = thriftyLeader({ voters: ["A", "B"] });
  replica.propose("lost");
  const arrived = one(replica.propose("arrived"), "AppendEntries");
  const repair = one(replica.step(refused(arrived, { lastIndex: 1, lastTerm: 1 })), "AppendEntries", "B");
  replica.step(accepted(repair));
  assert.equal(replica.status.commitIndex, 3);
});
