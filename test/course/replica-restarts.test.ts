// Tests course replicas that restart from their persisted state.
import assert from "node:assert/strict";
import { test } from "node:test";
import { elected, minute } from "./virtual/elected.ts";

test("acknowledged puts survive a restart of all course replicas", () => {
  const { cluster, leader } = elected({ size: 3 });
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(1_000);
  for (const id of cluster.ids) cluster.kill(id);
  cluster.run(1_000);
  for (const id of cluster.ids) cluster.start(id);
  cluster.runUntil(() => cluster.leader() !== "");
  cluster.run(100);
  cluster.get(cluster.leader(), { key: "K", MID: "G" });
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo("G"), ["ok 1"]);
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
});

test("a course replica catches up after a long outage and can become leader", () => {
  const { cluster, leader, followers } = elected({ size: 3 });
  const [away = "", other = ""] = followers;
  cluster.kill(away);
  for (let at = 0; at < 400; at++) {
    cluster.put(leader, { key: `KEY${at}`, value: `value ${at} \u{1F600}` });
    cluster.run(10);
  }
  cluster.start(away);
  cluster.runUntil(() => cluster.replica(away).raft.lastApplied === cluster.replica(leader).raft.lastApplied);
  cluster.kill(leader);
  cluster.isLost = ({ src, type }) => src === other && type === "PreVote";
  cluster.runUntil(() => cluster.leader() === away, minute);
  cluster.get(away, { key: "KEY7", MID: "G" });
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo("G"), ["ok value 7 \u{1F600}"]);
});

test("a put is acknowledged after a restart if the leader crashed before its response left the process", () => {
  const { cluster, leader } = elected({ size: 3 });
  cluster.isLost = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  // The leader commits the put, but the cluster never takes its outgoing messages.
  const response = cluster.sent.findLast(cluster.isLost) ?? assert.fail("no follower responded");
  cluster.replica(leader).receive(response, cluster.now);
  cluster.kill(leader);
  assert.deepEqual(cluster.answersTo("M"), []);
  cluster.isLost = () => false;
  cluster.start(leader);
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
});
