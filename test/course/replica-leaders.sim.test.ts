// Tests the course replica's client responses when leaders crash, or are deposed, partitioned or paused.
import assert from "node:assert/strict";
import { test } from "node:test";
import { courseSettings } from "../../src/course/replica/settings.ts";
import type { Cluster } from "./virtual/cluster.ts";
import { elected, minute, successor } from "./virtual/elected.ts";

const { handOverMs, doubtMs } = courseSettings;

/** Sends a request to a follower, so that it notices the missing leader and starts an election sooner. */
function triggerElection(cluster: Cluster, id: string): void {
  cluster.get(id, { key: "anything", MID: `${id} misses a leader at ${cluster.now}` });
}

function byWhom(cluster: Cluster, MID: string): string | undefined {
  return cluster.answers.find((answer) => answer.MID === MID)?.by;
}

test("a new leader responds exactly once to a put that the crashed leader replicated but did not acknowledge", () => {
  const { cluster, leader, followers } = elected();
  cluster.isLost = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(30);
  assert.deepEqual(cluster.answersTo("M"), []);
  cluster.kill(leader);
  cluster.isLost = () => false;
  for (const id of followers) triggerElection(cluster, id);
  const next = successor(cluster, leader);
  cluster.run(50);
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
  cluster.run(minute);
  assert.deepEqual([cluster.answersTo("M"), byWhom(cluster, "M")], [["ok"], next]);
});

test("an acknowledged put gets no duplicate response after the leader and another replica crash", () => {
  for (const victim of [0, 1, 2, 3]) {
    const { cluster, leader, followers } = elected();
    cluster.put(leader, { key: "K", value: "1", MID: "M" });
    cluster.run(20);
    assert.deepEqual(cluster.answersTo("M"), ["ok"]);
    cluster.kill(leader);
    for (const id of followers) triggerElection(cluster, id);
    const next = successor(cluster, leader);
    cluster.run(20);
    if (followers[victim] !== next) cluster.kill(followers[victim] ?? "");
    cluster.run(minute);
    assert.deepEqual(cluster.answersTo("M"), ["ok"]);
  }
});

test("the leader sends one Answered notice, to a follower that has the put", () => {
  const { cluster, leader } = elected();
  const before = cluster.sent.length;
  cluster.put(leader, { key: "K", value: "1" });
  const notified = cluster.sent.slice(before).filter(({ type }) => type === "Answered");
  assert.deepEqual(
    notified.map(({ dst }) => cluster.replica(dst).raft.lastIndex),
    [cluster.replica(leader).raft.lastIndex],
  );
});

test("if a new leader cannot tell whether a put was acknowledged, it delays only gets of that key", () => {
  for (const answered of [true, false]) {
    const { cluster, leader, followers } = elected();
    cluster.isLost = ({ type }) => !answered && type === "AppendEntriesResponse";
    cluster.put(leader, { key: "K", value: "1", MID: "old" });
    cluster.run(20);
    assert.equal(cluster.answersTo("old").length, answered ? 1 : 0);
    // Isolate the only follower that knows whether the old leader responded to the put.
    const witness = cluster.sent.findLast(({ type }) => type === "Answered")?.dst ?? followers[0] ?? "";
    cluster.kill(leader);
    cluster.isLost = ({ src, dst }) => src === witness || dst === witness;
    for (const id of followers.filter((other) => other !== witness)) triggerElection(cluster, id);
    const next = successor(cluster, leader);
    cluster.put(next, { key: "L", value: "2", MID: "new" });
    cluster.runUntil(() => cluster.answersTo("new").length > 0);
    cluster.get(next, { key: "L", MID: "get L" });
    cluster.get(next, { key: "K", MID: "get K" });
    cluster.run(handOverMs - 50);
    assert.deepEqual(cluster.answersTo("get L"), ["ok 2"]);
    assert.deepEqual(cluster.answersTo("get K"), []);
    cluster.isLost = () => false;
    cluster.run(minute);
    assert.deepEqual(cluster.answersTo("old"), ["ok"], `answered before: ${answered}`);
    cluster.get(cluster.leader(), { key: "K", MID: "get K later" });
    cluster.run(20);
    assert.deepEqual(cluster.answersTo("get K later"), ["ok 1"]);
  }
});

