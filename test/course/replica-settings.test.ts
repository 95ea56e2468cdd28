// Each setting of the course replica has the effect that settings.ts describes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { courseSettings, type ReplicaSettings } from "../../src/course/replica/settings.ts";
import { Cluster } from "./virtual/cluster.ts";
import { elected, minute, successor } from "./virtual/elected.ts";

/** A measurement, and a value of a setting that increases or decreases it. */
interface Effect {
  readonly value: unknown;
  readonly increases?: Measurement;
  readonly decreases?: Measurement;
}
type Measurement = (settings: ReplicaSettings) => number;

const EFFECTS: Readonly<Record<Exclude<keyof ReplicaSettings, "raft">, Effect>> = {
  quietMs: { value: 1_000, decreases: firstElectionMs },
  searchTimeoutMs: { value: 500, increases: failoverMs },
  askMs: { value: 10, increases: pingsToDeadLeader },
  handOverMs: { value: 900, increases: waitInMinorityMs },
  doubtMs: { value: 2_000, decreases: waitInDoubtMs },
  noticeGapMs: { value: 500, decreases: messagesForPuts },
  resendTicksMax: { value: 5, increases: messagesOnSlowNetwork },
};

const RAFT_EFFECTS: Readonly<Record<string, Effect>> = {
  // The cluster ticks every 10 ms, so only the times that are computed from ticks change.
  tickMs: { value: 20, increases: leaseMs },
  electionTimeoutTicks: { value: 1_000, increases: idleFailoverMs },
  heartbeatTicks: { value: 20, increases: idleMessages },
  leaseTicks: { value: 50, increases: leaseMs },
  resendTicks: { value: 20, increases: retryMs },
  replication: { value: "eager", increases: messagesForPuts },
  leaseReads: { value: false, decreases: leaseMs },
  clockDriftMax: { value: 0.5, decreases: leaseMs },
  commandBytesMax: { value: 500, increases: rejectedPuts },
  messageBytesMax: { value: 1_500, decreases: largestCatchUp },
};

test("every setting of the course replica is tested", () => {
  assert.deepEqual(Object.keys(RAFT_EFFECTS).sort(), Object.keys(courseSettings.raft).sort());
});

for (const [name, effect] of Object.entries(EFFECTS)) testEffect(name, effect, { [name]: effect.value });
for (const [name, effect] of Object.entries(RAFT_EFFECTS))
  testEffect(name, effect, { raft: { ...courseSettings.raft, [name]: effect.value } });

test("without leaseReads, every get goes through the log", () => {
  const { cluster, leader } = elected({
    settings: { ...courseSettings, raft: { ...courseSettings.raft, leaseReads: false } },
  });
  const { lastIndex } = cluster.replica(leader).raft;
  cluster.get(leader, { key: "K", MID: "G" });
  assert.deepEqual([cluster.answersTo("G"), cluster.replica(leader).raft.lastIndex], [["ok "], lastIndex + 1]);
});

function testEffect(name: string, { value, increases, decreases }: Effect, change: Partial<ReplicaSettings>): void {
  const measure = increases ?? decreases ?? assert.fail(name);
  test(`${name}: ${value} ${increases ? "increases" : "decreases"} ${measure.name}`, () => {
    const [before, after] = [measure(courseSettings), measure({ ...courseSettings, ...change })];
    assert.ok(increases ? after > before : after < before, `from ${before} to ${after}`);
  });
}

function msUntil(cluster: Cluster, condition: () => boolean): number {
  const start = cluster.now;
  cluster.runUntil(condition, minute);
  return cluster.now - start;
}

function messagesDuring(cluster: Cluster, action: () => void): number {
  const before = cluster.sent.length;
  action();
  return cluster.sent.length - before;
}

function firstElectionMs(settings: ReplicaSettings): number {
  const cluster = new Cluster({ settings });
  return msUntil(cluster, () => cluster.leader() !== "");
}

