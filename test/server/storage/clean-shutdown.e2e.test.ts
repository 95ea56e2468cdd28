// A clean shutdown raises the synced mark, so that the next startup need not rewrite the last segment of the log.
import assert from "node:assert/strict";
import { globSync, readFileSync, realpathSync, statSync, truncateSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { NodeDisk } from "../../../src/db/adapters/index.ts";
import { Wal } from "../../../src/db/wal/index.ts";
import { type DataLayout, dataLayout, readIdentity } from "../../../src/server/identity/index.ts";
import { leaderFirst, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { failDisk } from "../../support/cluster/delay-disk.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB, PrivateVolume, withoutVolumes } from "../../support/private-volume.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

test("a restart after a clean shutdown keeps the last segment, also after a power loss", {
  skip: withoutVolumes,
}, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await CheckedMember.start({ volume });
  await member.write(MIB);
  assert.equal(await member.process.stop(), 0);
  const { ino } = statSync(lastSegment(member.layout));
  volume.losePower();
  await member.restart();
  assert.equal(statSync(lastSegment(member.layout)).ino, ino);
  await member.assertNothingLost();
});

test("a follower that is stopped under load leaves a log that needs no rewrite", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3 });
  const [leader, follower] = await leaderFirst(cluster);
  await write(leader, "k", "before");
  const stopping = follower.stop();
  while (follower.isRunning) await write(leader, "k", "during the shutdown");
  assert.equal(await stopping, 0);
  assert.equal(needsRewrite(dataLayout({ dataDir: follower.dataDir, walDir: undefined })), false);
});

test("if the last append of a shutdown fails, the exit status is 1 and the mark does not cover it", {
  skip: skipWithout("strace"),
}, async () => {
  await using member = await idleMember();
  const markBefore = readFileSync(markFile(member.layout));
  member.process.reportsExit = false;
  assert.deepEqual(await stopWithFailedWrites(member, lastSegment(member.layout), "EIO"), { status: 1, attempts: 1 });
  assert.match(member.process.log, /fatal error/);
  assert.deepEqual(readFileSync(markFile(member.layout)), markBefore);
  await member.restart();
  await member.assertNothingLost();
});

test("if the store's last commit of a shutdown fails, the exit status is 1", {
  skip: skipWithout("strace"),
}, async () => {
  await using member = await CheckedMember.start();
  member.process.reportsExit = false;
  await member.client.maintenance.defragment(); // waits until the store is on disk
  const files = [realpathSync(`${member.databaseFile}-wal`)];
  const traceFile = path.join(temporaryDirectory(), "calls");
  {
    await using _failure = await failDisk(member.process, { calls: "pwrite64", files, traceFile, code: "EIO" });
    await member.put(100);
    assert.equal(await member.process.stop(), 1);
  }
  assert.match(member.process.log, /cannot write .*\.sqlite/);
  await member.restart();
  await member.assertNothingLost();
});

for (const code of ["EIO", "ENOSPC"] as const) {
  test(`if the mark cannot be raised because of ${code}, a shutdown warns and succeeds`, {
    skip: skipWithout("strace"),
  }, async () => {
    await using member = await idleMember();
    assert.deepEqual(await stopWithFailedWrites(member, markFile(member.layout), code), { status: 0, attempts: 1 });
    assert.match(member.process.log, new RegExp(`"level":"warn".*${code}.*cannot record the clean shutdown`));
    assert.equal(needsRewrite(member.layout), true);
    await member.restart();
    await member.assertNothingLost();
  });
}

test("a shutdown on a completely full disk succeeds, and raises the mark", { skip: withoutVolumes }, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await CheckedMember.start({ volume });
  await member.put(100);
  volume.fill(0);
  assert.equal(await member.process.stop(), 0);
  assert.equal(needsRewrite(member.layout), false);
});

