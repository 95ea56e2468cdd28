// Tests a complete member on an in-memory host: startup, background tasks, shutdown and cleanup.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Client } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { MemoryCluster } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";

const LARGE_PUT = { type: "put", request: { key: Uint8Array.of(1), value: new Uint8Array(20_000) } } as const;

function clientOf({ endpoints, dial }: Pick<MemoryCluster, "endpoints" | "dial">): Client {
  return new Client({ endpoints, dialer: dial });
}

test("each member publishes its name and client URLs before it is ready", async () => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const { member } = cluster.at(2);
  await member.linearize();
  const published = member.cluster.members().map(({ name, clientUrls }) => `${name} ${clientUrls}`);
  assert.deepEqual(published.sort(), ["m1 http://m1:2379", "m2 http://m2:2379", "m3 http://m3:2379"]);
});

for (const change of ["members", "users"]) {
  test(`a new cluster accepts a change of ${change} before its first members are in the log`, async () => {
    await using cluster = MemoryCluster.create({ size: 1 });
    void cluster.at(0).start();
    const { member } = cluster.at(0);
    assert.equal(wholeReplica(member).isBootstrapped, false);
    if (change === "members") await member.cluster.add({ peerUrls: ["http://m2:2380"], isLearner: true }, "cluster");
    else await member.changeUsers({ type: "auth", change: { type: "role-add", role: "r" }, by: "cluster" });
    assert.equal(member.cluster.members().length + member.auth.roles.length, 2);
  });
}

test("concurrent writes over the quota raise one NOSPACE alarm before they are rejected", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { quotaBytes: 10_000 } });
  const { member } = cluster.at(1);
  await member.linearize();
  const before = member.replica.appliedIndex;
  const put = async () => {
    await assert.rejects(member.execute(LARGE_PUT), /database space exceeded/);
    assert.deepEqual(member.alarms.list(), [{ memberId: member.memberId, type: "nospace" }]);
  };
  await Promise.all(Array.from({ length: 20 }, put));
  await put();
  assert.ok(member.replica.appliedIndex <= before + 2);

  await member.alarms.deactivate({ memberId: member.memberId, type: "nospace" }, "cluster");
  await put();
});

test("a write over the quota fails with a definite error even if the alarm cannot be raised", async () => {
  await using cluster = await MemoryCluster.start({ size: 1, config: { quotaBytes: 10_000 } });
  const refused = assert.rejects(cluster.at(0).member.execute(LARGE_PUT), /database space exceeded/);
  cluster.at(0).member.stop();
  await refused;
});

test("acknowledged writes survive the crash of the leader, and then of all members", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { electionTimeoutMs: 200 } });
  await using client = clientOf(cluster);
  await client.put("a", "1");
  cluster.at(0).crash();
  await cluster.leader();
  assert.equal((await client.getKey("a"))?.text, "1");
  await client.put("b", "2");
  for (const member of cluster.members) member.crash();
  await Promise.all(cluster.members.map((member) => member.start()));
  assert.deepEqual([(await client.getKey("a"))?.text, (await client.getKey("b"))?.text], ["1", "2"]);
});

test("a leader that stops transfers its leadership first, and leaves no timer", async () => {
  const autoCompaction = { mode: "revision", revisions: 10 } as const;
  await using cluster = await MemoryCluster.start({ size: 3, config: { autoCompaction, corruptCheckMs: 3_600_000 } });
  const first = cluster.at(0);
  await first.stop();
  assert.ok(first.logged.includes("transferred leadership"), first.logged.join("\n"));
  assert.notEqual(await cluster.leader(), first);
  assert.equal(first.clock.pendingTimers, 0);
});

test("a joining member is marked as catching up until its first catch-up, but not after a later restart", async () => {
  await using cluster = await MemoryCluster.start({ size: 1 });
  await using client = clientOf(cluster);
  await client.put("a", "1");
  const joining = await cluster.add({ isLearner: true });
  await joining.isolate();
  const ready = joining.start();
  assert.equal(joining.member.isCatchingUp, true);
  await joining.rejoin();
  await ready;
  await joining.isolate();
  joining.crash();
  void joining.start();
  await joining.member.awaitCatchUp();
  assert.deepEqual([joining.member.isCatchingUp, joining.member.watchable.store.revision], [false, 2]);
});

