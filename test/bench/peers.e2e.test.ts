// Checks that the NATS, baseline and network latency benchmarks measure what they claim to. Speed is never checked,
// only the lower bounds of delays.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { applicationRows } from "../../bench/peer/application-rows.ts";
import { measureClient } from "../../bench/peer/client-rows.ts";
import { COMPARISONS } from "../../bench/peer/comparisons.ts";
import { DelayedLinks } from "../../bench/peer/delayed-links.ts";
import { limitedMemoryRows, limitMemory, swapRow } from "../../bench/peer/deployment-rows.ts";
import { Floor, RECORD } from "../../bench/peer/floor.ts";
import { measureLightUse } from "../../bench/peer/light-row.ts";
import { loopRow, measureRow } from "../../bench/peer/loop-rows.ts";
import { skipWithoutNats, startNats } from "../../bench/peer/nats.ts";
import { compare, markdownOf } from "../../bench/peer/report.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { ETCD_35, etcdVersion, skipWithout, skipWithoutEtcd35 } from "../support/system-programs.ts";

test("the NATS benchmark writes to a file-backed bucket with three replicas", {
  skip: skipWithoutNats(),
}, async () => {
  await using nats = await startNats();
  const { perSecond } = await eventually("no put times out", async () =>
    measureClient(await nats.target(), { method: "put", seconds: 0.1 }),
  );
  assert.ok(perSecond > 0);
  const { replicas, storage } = await nats.bucket.status();
  assert.deepEqual({ replicas, storage }, { replicas: 3, storage: "file" });
  await eventually("a replica has the value", async () => (await nats.bucket.get("bench/0"))?.length === 256);
});

test("one run compares two versions of etcd with the same rounds of Keelson", {
  skip: skipWithout("etcd") || skipWithoutEtcd35(),
}, async () => {
  const settings = { rounds: 1, seconds: 1, keys: [], brief: false, secure: false, onRow: () => undefined };
  const { run } = COMPARISONS.get("etcd") ?? assert.fail();
  const figures = await run({ ...settings, only: "default peer URL", alsoEtcd: ETCD_35 });
  const names = [...new Set([etcdVersion(), etcdVersion(ETCD_35)])].map((version) => `etcd ${version}`);
  assert.deepEqual(
    figures.map(({ peerName, keelson, peer }) => [peerName, keelson, peer.length]),
    names.map((name) => [name, figures[0]?.keelson, 1]),
  );
  const [head, , ...rows] = markdownOf(figures.map(compare)).split("\n");
  assert.equal(head, `| workload | metric | keelson | ${names.join(" | ratio | ")} | ratio |`);
  assert.equal(rows.length, 1);
});

test("with delayed links, a put and the latency probe each take at least the round-trip time", async () => {
  await using links = new DelayedLinks(50);
  await using cluster = await links.startCluster({ product: "keelson", size: 3 });
  const [{ p50 }, roundTripMs] = await eventually("a put succeeds", async () => {
    const result = await links.roundTripDuring(() => measureRow(cluster, loopRow("put, 1 client"), 0.3));
    return result[0].operations > 0 && result;
  });
  assert.ok(p50 >= 50, `a put took ${p50} ms`);
  assert.ok(roundTripMs >= 50, `the probe took ${roundTripMs} ms`);
});

test("the benchmark baseline acknowledges a record after the leader and a follower have written it", async () => {
  await using floor = await Floor.start();
  const { operations } = await floor.measure(0.02);
  const recordsOf = (log: string): number =>
    readFileSync(path.join(floor.directory, log)).filter((byte) => byte !== 0).length / RECORD.length;
  assert.ok(operations > 0);
  assert.equal(recordsOf("leader"), operations);
  assert.equal(Math.max(recordsOf("follower-1"), recordsOf("follower-2")), operations);
});

test("the application benchmark workloads run at 1% of their normal size", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  for (const { name, measure } of applicationRows(0.02)) {
    const [[, perSecond = 0] = []] = await measure(cluster);
    assert.ok(perSecond > 0, name);
  }
});

test("the deployment benchmark workloads run with mutual TLS and a memory limit", async () => {
  await using cluster = await Cluster.create({ product: "keelson", secure: true });
  limitMemory(cluster);
  await cluster.startMembers();
  for (const { name, measure } of [swapRow(0.05), ...limitedMemoryRows(0.02)]) {
    const [[, perSecond = 0] = []] = await measure(cluster);
    assert.ok(perSecond > 0, name);
  }
});

test("the light-use benchmark times ten successful puts for each second", async () => {
  assert.equal((await measureLightUse({ product: "keelson" }, 0.5)).length, 5);
});
