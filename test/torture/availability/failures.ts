// The single-member failures of docs/guarantees.md. Each function causes one, and then recovers as the manual
// describes.
import assert from "node:assert/strict";
import { globSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { dataLayout } from "../../../src/server/identity/index.ts";
import { createLike, move, seedsFlag } from "../../support/cluster/auto-cluster.ts";
import { changeStore } from "../../support/cluster/change-store.ts";
import { delayDisk, failDisk, HANG_MS } from "../../support/cluster/delay-disk.ts";
import { eventually } from "../../support/eventually.ts";
import { FAILOVER_MS, type Scene } from "./scene.ts";

const SLOW_DISK_MS = 300;
/** Both products keep this many log entries for followers, in addition to --snapshot-count. */
const RETAINED_ENTRIES = 5000;
const BURST_WRITES = 100;
const LARGE_VALUE = Buffer.alloc(500_000, "x");

export async function crash(scene: Scene): Promise<void> {
  await scene.crash();
  await scene.exerciseClients();
  await scene.start();
}

/** The member stays down until the leader has compacted the log entries that it needs. */
export async function longOutage(scene: Scene): Promise<void> {
  await scene.crash();
  await using client = scene.connect(scene.other);
  const entries = 2 * (Number(scene.member.flag("snapshot-count")) + RETAINED_ENTRIES);
  for (let written = 0; written < entries; written += BURST_WRITES)
    await Promise.all(Array.from({ length: BURST_WRITES }, () => client.put("burst", "v")));
  await scene.exerciseClients();
  const logged = scene.member.log.length;
  await scene.start();
  const installed = scene.member.log
    .slice(logged)
    .match(/installed a snapshot|restored mvcc store|finished restoring mvcc/g);
  assert.equal(installed?.length, 1, `the member installed ${installed?.length ?? 0} snapshots instead of one`);
}

export async function gracefulStop(scene: Scene): Promise<void> {
  await scene.member.stop();
  await scene.exerciseClients();
  await scene.start();
}

export async function pause(scene: Scene): Promise<void> {
  await scene.failOver(FAILOVER_MS.crash, () => scene.member.signal("SIGSTOP"));
  await scene.exerciseClients();
  scene.member.signal("SIGCONT");
}

/** The member loses its peers, but clients can still reach it. */
export async function partition(scene: Scene): Promise<void> {
  const links = scene.cluster.links ?? assert.fail("the cluster has no proxies");
  const others = [...scene.cluster.members.keys()].filter((index) => index !== scene.index);
  await scene.failOver(FAILOVER_MS.crash, () => links.partition([others]));
  await scene.exerciseClients();
  links.heal();
}

export async function failedDisk(scene: Scene): Promise<void> {
  await scene.failOver(FAILOVER_MS.crash, async () => {
    const calls = "pwrite64,pwritev,fdatasync,fsync";
    await using _failing = await failDisk(scene.member, { calls, files: [], traceFile: "/dev/null" });
    await eventually("the member exits", () => !scene.member.isRunning);
  });
  await scene.exerciseClients();
  await scene.start();
}

/** Another program takes all free space, and a supervisor restarts the member when it exits. */
export async function fullDisk(scene: Scene): Promise<void> {
  const { member, volume } = scene;
  const logged = member.log.length;
  await using client = scene.connect(scene.other);
  let restarts = 0;
  let exitedAt = member.ended().then(() => performance.now());
  const writeUntilDown = async (): Promise<boolean> => {
    volume.fill();
    if (member.log.includes("only serves reads", logged)) return true;
    if (member.isRunning) {
      await client.put("large", LARGE_VALUE);
      return false;
    }
    scene.allowFailoverAt(await exitedAt);
    if (member.product === "etcd" && restarts > 0) return true; // etcd has no read-only mode
    restarts++;
    member.start();
    exitedAt = member.ended().then(() => performance.now());
    return false;
  };
  await eventually("the member runs out of space", writeUntilDown);
  await delay(FAILOVER_MS.crash);
  await scene.exerciseClients();
  volume.free();
  if (!member.isRunning) member.start();
}

export async function hungDisk(scene: Scene): Promise<void> {
  await using _hang = await scene.failOver(FAILOVER_MS.badDisk, () => delayDisk(scene.member, HANG_MS));
  await scene.exerciseClients();
}

export async function slowDisk(scene: Scene): Promise<void> {
  await using _delay = await scene.failOver(FAILOVER_MS.badDisk, () => delayDisk(scene.member, SLOW_DISK_MS));
  await scene.exerciseClients();
}

/** One member's quota is smaller than the store. */
export async function fullQuota(scene: Scene): Promise<void> {
  const { member, other } = scene;
  const { flags } = member;
  await scene.allowing(/database space exceeded/, async () => {
    await member.stop();
    member.addFlags("--quota-backend-bytes=1000000");
    member.start();
    await awaitAlarm(scene, "NOSPACE");
    await scene.load.awaitCalls();
    await member.stop();
    member.flags = flags;
    await scene.etcdctl(other, "alarm", "disarm");
    await scene.start();
  });
}

export async function lostDisk(scene: Scene): Promise<void> {
  await scene.crash();
  rmSync(scene.member.dataDir, { recursive: true });
  await scene.startAndReplace();
}

/** Overwrites the beginning of every log segment. */
export async function damagedLog(scene: Scene): Promise<void> {
  await scene.crash();
  const segments = globSync(path.join(scene.member.dataDir, "**/*.wal"));
  assert.notEqual(segments.length, 0);
  for (const file of segments) writeFileSync(file, Buffer.alloc(8192, 1), { flag: "r+" });
  await scene.startAndReplace();
}

/** The member's machine is reverted to an earlier snapshot. */
export async function revertedDisk(scene: Scene): Promise<void> {
  const { member } = scene;
  const snapshot = `${member.dataDir}.snapshot`;
  await member.stop();
  await cp(member.dataDir, snapshot, { recursive: true });
  await scene.start();
  await scene.crash();
  rmSync(member.dataDir, { recursive: true });
  renameSync(snapshot, member.dataDir);
  await scene.startAndReplace();
}

export async function differentData(scene: Scene): Promise<void> {
  const { member, other } = scene;
  const id = await scene.memberId();
  await member.stop();
  await changeStore(dataLayout({ dataDir: member.dataDir, walDir: undefined }).store);
  await scene.allowing(/corrupt cluster/, async () => {
    member.start();
    if (scene.isAuto) {
      await eventually("the member is replaced", async () => (await scene.memberId()) !== id);
      await member.ready();
      return;
    }
    await awaitAlarm(scene, "CORRUPT");
    await scene.load.awaitCalls();
    await member.stop();
    const disarm = async (): Promise<void> => {
      await eventually("the member is replaced", async () => (await scene.memberId()) !== id);
      await scene.etcdctl(other, "alarm", "disarm");
    };
    await Promise.all([scene.replace(), disarm()]);
  });
}

export async function changedAddress(scene: Scene): Promise<void> {
  const { cluster, member } = scene;
  const id = await scene.memberId();
  await member.stop();
  await move(member);
  for (const each of cluster.members) each.addFlags(seedsFlag(cluster.members));
  if (!scene.isAuto) await scene.etcdctl(scene.other, "member", "update", id, `--peer-urls=${member.peerUrl}`);
  await scene.start();
}

/** A machine with another name and peer URL takes the place of a dead one. */
export async function replacedMachine(scene: Scene): Promise<void> {
  const { cluster, member } = scene;
  await scene.crash();
  rmSync(member.dataDir, { recursive: true });
  await move(member);
  member.addFlags(`--name=${member.name}-successor`);
  await scene.start();
  await using client = scene.connect(scene.other);
  await eventually("the dead member is removed", async () => (await client.cluster.members()).length === 3);
  for (const each of cluster.members) each.addFlags(seedsFlag(cluster.members));
}

export async function copiedSettings(scene: Scene): Promise<void> {
  const copy = await createLike(scene.cluster, scene.member, "copy");
  copy.addFlags(`--initial-advertise-peer-urls=${scene.member.peerUrl}`);
  copy.start();
  await copy.alive();
  await scene.exerciseClients();
  await copy.kill();
}

export async function forcedByMistake(scene: Scene): Promise<void> {
  const { member } = scene;
  const { flags } = member;
  await member.stop();
  member.addFlags("--force-new-cluster");
  member.start();
  await eventually("the member rejects the flag", () => !member.isRunning);
  member.flags = flags;
  await scene.start();
}

async function awaitAlarm(scene: Scene, type: string): Promise<void> {
  await eventually(`${type} is raised`, async () => (await scene.etcdctl(scene.other, "alarm", "list")).includes(type));
}