/** Kills the leader, and sends a get to a follower. */
function searching(settings: ReplicaSettings): Cluster {
  const { cluster, leader, followers } = elected({ settings });
  cluster.kill(leader);
  cluster.get(followers[0] ?? "", { key: "K", MID: "G" });
  return cluster;
}

function failoverMs(settings: ReplicaSettings): number {
  const cluster = searching(settings);
  return msUntil(cluster, () => cluster.leader() !== "");
}

function pingsToDeadLeader(settings: ReplicaSettings): number {
  const cluster = searching(settings);
  return messagesDuring(cluster, () => cluster.run(90));
}

function idleFailoverMs(settings: ReplicaSettings): number {
  const { cluster, leader } = elected({ settings });
  cluster.kill(leader);
  return msUntil(cluster, () => cluster.leader() !== "");
}

function idleMessages(settings: ReplicaSettings): number {
  const { cluster } = elected({ settings });
  return messagesDuring(cluster, () => cluster.run(3_000));
}

function waitInMinorityMs(settings: ReplicaSettings): number {
  const cluster = searching(settings);
  cluster.isLost = () => true;
  return msUntil(cluster, () => cluster.answersTo("G").length > 0);
}

function waitInDoubtMs(settings: ReplicaSettings): number {
  const { cluster, leader, followers } = elected({ settings });
  cluster.isLost = ({ type }) => type === "AppendEntriesResponse";
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.run(20);
  for (const id of [leader, followers[0] ?? ""]) cluster.kill(id);
  cluster.isLost = () => false;
  successor(cluster, leader);
  return msUntil(cluster, () => cluster.answersTo("M").length > 0);
}

/** Sends ten puts per second. */
function sendPuts(cluster: Cluster, leader: string): void {
  for (let at = 0; at < 20; at++, cluster.run(100)) cluster.put(leader, { key: "K", value: `${at}` });
}

function messagesForPuts(settings: ReplicaSettings): number {
  const { cluster, leader } = elected({ settings });
  return messagesDuring(cluster, () => sendPuts(cluster, leader));
}

function messagesOnSlowNetwork(settings: ReplicaSettings): number {
  const { cluster, leader } = elected({ settings });
  cluster.isHeld = () => true;
  return messagesDuring(cluster, () => {
    for (let tick = 0; tick < 500; tick++, cluster.run(10)) {
      if (tick % 50 === 0) cluster.put(leader, { key: "K", value: `${tick}` });
      cluster.release(({ clock }) => Number(clock) <= cluster.now - 80);
    }
  });
}

/** The time for which a leader that is cut off responds to gets. */
function leaseMs(settings: ReplicaSettings): number {
  const { cluster, leader } = elected({ settings });
  cluster.put(leader, { key: "K", value: "1" });
  cluster.isLost = () => true;
  return msUntil(
    cluster,
    () => cluster.answersTo(cluster.get(leader, { key: "K", MID: `${cluster.now}` })).length === 0,
  );
}

function retryMs(settings: ReplicaSettings): number {
  const { cluster, leader } = elected({ settings });
  cluster.isLost = () => true;
  cluster.put(leader, { key: "K", value: "1", MID: "M" });
  cluster.isLost = () => false;
  return msUntil(cluster, () => cluster.answersTo("M").length > 0);
}

/** Sends puts of 1 KB while the followers are cut off, and lets the followers catch up. */
function afterLargePuts(settings: ReplicaSettings): Cluster {
  const { cluster, leader } = elected({ settings });
  cluster.isLost = () => true;
  for (const key of "ABCDEF") cluster.put(leader, { key, value: "x".repeat(1_000), MID: key });
  cluster.isLost = () => false;
  cluster.run(1_000);
  return cluster;
}

function rejectedPuts(settings: ReplicaSettings): number {
  return afterLargePuts(settings).answers.filter(({ type }) => type === "fail").length;
}

function largestCatchUp(settings: ReplicaSettings): number {
  return Math.max(...afterLargePuts(settings).sent.map((message) => JSON.stringify(message).length));
}