test("a startup on a full disk frees the padding of a cleanly closed log, and a later startup restores it", {
  skip: withoutVolumes,
}, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure"] });
  await member.write(MIB);
  assert.equal(await member.process.stop(), 0);
  volume.fill(0);
  await member.restart();
  await member.put(100);
  assert.equal(await member.process.stop(), 0);
  assert.ok(statSync(lastSegment(member.layout)).size < 16 * MIB);
  volume.free();
  await member.restart();
  assert.equal(statSync(lastSegment(member.layout)).size, 16 * MIB);
  await member.assertNothingLost();
});

test("a startup that reclaims just enough space for the reserve keeps its small segments", {
  skip: withoutVolumes,
}, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure"] });
  await member.write(MIB);
  assert.equal(await member.process.stop(), 0);
  volume.fill(20 * MIB);
  await member.restart();
  await member.write(4 * MIB);
  assert.equal(await member.process.stop(), 0);
  volume.free();
  volume.fill(39 * MIB);
  await member.restart();
  assert.equal(statSync(lastSegment(member.layout)).size, 2 * MIB);
  await member.assertNothingLost();
});

test("a startup fills a sparse last segment, unless that would use up the reserve", {
  skip: withoutVolumes,
}, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure=false"] });
  await member.put(100);
  assert.equal(await member.process.stop(), 0);
  const segment = lastSegment(member.layout);
  const allocatedBytes = (): number => statSync(segment).blocks * 512;
  truncateSync(segment, MIB);
  truncateSync(segment, 16 * MIB);
  volume.fill(19 * MIB);
  await member.restart();
  assert.ok(allocatedBytes() < 2 * MIB);
  assert.equal(await member.process.stop(), 0);
  volume.free();
  await member.restart();
  assert.ok(allocatedBytes() >= 16 * MIB);
  await member.assertNothingLost();
});

test("a startup shrinks the last segment on a nearly full --wal-dir volume", { skip: withoutVolumes }, async () => {
  await using volume = await PrivateVolume.create(128);
  const walDir = path.join(volume.directory, "wal");
  await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure"] });
  await member.process.kill();
  member.process.addFlags("--data-dir", temporaryDirectory(), "--wal-dir", walDir);
  await member.restart();
  await member.put(100);
  assert.equal(await member.process.stop(), 0);
  volume.fill(8 * MIB);
  await member.restart();
  assert.ok(volume.freeBytes > 16 * MIB, `${volume.freeBytes} bytes are free`);
  await member.assertNothingLost();
});

/**
 * Returns a member whose mark covers its log, and whose shutdown will append a commit index. Its ticks are rare, so that
 * none raises the mark during the shutdown.
 */
async function idleMember(): Promise<CheckedMember> {
  const member = await CheckedMember.start({ flags: ["--heartbeat-interval=3000", "--election-timeout=15000"] });
  await member.write(MIB);
  await eventually("the mark covers the log", () => !needsRewrite(member.layout));
  return member;
}

/** The log's files are opened with O_DSYNC, so a write is also a sync. */
async function stopWithFailedWrites({ process }: CheckedMember, file: string, code: "EIO" | "ENOSPC") {
  const traceFile = path.join(temporaryDirectory(), "calls");
  await using _failure = await failDisk(process, { calls: "pwrite64", files: [realpathSync(file)], traceFile, code });
  const status = await process.stop();
  return { status, attempts: readFileSync(traceFile, "utf8").match(/<\/.*?>/g)?.length };
}

function needsRewrite(layout: DataLayout): boolean {
  const identity = readIdentity(layout.identity) ?? assert.fail("the member has no identity");
  const { repairs } = Wal.open(new NodeDisk(layout.wal), { identity, nonce: 0 });
  return [...repairs.operations].some(({ type }) => type === "create");
}

function lastSegment({ wal }: DataLayout): string {
  return path.join(wal, globSync("*.wal", { cwd: wal }).sort().at(-1) ?? assert.fail("the log has no segment"));
}

function markFile({ wal }: DataLayout): string {
  return path.join(wal, "synced");
}