test("a new leader acknowledges an in-doubt put after a timeout, before later puts of the same key", () => {
  const { cluster, leader, followers } = elected();
  cluster.isLost = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "held" });
  cluster.run(20);
  cluster.kill(leader);
  const [gone = "", ...others] = followers;
  cluster.isLost = ({ src, dst }) => src === gone || dst === gone;
  for (const id of others) triggerElection(cluster, id);
  const next = successor(cluster, leader);
  cluster.put(next, { key: "K", value: "2", MID: "newer" });
  cluster.put(next, { key: "L", value: "1", MID: "other key" });
  cluster.run(doubtMs - 500);
  const answers = () => ["held", "newer", "other key"].map((MID) => cluster.answersTo(MID));
  assert.deepEqual(answers(), [[], [], ["ok"]]);
  cluster.run(1_000);
  assert.deepEqual(answers(), [["ok"], ["ok"], ["ok"]]);
  const order = cluster.answers.map(({ MID }) => MID);
  assert.ok(order.indexOf("held") < order.indexOf("newer"));
});

test("an in-doubt put is acknowledged after a second leader crash, without duplicate responses", () => {
  const { cluster, leader, followers } = elected();
  cluster.isLost = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "held" });
  cluster.run(20);
  const hasPut = (id: string) => cluster.replica(id).raft.lastIndex === cluster.replica(leader).raft.lastIndex;
  const gone = followers.find((id) => !hasPut(id)) ?? "";
  cluster.kill(leader);
  cluster.isLost = ({ src, dst }) => src === gone || dst === gone;
  for (const id of followers.filter((other) => other !== gone)) triggerElection(cluster, id);
  const second = successor(cluster, leader);
  cluster.put(second, { key: "L", value: "2", MID: "newer" });
  cluster.run(100);
  assert.deepEqual([cluster.answersTo("held"), cluster.answersTo("newer")], [[], ["ok"]]);
  cluster.kill(second);
  cluster.isLost = () => false;
  for (const id of followers.filter((other) => other !== second)) triggerElection(cluster, id);
  successor(cluster, second);
  cluster.run(minute);
  assert.deepEqual([cluster.answersTo("held"), cluster.answersTo("newer")], [["ok"], ["ok"]]);
});

test("the leader acknowledges puts even if the round-trip time exceeds its lease", () => {
  const { cluster, leader } = elected();
  cluster.isHeld = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  for (const end = cluster.now + 2_000; cluster.now < end; cluster.run(10)) {
    cluster.release(({ sentAt }) => Number(sentAt) < cluster.now - 300);
  }
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
});

test("all live replicas learn of the new leader immediately after a failover", () => {
  const { cluster, leader, followers } = elected();
  cluster.kill(leader);
  triggerElection(cluster, followers[0] ?? "");
  const next = successor(cluster, leader);
  for (const id of followers) assert.equal(cluster.replica(id).raft.leader, next, id);
});

test("a deposed leader redirects a pending put only after its log entry has been overwritten", () => {
  const { cluster, leader, followers } = elected();
  cluster.isLost = ({ src, dst }) => src === leader || dst === leader;
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  triggerElection(cluster, followers[0] ?? "");
  const next = successor(cluster, leader);
  cluster.run(5_000);
  assert.deepEqual(cluster.answersTo("M"), []);
  cluster.isLost = () => false;
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("M"), [`redirect ${next}`]);
});

test("the next leader acknowledges a deposed leader's put that survived in its log", () => {
  const { cluster, leader, followers } = elected();
  let heir = "";
  // Only one follower gets the put, and the leader doesn't learn of it.
  cluster.isLost = ({ type, dst }) => {
    if (type === "AppendEntries" && heir === "") heir = dst;
    return type !== "AppendEntries" || dst !== heir;
  };
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.isLost = ({ type, src, dst }) => src === leader || dst === leader || (type === "PreVote" && src !== heir);
  for (const id of followers) triggerElection(cluster, id);
  cluster.runUntil(() => cluster.leader() === heir, minute);
  cluster.run(1_000);
  cluster.isLost = () => false;
  cluster.run(minute);
  assert.deepEqual([cluster.answersTo("M"), byWhom(cluster, "M")], [["ok"], heir]);
});

