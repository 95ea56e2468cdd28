// The table "What each failure costs" of docs/guarantees.md, as a client sees it. test/lab/join and test/server have
// the rows about lost, moved and corrupt disks.
import assert from "node:assert/strict";
import { IndeterminateError } from "../../../src/client/index.ts";
import { assertTime, EXPIRY_SLACK_MS, gapsOf, type Stage, testOnStage } from "./stage.ts";

const THREE = { size: 3 };

for (const { kind, subject, outageMs } of [
  { kind: "kill", subject: "process dies, a new leader is elected within 500 ms", outageMs: 500 },
  { kind: "isolate", subject: "machine disappears, a new leader is elected within 2 s", outageMs: 2100 },
] as const) {
  testOnStage(
    `when the leader's ${subject}, and nothing expires early`,
    async (stage) => {
      const { leader, followers } = rolesOf(stage);
      const { client } = stage.program({ endpoints: followers.map(endpointOf) });
      const beganMs = stage.nowMs;
      await client.put("leased", "v", { lease: await client.grantLease(10) });
      await client.put("timed", "v", { ttlSeconds: 10 });
      const lock = await client.lock("name", { ttlSeconds: 5 });
      await stage.sleep(5000);
      if (kind === "isolate") stage.run.inflict({ kind, target: leader, ms: 60_000 });
      else stage.run.processes.find(({ name }) => name === leader)?.incarnation.kill();
      assertTime(await stage.timeOf(stage.until(() => followers.includes(stage.run.leader ?? ""))), 0, outageMs);
      await stage.sleep(beganMs + 9900 - stage.nowMs);
      assert.deepEqual([(await client.get("leased")).count, (await client.get("timed")).count], [1, 1]);
      await stage.sleep(EXPIRY_SLACK_MS);
      assert.equal(await client.getKey("timed"), undefined);
      await stage.sleep(13_000);
      assert.deepEqual([await client.getKey("leased"), lock.lost.aborted], [undefined, false]);
    },
    THREE,
  );
}

testOnStage(
  "without a majority no lease expires, and a watch is silent until the majority is back",
  async (stage) => {
    const { leader, followers } = rolesOf(stage);
    const { client } = stage.program({ endpoints: [endpointOf(leader)] });
    await client.put("k", "v", { lease: await client.grantLease(5) });
    const watcher = client.watch("k");
    await watcher.ready();
    const deleted = stage.timeOf(watcher[Symbol.asyncIterator]().next());
    for (const target of followers) stage.run.inflict({ kind: "crash", target, ms: 30_000 });
    await stage.sleep(29_000);
    assert.equal((await client.getKey("k", { serializable: true }))?.text, "v");
    assertTime(await deleted, 30_000, 10_000);
  },
  THREE,
);

testOnStage(
  "a partitioned leader acknowledges nothing and soon rejects calls, and its clients fail over",
  async (stage) => {
    const { leader, followers } = rolesOf(stage);
    const stranded = stage.program({ endpoints: [endpointOf(leader)], requestTimeoutMs: 1000 }).client;
    const { client } = stage.program({ endpoints: [leader, ...followers].map(endpointOf) });
    const lock = await client.lock("name", { ttlSeconds: 6 });
    await stranded.put("k", "old");
    stage.partition(leader);
    await Promise.all([
      assert.rejects(stranded.put("k", "lost"), IndeterminateError),
      assert.rejects(stranded.get("k"), { name: "RpcError" }),
    ]);
    await stage.sleep(1100);
    await assert.rejects(stranded.put("k", "refused"), { name: "RpcError", message: "etcdserver: no leader" });
    await stage.sleep(20_000);
    assert.deepEqual([lock.lost.aborted, (await client.getKey("k"))?.text], [false, "old"]);
  },
  THREE,
);

testOnStage(
  "lease renewal fails over immediately from a partitioned follower, and after TTL/3 from a hung follower",
  async (stage) => {
    const { leader, followers } = rolesOf(stage);
    const [partitioned = "", hung = ""] = followers;
    const holders = [partitioned, hung].map((name) => stage.program({ endpoints: [name, leader].map(endpointOf) }));
    const leases = await Promise.all(holders.map(({ client }) => client.lease(12)));
    stage.partition(partitioned);
    const member = stage.run.cluster.member(hung).running ?? assert.fail(`${hung} doesn't run`);
    member.leases.keepAlive = () => new Promise(() => {});
    await stage.sleep(8500);
    const [moved = [], timedOut = []] = holders.map((holder) => holder.timesOf("LeaseKeepAlive"));
    assert.deepEqual(gapsOf(moved, 500), [0, 4000]);
    assertTime((timedOut.at(-1) ?? 0) - (timedOut[0] ?? 0), 4100);
    await stage.sleep(6000);
    assert.ok(leases.every(({ lost }) => !lost.aborted));
  },
  THREE,
);

testOnStage(
  "a leader that resumes after a pause serves no stale read",
  async (stage) => {
    const { leader, followers } = rolesOf(stage);
    const reader = stage.program({ endpoints: [endpointOf(leader)], dialKeepAliveTimeoutMs: 10_000 }).client;
    await reader.put("k", "old");
    stage.run.inflict({ kind: "pause", target: leader, ms: 5000 });
    await stage.sleep(4000);
    await stage.program({ endpoints: followers.map(endpointOf) }).client.put("k", "new");
    assert.equal((await reader.getKey("k"))?.text, "new");
  },
  THREE,
);

testOnStage("a member that resumes after a pause extends the leases that have expired meanwhile", async (stage) => {
  const { other } = stage;
  await other.put("k", "v", { lease: await other.grantLease(5) });
  stage.run.inflict({ kind: "pause", target: "m1", ms: 20_000 });
  await stage.sleep(21_000);
  assert.equal((await other.get("k")).count, 1);
  assertTime(await stage.timeOf(stage.untilKeys("k", 0)), 0, 5000);
});

const SMALL = { quota: { quotaBytes: 300_000 }, memory: { memory: { storeBytes: 300_000, writeBytes: 2 ** 27 } } };

for (const [limit, config] of Object.entries(SMALL))
  testOnStage(
    `the ${limit} limit blocks puts, leases and locks, but not reads, deletions, renewals or watches`,
    async (stage) => {
      const { client } = stage.program();
      const lock = await client.lock("held", { ttlSeconds: 3 });
      const watcher = client.watch("k/0", { without: "puts" });
      await watcher.ready();
      const full = { name: "RpcError", code: "resource-exhausted" };
      await assert.rejects(async () => {
        for (let at = 0; at < 100; at++) await client.put(`k/${at}`.padEnd(at && 50_000), "");
      }, full);
      const refused = [client.put("k", "v"), client.grantLease(60), client.lock("name"), client.increment("n")];
      await Promise.all(refused.map((call) => assert.rejects(call, full)));
      await stage.sleep(10_000);
      assert.deepEqual([lock.lost.aborted, (await client.delete("k/0")).deleted], [false, 1]);
      assert.equal((await watcher[Symbol.asyncIterator]().next()).value?.events[0]?.type, "delete");
      await lock.release();
      assert.equal(await client.lockHolder("held"), undefined);
    },
    { config },
  );

function rolesOf({ run }: Stage): { readonly leader: string; readonly followers: readonly string[] } {
  const leader = run.leader ?? assert.fail("no member leads");
  return { leader, followers: run.members.filter((name) => name !== leader) };
}

function endpointOf(member: string): string {
  return `${member}:2379`;
}
