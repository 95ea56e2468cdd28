// A member without compaction under pressure keeps its own work from filling the disk.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { walBytes } from "../../../src/db/adapters/sqlite/wal-file.ts";
import { eventually } from "../../support/eventually.ts";
import { withoutNamespaces as skip } from "../../support/namespaces.ts";
import { MIB, PrivateVolume, withoutVolumes } from "../../support/private-volume.ts";
import { CheckedMember } from "./checked-member.ts";
import { onVolume } from "./on-volume.ts";

const KEEP_HISTORY = "--auto-compaction-under-pressure=false";

const start = (flags: readonly string[]): string => `
  await using cluster = await Cluster.start({ product: "keelson", flags: ${JSON.stringify([KEEP_HISTORY, ...flags])} });
  await using client = new Client({ endpoints: [cluster.endpoints], dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 });`;

test("a compaction of scattered rows finishes on a disk that another program has just nearly filled", { skip }, () => {
  onVolume(
    400,
    `${start([])}
    const putAll = (keys) => Promise.all(keys.map((key) => client.put(key, Buffer.alloc(3000))));
    const keys = Array.from({ length: 3000 }, (_, at) => "key" + at);
    await putAll(keys);
    await putAll(keys.filter((_, at) => at % 2 === 0));
    const flags = ["--endpoints=" + cluster.endpoints, "--dial-timeout=60s", "--command-timeout=60s"];
    const defragment = async () => assert.equal((await runKeelson(["defrag", ...flags])).status, 0);
    await defragment(); // waits until the store is on disk
    const { header } = await client.put("last", "");
    leave(5 * MIB);
    await client.compact(header.revision, { physical: true });
    free();
    await defragment();`,
  );
});

for (const leftMib of [0, 1, 2]) {
  test(`as root on ext4, a compaction finishes with ${leftMib} MiB free`, { skip: withoutVolumes }, async () => {
    await using volume = await PrivateVolume.create(1000);
    await using member = await CheckedMember.start({ volume, flags: [KEEP_HISTORY] });
    await member.write(9 * MIB, { valueBytes: 3000 });
    await member.deleteKeys("02468ace");
    await member.client.maintenance.defragment(); // waits until the store is on disk
    await eventually("SQLite's WAL is empty", () => walBytes(member.databaseFile) === 0);
    const { header } = await member.client.get("any");
    volume.fill(leftMib * MIB);
    await member.client.compact(header.revision, { physical: true });
    volume.free();
    await member.client.maintenance.defragment();
    assert.ok(member.process.isRunning);
    await member.assertNothingLost();
  });
}

test("as root on ext4, the next log segment is preallocated with 19 MiB free", { skip: withoutVolumes }, async () => {
  await using volume = await PrivateVolume.create(1000);
  await using member = await CheckedMember.start({ volume, flags: [KEEP_HISTORY] });
  volume.fill(19 * MIB);
  // The next segment is due when half of the first one is used.
  for (let count = 0; count < 50; count++) {
    const { header } = await member.client.put("key", Buffer.alloc(200_000));
    await member.client.compact(header.revision, { physical: true });
  }
  await eventually("the segment exists", () => readdirSync(member.layout.wal).includes("spare.new"));
});

test("as root on ext4, a store that just fits is defragmented with 24 MiB free", { skip: withoutVolumes }, async () => {
  await using volume = await PrivateVolume.create(512);
  await using member = await CheckedMember.start({ volume, flags: [KEEP_HISTORY] });
  await member.write(16 * MIB, { valueBytes: 1000 });
  await member.client.maintenance.defragment(); // waits until the store is on disk
  volume.fill(24 * MIB);
  await member.client.maintenance.defragment();
  await member.assertNothingLost();
});

test("the Raft log stays within a volume that is smaller than its size limit", { skip }, () => {
  onVolume(
    128,
    `${start(["--max-log-bytes=200000000"])}
    for (let count = 1; count <= 150; count++) {
      const { header } = await client.put("key", Buffer.alloc(MIB));
      if (count % 5 === 0) await client.compact(header.revision, { physical: true });
    }`,
  );
});

test("a clean shutdown finishes a compaction that needs several measurements of the disk", { skip }, () => {
  onVolume(
    128,
    `${start([])}
    const { globSync } = await import("node:fs");
    const { DatabaseSync } = await import("node:sqlite");
    await Promise.all(Array.from({ length: 3000 }, () => client.put("key", Buffer.alloc(500))));
    const { header } = await client.put("key", "");
    leave(16 * MIB);
    await client.compact(header.revision);
    await cluster.members[0].stop();
    const file = new DatabaseSync(globSync(dir + "/**/*.sqlite")[0]);
    const { pages } = file.prepare("SELECT page_count - freelist_count AS pages FROM pragma_page_count, pragma_freelist_count").get();
    assert.ok(pages < 20, pages + " pages are in use");`,
  );
});
