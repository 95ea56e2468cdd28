// Dissertation §3.10: leadership transfer.
import assert from "node:assert/strict";
import { test } from "node:test";
import { accepted, append, bytes, log, one, only, pastOf, refused, requestVote } from "./messages.ts";
import { leader, settle, TestReplica } from "./test-replica.ts";

function transfer(replica: TestReplica, target = "B") {
  assert.deepEqual(replica.node.transferLeadership(target, replica.now), { accepted: true });
  return replica.drain();
}

test("dissertation §3.10 an up-to-date transfer target is sent TimeoutNow immediately", () => {
  const replica = leader();
  assert.deepEqual(transfer(replica), [{ type: "TimeoutNow", from: "A", to: "B", term: 1 }]);
});

test("dissertation §3.10 a lagging transfer target is sent TimeoutNow only after it catches up", () => {
  const replica = leader();
  const sent = replica.propose("x");
  assert.deepEqual(only(transfer(replica), "TimeoutNow"), []);
  const after = replica.step(accepted(one(sent, "AppendEntries", "B")));
  assert.equal(one(after, "TimeoutNow").to, "B");
});

test("dissertation §3.10 a transfer target behind the compacted log gets a snapshot before TimeoutNow", () => {
  const replica = leader();
  settle(replica, replica.propose("x"), ["C"]);
  replica.node.compact({ index: 2, state: bytes("state"), keepEntries: 0 });
  transfer(replica);
  const heartbeat = one(replica.tick(), "AppendEntries", "B");
  const all = settle(replica, replica.step(refused(heartbeat, { lastIndex: 1, lastTerm: 1 })));
  all.push(...replica.tick());
  const order = all.filter(({ to, type }) => to === "B" && type !== "AppendEntries").map(({ type }) => type);
  assert.deepEqual(order, ["InstallSnapshot", "TimeoutNow"]);
});

test("dissertation §3.10 the leader rejects proposals and membership changes during a leadership transfer", () => {
  const replica = leader();
  transfer(replica);
  const proposed = replica.node.propose(bytes("x"), replica.now);
  assert.equal(proposed.accepted ? "" : proposed.reason, "transferring");
  const changed = replica.node.proposeMembership([{ type: "add-voter", id: "D" }], replica.now);
  assert.equal(changed.accepted ? "" : changed.reason, "transferring");
});

test("dissertation §3.10 a lost TimeoutNow is sent again", () => {
  const replica = leader({ heartbeatTicks: 2 });
  transfer(replica);
  assert.deepEqual(only(replica.tick(1), "TimeoutNow"), []);
  assert.equal(only(replica.tick(1), "TimeoutNow").length, 1);
});

test("dissertation §3.10 a leadership transfer is aborted after an election timeout, and proposals resume", () => {
  const replica = leader();
  replica.propose("never at B");
  transfer(replica);
  for (let tick = 0; tick < 9; tick++) settle(replica, replica.tick(), ["C"]);
  assert.equal(replica.node.propose(bytes("x"), replica.now).accepted, false);
  settle(replica, replica.tick(), ["C"]);
  replica.propose("y");
  assert.deepEqual(only(replica.tick(5), "TimeoutNow"), []);
});

test("dissertation §3.10 a leadership transfer to a dead target times out", () => {
  const replica = leader();
  for (let tick = 0; tick < 30; tick++) settle(replica, replica.tick(), ["C"]);
  transfer(replica);
  for (let tick = 0; tick < 10; tick++) settle(replica, replica.tick(), ["C"]);
  replica.propose("y");
});

test("dissertation §3.10 TimeoutNow starts an election immediately, without PreVote", () => {
  const target = new TestReplica({});
  target.step(append({ term: 1, entries: log([1]) }));
  const sent = target.step({ type: "TimeoutNow", from: "B", to: "A", term: 1 });
  assert.deepEqual(
    sent.map((message) => message.type),
    ["RequestVote", "RequestVote"],
  );
  assert.equal(
    only(sent, "RequestVote").every((message) => message.term === 2 && message.leadershipTransfer),
    true,
  );
});

test("dissertation §3.10 a RequestVote with leadershipTransfer is granted despite an active leader", () => {
  const voter = new TestReplica({});
  voter.step(append({ term: 1 }));
  const request = requestVote({ term: 2, from: "C", leadershipTransfer: true });
  assert.equal(one(voter.step(request), "RequestVoteResponse").voteGranted, true);
});

test("dissertation §3.10 the old leader votes for the transfer target and follows it", () => {
  const replica = leader();
  transfer(replica);
  const request = requestVote({ term: 2, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: true });
  assert.equal(one(replica.step(request), "RequestVoteResponse").voteGranted, true);
  replica.step(append({ term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: log([2], 2) }));
  assert.deepEqual([replica.status.role, replica.status.leader], ["follower", "B"]);
});

