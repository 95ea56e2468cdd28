// Tests course replicas that restart with and without their persisted state.
import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaIds } from "../../src/course/protocol.ts";
import { Cluster } from "./virtual/cluster.ts";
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

/** Lets `holder` and `leader` commit a put without `absent`. Then the leader dies, and `holder` loses its state. */
function loseStateOfHolder(
  cluster: Cluster,
  { leader, holder, absent }: Record<"leader" | "holder" | "absent", string>,
) {
  cluster.isLost = ({ src, dst }) => src === absent || dst === absent;
  cluster.put(leader, { key: "K", value: "acknowledged", MID: "M" });
  cluster.runUntil(() => cluster.answersTo("M").includes("ok"));
  cluster.kill(leader);
  cluster.run(300);
  cluster.restartBlank(holder);
  cluster.isLost = () => false;
  for (let at = 0; at < 20; at++) {
    cluster.get(at % 2 === 0 ? holder : absent, { key: "K", MID: `G${at}` });
    cluster.run(1_000);
  }
  return cluster.answers.filter(({ MID, type }) => MID.startsWith("G") && type === "ok");
}

test("a replica that restarts without state helps no outdated replica to become the leader", () => {
  for (const place of [0, 1]) {
    const { cluster, leader, followers } = elected({ size: 3 });
    const [holder = "", absent = ""] = place === 0 ? followers : followers.toReversed();
    assert.deepEqual(loseStateOfHolder(cluster, { leader, holder, absent }), []);
  }
});

test("a restart without state is also noticed by a replica that never heard of the first process", () => {
  const cluster = new Cluster({ size: 3, late: ["0002"] });
  cluster.runUntil(() => cluster.leader() !== "");
  const leader = cluster.leader();
  const absent = leader === "0000" ? "0001" : "0000";
  cluster.run(100);
  cluster.isLost = ({ src, dst }) => src === absent || dst === absent;
  cluster.start("0002");
  assert.deepEqual(loseStateOfHolder(cluster, { leader, holder: "0002", absent }), []);
});

test("the other replicas keep serving after a restart without state, and the new process redirects clients", () => {
  const { cluster, leader, followers } = elected();
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(1_000);
  cluster.restartBlank(leader);
  cluster.runUntil(() => followers.includes(cluster.leader()), minute);
  for (const to of [leader, cluster.leader()]) cluster.get(to, { key: "K", MID: `G${to}` });
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo(`G${cluster.leader()}`), ["ok 1"]);
  assert.match(cluster.answersTo(`G${leader}`).join(), /^redirect \w+$/);
});

test("a replica that first starts after the election can vote for the next leader", () => {
  const cluster = new Cluster({ size: 3, late: ["0002"] });
  cluster.run(10_000);
  const leader = cluster.leader();
  cluster.start("0002");
  cluster.run(5_000);
  cluster.kill(leader);
  cluster.runUntil(() => cluster.leader() !== "", minute);
});

test("a follower learns of a late replica even if every append carries entries", () => {
  const cluster = new Cluster({ size: 3, late: ["0002"] });
  cluster.run(10_000);
  const leader = cluster.leader();
  cluster.start("0002");
  for (let at = 0; at < 200; at++) {
    cluster.put(leader, { key: `K${at}`, value: "1" });
    cluster.run(10);
  }
  cluster.kill(leader);
  cluster.runUntil(() => cluster.leader() !== "");
});

test("the largest put fits into a datagram in the largest cluster", () => {
  const cluster = new Cluster({ size: 21, late: replicaIds(21) });
  cluster.now = 1e9; // start times have as many digits as on a real machine
  for (const id of cluster.ids) cluster.start(id);
  cluster.runUntil(() => cluster.leader() !== "");
  cluster.run(1_000);
  const leader = cluster.leader();
  const put = { type: "put", MID: "M", key: "K", value: "x".repeat(64_980) };
  cluster.receive(leader, { src: "0025", dst: leader, leader, ...put });
  cluster.runUntil(() => cluster.answersTo("M").includes("ok"));
});

test("a replica that restarts before it has saved anything still counts towards the quorum", () => {
  const cluster = new Cluster({ size: 3, late: ["0002"] });
  cluster.run(100);
  cluster.start("0002");
  cluster.kill("0001");
  cluster.isLost = ({ dst }) => dst === "0002";
  cluster.runUntil(() => cluster.sent.some(({ src }) => src === "0002"));
  cluster.start("0002");
  cluster.isLost = () => false;
  cluster.runUntil(() => cluster.leader() !== "", minute);
});