test("a member that stops before it has caught up leaves no timer", async () => {
  await using cluster = await MemoryCluster.start({ size: 1 });
  const joining = await cluster.add({ isLearner: true });
  await joining.isolate();
  void joining.start();
  await joining.stop();
  assert.equal(joining.clock.pendingTimers, 0);
});

test("a removed member stops and cannot be restarted", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { strictReconfigCheck: false } });
  const [leader, removed] = [cluster.at(0), cluster.at(2)];
  await leader.member.cluster.remove(removed.id, "cluster");
  await eventually("the removed member stops", () => !removed.isRunning);
  assert.throws(() => removed.start(), /was removed/);
});

test("a learner ignores a peer's report of its removal while it is still connected to the leader", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 1 });
  const learner = await cluster.add({ isLearner: true });
  await learner.start();
  const runsAfterReport = async (): Promise<boolean> => {
    learner.listener.removed();
    await setImmediate();
    return learner.isRunning;
  };
  assert.equal(await runsAfterReport(), true);
  t.mock.method(wholeReplica(learner.member), "peerDied", () => undefined); // simulates a live leader that disconnects
  cluster.at(0).crash();
  assert.equal(await runsAfterReport(), false);
});

test("a partitioned leader rejects a join request without proposing a membership change", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { electionTimeoutMs: 50_000 } });
  const leader = cluster.at(0);
  await leader.isolate();
  const { mock } = t.mock.method(leader.member, "execute");
  const outcome = leader.listener.admit({
    name: "m4",
    peerUrls: ["http://m4:2380"],
    replaces: undefined,
    isLearner: false,
  });
  leader.clock.skip(leader.member.requestTimeoutMs);
  assert.deepEqual([(await outcome).type, mock.callCount()], ["refused", 0]);
});

test("a linearizable read is not confirmed by heartbeats that were sent before the read started", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { electionTimeoutMs: 50_000 } });
  const leader = cluster.at(0);
  const { member, clock } = leader;
  const earlier = member.linearize();
  await new Promise<void>((resolve) => clock.nextTurn(resolve));
  const later = assert.rejects(member.linearize(), /request timed out/);
  await earlier;
  await leader.isolate();
  clock.skip(member.requestTimeoutMs);
  await later;
});

test("request timeouts use the host's clock", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { electionTimeoutMs: 50_000 } });
  const follower = cluster.at(1);
  await follower.isolate();
  const { member, clock } = follower;
  const read = assert.rejects(member.linearize(), { message: "etcdserver: request timed out" });
  const write = assert.rejects(member.execute({ type: "lease-grant", id: 1n, ttlSeconds: 9 }), /no leader/);
  clock.skip(member.requestTimeoutMs);
  await Promise.all([read, write]);
});

test("the corruption check raises a CORRUPT alarm for a member whose data differs from the majority's", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { corruptCheckMs: 20 } });
  const [{ member: leader }, corrupt] = [cluster.at(0), cluster.at(2)];
  const put = { type: "put", request: { key: Buffer.from("a"), value: Buffer.from("1") } } as const;
  wholeReplica(corrupt.member).watchable.apply(put);
  await leader.execute(put);
  // A check at a moment when only two members have the same index finds no majority, and raises the alarm for member 0.
  const named = () => leader.alarms.list().filter(({ memberId }) => memberId !== 0n);
  await eventually("an alarm names a member", () => named().length > 0);
  assert.deepEqual(named(), [{ memberId: corrupt.id, type: "corrupt" }]);
});

test("the leader logs that a follower has lost its log", async () => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [cluster.at(0), cluster.at(2)];
  await follower.member.execute(LARGE_PUT);
  await follower.member.linearize();
  follower.crash();
  void cluster.adopt(follower.id).start();
  const line = `member ${follower.id.toString(16)} has lost its log`;
  await eventually("the leader has warned", () => leader.logged.some((logged) => logged.includes(line)));
});