test("dissertation §3.10 a transfer target that loses the election falls back to normal campaigns with PreVote", () => {
  const target = new TestReplica({});
  target.step(append({ term: 1 }));
  target.step({ type: "TimeoutNow", from: "B", to: "A", term: 1 });
  const sent = target.tick(20);
  assert.equal(target.status.role, "pre-candidate");
  const { term } = target.status;
  assert.ok(only(sent, "PreVote").every((message) => message.term === term + 1));
  for (const from of ["B", "C"])
    target.step({ type: "PreVoteResponse", from, to: "A", term: term + 1, voteGranted: true });
  const again = only(target.tick(10), "RequestVote");
  assert.ok(again.every((message) => !message.leadershipTransfer));
});

test("dissertation §3.10 a TimeoutNow of an older term is ignored", () => {
  const target = new TestReplica({ past: pastOf([2]) });
  assert.deepEqual(target.step({ type: "TimeoutNow", from: "B", to: "A", term: 1 }), []);
  assert.equal(target.status.term, 2);
});

test("dissertation §3.10 a TimeoutNow from a node other than the leader is ignored", () => {
  const target = new TestReplica({});
  target.step(append({ term: 1, from: "B" }));
  assert.deepEqual(target.step({ type: "TimeoutNow", from: "C", to: "A", term: 1 }), []);
});

test("dissertation §3.10 a duplicate TimeoutNow does not start a second election", () => {
  const target = new TestReplica({});
  target.step(append({ term: 1 }));
  const timeoutNow = { type: "TimeoutNow", from: "B", to: "A", term: 1 } as const;
  target.step(timeoutNow);
  assert.deepEqual(target.step(timeoutNow), []);
  assert.equal(target.status.term, 2);
});

test("dissertation §3.10 a candidate ignores TimeoutNow", () => {
  const candidate = new TestReplica({});
  candidate.campaign();
  candidate.step({ type: "PreVoteResponse", from: "B", to: "A", term: 1, voteGranted: true });
  assert.deepEqual(candidate.step({ type: "TimeoutNow", from: "B", to: "A", term: 1 }), []);
  assert.equal(candidate.status.term, 1);
});

test("dissertation §3.10 leadership cannot be transferred to a learner", () => {
  const learner = new TestReplica({ id: "L", learners: ["L"] });
  learner.step(append({ term: 1, to: "L" }));
  assert.deepEqual(learner.step({ type: "TimeoutNow", from: "B", to: "L", term: 1 }), []);
  const replica = leader({ learners: ["L"] });
  for (const target of ["L", "A", "X"]) {
    const result = replica.node.transferLeadership(target, replica.now);
    assert.equal(result.accepted ? "" : result.reason, "not-a-voter");
  }
});

test("dissertation §3.10 during a transfer, another target is rejected and the same target is a no-op", () => {
  const replica = leader();
  transfer(replica, "B");
  const second = replica.node.transferLeadership("C", replica.now);
  assert.equal(second.accepted ? "" : second.reason, "transferring");
  assert.deepEqual(transfer(replica, "B"), []);
});

test("dissertation §3.10 only the leader accepts transferLeadership", () => {
  const result = new TestReplica({}).node.transferLeadership("B", 0);
  assert.equal(result.accepted ? "" : result.reason, "not-leader");
});

test("dissertation §3.10 with thrifty replication, a transfer target gets its missing entries immediately", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"], replication: "thrifty", heartbeatTicks: 4 });
  const sent = only(settle(replica, replica.propose("x")), "AppendEntries");
  const left = ["B", "C", "D", "E"].find((id) => sent.every((message) => message.to !== id));
  assert.ok(left !== undefined);
  const all = settle(replica, transfer(replica, left));
  assert.equal(one(all, "TimeoutNow").to, left);
});

test("dissertation §3.10 a leadership transfer is aborted if the target is removed from the voters", () => {
  const replica = leader();
  const changes = [{ type: "add-voter", id: "D" } as const, { type: "remove", id: "C" } as const];
  assert.equal(replica.node.proposeMembership(changes, replica.now).accepted, true);
  const joint = replica.drain();
  transfer(replica, "C");
  assert.equal(replica.status.transferTarget, "C");
  settle(replica, joint, ["B", "D"]);
  settle(replica, replica.tick(2), ["B", "D"]);
  assert.deepEqual(replica.status.membership.voters, ["A", "B", "D"]);
  assert.equal(replica.status.transferTarget, undefined);
  assert.equal(replica.node.propose(bytes("x"), replica.now).accepted, true);
});