test("a minority leader redirects requests received after its lease expired, but not puts already in its log", () => {
  const { cluster, leader, followers } = elected();
  const minority = [leader, followers[0] ?? ""];
  cluster.isLost = ({ src, dst }) => minority.includes(src) !== minority.includes(dst);
  cluster.put(leader, { key: "K", value: "1", MID: "in the log" });
  cluster.run(500);
  cluster.put(leader, { key: "K", value: "2", MID: "later" });
  cluster.get(leader, { key: "K", MID: "G" });
  cluster.run(handOverMs - 50);
  for (const MID of ["later", "G"]) assert.deepEqual(cluster.answersTo(MID), [], MID);
  cluster.run(100);
  for (const MID of ["later", "G"]) {
    const [, to = ""] = /^redirect (.*)$/.exec(cluster.answersTo(MID)[0] ?? "") ?? [];
    assert.ok(followers.slice(1).includes(to), `${MID} goes to the other side: ${cluster.answersTo(MID)}`);
  }
  assert.deepEqual(cluster.answersTo("in the log"), []);
});

test("a deposed leader serves no stale reads after a partition or a pause", () => {
  for (const trouble of ["cut off", "paused"]) {
    const { cluster, leader, followers } = elected();
    cluster.put(leader, { key: "K", value: "old", MID: "1" });
    cluster.run(1_000);
    if (trouble === "paused") cluster.pause(leader);
    cluster.isLost = ({ src, dst }) => src === leader || dst === leader;
    for (const id of followers) triggerElection(cluster, id);
    const next = successor(cluster, leader);
    cluster.put(next, { key: "K", value: "new", MID: "2" });
    cluster.runUntil(() => cluster.answersTo("2").length > 0);
    assert.deepEqual(cluster.answersTo("2"), ["ok"]);
    cluster.get(leader, { key: "K", MID: "G" });
    cluster.resume(leader);
    cluster.run(200);
    cluster.isLost = () => false;
    cluster.run(minute);
    assert.match(cluster.answersTo("G").join(), /^redirect 000\d$/, trouble);
  }
});

test("a resumed leader does not repeat a response that its successor already sent", () => {
  const { cluster, leader, followers } = elected();
  cluster.isLost = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(20);
  cluster.pause(leader);
  // The acknowledgements wait in the socket of the paused leader, which commits as soon as it resumes.
  cluster.isLost = () => false;
  const acknowledgements = cluster.sent.filter(({ type, dst }) => type === "AppendEntriesResponse" && dst === leader);
  for (const message of acknowledgements) cluster.receive(leader, message);
  for (const id of followers) triggerElection(cluster, id);
  cluster.runUntil(() => cluster.answersTo("M").length > 0, minute);
  cluster.resume(leader);
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
  assert.notEqual(byWhom(cluster, "M"), leader);
});

test("a leadership confirmation requested before a put committed does not allow acknowledging that put", () => {
  const { cluster, leader, followers } = elected();
  const first = cluster.replica(leader).raft.lastIndex + 1;
  cluster.isHeld = ({ type }) => type === "AppendEntriesResponse";
  for (const MID of ["first", "second"]) cluster.put(leader, { key: MID, value: "1", MID });
  cluster.run(300);
  // The first put commits. The lease has expired, so before responding, the leader asks two followers to confirm its
  // leadership.
  cluster.release(({ matchIndex }) => matchIndex === first);
  // They confirm it, and acknowledge the second put. Both messages wait in the socket of the paused leader.
  cluster.pause(leader);
  cluster.release(({ sentAt }) => sentAt === cluster.now);
  cluster.isHeld = () => false;
  for (const id of followers) triggerElection(cluster, id);
  cluster.runUntil(() => cluster.answersTo("second").length > 0, minute);
  cluster.resume(leader);
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("second"), ["ok"]);
  assert.notEqual(byWhom(cluster, "second"), leader);
});

test("a resumed leader does not serve a get with a confirmation from before its pause", () => {
  const { cluster, leader, followers } = elected();
  cluster.put(leader, { key: "K", value: "old" });
  cluster.run(500);
  cluster.isHeld = ({ type }) => type === "AppendEntriesResponse";
  cluster.get(leader, { key: "K", MID: "G" });
  cluster.pause(leader);
  cluster.isHeld = () => false;
  cluster.release();
  for (const id of followers) triggerElection(cluster, id);
  const next = successor(cluster, leader);
  cluster.put(next, { key: "K", value: "new", MID: "M" });
  cluster.runUntil(() => cluster.answersTo("M").length > 0);
  cluster.resume(leader);
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo("G"), [`redirect ${next}`]);
});
