// The course's rules for replicas, one test each, in clusters whose messages the test controls.
import assert from "node:assert/strict";
import { test } from "node:test";
import { courseSettings } from "../../src/course/replica/settings.ts";
import { Cluster } from "./virtual/cluster.ts";
import { elected, minute, successor } from "./virtual/elected.ts";

const { quietMs } = courseSettings;

test("course replicas stay silent during the quiet period, and elect a leader before clients start", () => {
  const cluster = new Cluster();
  cluster.run(quietMs);
  assert.ok(quietMs >= 4_300, "replicas may start as far apart as in earlier releases");
  assert.deepEqual(cluster.sent, []);
  cluster.runUntil(() => cluster.leader() !== "", 4_700 - quietMs);
  assert.ok(cluster.sent.length < 60, `${cluster.sent.length} messages for one election`);
});

test("a course replica that starts late still counts towards the quorum", () => {
  const cluster = new Cluster({ late: ["0003", "0004"] });
  cluster.run(2_000);
  for (const id of ["0003", "0004"]) cluster.start(id);
  cluster.run(3_000);
  const leader = cluster.leader();
  const punctual = ["0000", "0001", "0002"].filter((id) => id !== leader);
  // Kill two replicas, so that a majority requires the late ones.
  for (const id of punctual.slice(0, 2)) cluster.kill(id);
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
});

test("course replicas queue requests until the first leader is elected", () => {
  const cluster = new Cluster();
  cluster.run(quietMs - 50);
  for (const id of cluster.ids) cluster.put(id, { key: id, value: "1" });
  assert.deepEqual(cluster.answers, []);
  cluster.run(1_000);
  const leader = cluster.leader();
  for (const id of cluster.ids)
    assert.deepEqual(cluster.answersTo(`PUT${id}1`), [id === leader ? "ok" : `redirect ${leader}`]);
});

test("a request that a follower redirected gets no further response, even after a failover", () => {
  const { cluster, leader, followers } = elected();
  const [follower = ""] = followers;
  cluster.put(follower, { key: "K", value: "1", MID: "M" });
  cluster.kill(leader);
  successor(cluster, leader);
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("M"), [`redirect ${leader}`]);
});

test("a follower never redirects to an unresponsive leader, regardless of the request's leader field", () => {
  for (const believed of ["FFFF", "the dead leader", "another"]) {
    const { cluster, leader, followers } = elected();
    const [follower = "", other = ""] = followers;
    cluster.kill(leader);
    const belief = believed === "FFFF" ? "FFFF" : believed === "another" ? other : leader;
    cluster.put(follower, { key: "K", value: "1", MID: "M", leader: belief });
    const next = successor(cluster, leader);
    cluster.run(minute);
    assert.deepEqual(cluster.answersTo("M"), [next === follower ? "ok" : `redirect ${next}`], believed);
  }
});

test("a waiting client request triggers an early election, while idle replicas wait longer", () => {
  const { cluster, leader, followers } = elected();
  cluster.run(2_000);
  cluster.kill(leader);
  cluster.run(1_000);
  assert.equal(cluster.leader(), "");
  const before = cluster.now;
  cluster.put(followers[2] ?? "", { key: "K", value: "1", MID: "M" });
  successor(cluster, leader);
  assert.ok(cluster.now - before < 400, `${cluster.now - before} ms`);
});

test("the course replica acknowledges a put only after majority replication, and then serves its value", () => {
  const { cluster, leader, followers } = elected();
  cluster.isLost = () => true;
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(100);
  assert.deepEqual(cluster.answersTo("M"), []);
  cluster.isLost = ({ dst }) => followers.slice(0, 2).includes(dst);
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo("M"), ["ok"]);
  cluster.get(leader, { key: "K", MID: "G" });
  cluster.run(100);
  assert.deepEqual(cluster.answersTo("G"), ["ok 1"]);
});

test("a duplicated request is neither executed nor answered twice by any replica", () => {
  const { cluster, leader, followers } = elected();
  cluster.put(leader, { key: "X", value: "2", MID: "first" });
  cluster.put(leader, { key: "X", value: "3", MID: "second" });
  cluster.get(leader, { key: "X", MID: "get" });
  cluster.run(5_000);
  for (const to of [leader, ...followers]) cluster.put(to, { key: "X", value: "2", MID: "first" });
  cluster.get(leader, { key: "X", MID: "get" });
  cluster.run(minute);
  assert.deepEqual(cluster.answersTo("first"), ["ok"]);
  assert.deepEqual(cluster.answersTo("get"), ["ok 3"]);
  cluster.get(cluster.leader(), { key: "X", MID: "later" });
  cluster.run(100);
  assert.deepEqual(cluster.answersTo("later"), ["ok 3"]);
});

test("large values are stored, and an oversized put fails immediately without affecting other puts", () => {
  const { cluster, leader } = elected();
  const values = {
    quotes: '"'.repeat(17_000),
    backslashes: "\\".repeat(32_000),
    Chinese: "\u4e2d".repeat(21_000),
    emoji: "\u{1F600}".repeat(16_000),
    letters: "a".repeat(64_000),
    "too many letters": "a".repeat(65_300),
  };
  for (const [key, value] of Object.entries(values)) {
    cluster.put(leader, { key, value, MID: key });
    cluster.put(leader, { key: "small", value: key, MID: `${key}, small` });
    cluster.run(100);
    assert.deepEqual(cluster.answersTo(key), [key === "too many letters" ? "fail" : "ok"], key);
    assert.deepEqual(cluster.answersTo(`${key}, small`), ["ok"], key);
  }
  cluster.kill(leader);
  cluster.get(cluster.ids.find((id) => id !== leader) ?? "", { key: "Chinese", MID: "G" });
  const next = successor(cluster, leader);
  cluster.get(next, { key: "Chinese", MID: "H" });
  cluster.run(1_000);
  assert.deepEqual(cluster.answersTo("H"), [`ok ${values.Chinese}`]);
});

test("the course replica acknowledges each put exactly once in a burst of 300", () => {
  const { cluster, leader } = elected();
  cluster.isLost = () => true;
  const values = Array.from({ length: 300 }, (_, at) => String(at));
  for (const value of values) cluster.put(leader, { key: "K", value });
  cluster.isLost = () => false;
  cluster.run(2_000);
  for (const value of values) assert.deepEqual(cluster.answersTo(`PUTK${value}`), ["ok"]);
});

test("an idle leader responds to a get that it held in doubt, whenever the missing replica returns", () => {
  for (let absentMs = 1000; absentMs <= 12_000; absentMs += 500) {
    const { cluster, leader, followers } = elected();
    const absent = followers.at(-1);
    cluster.isLost = ({ type }) => type === "Answered";
    cluster.put(leader, { key: "K", value: "V" });
    cluster.kill(leader);
    const returnsAt = cluster.now + absentMs;
    cluster.isLost = ({ src, dst }) => cluster.now < returnsAt && [src, dst].includes(absent ?? "");
    cluster.get(followers[0] ?? "", { key: "other", MID: "wake" });
    cluster.get(successor(cluster, leader), { key: "K", MID: "get" });
    cluster.run(13_000);
    assert.deepEqual(cluster.answersTo("get"), ["ok V"], `absent for ${absentMs} ms`);
  }
});
