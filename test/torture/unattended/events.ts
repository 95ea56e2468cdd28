// The incidents of the unattended operation test. Each event injects a fault, verifies that it took effect, and removes
// only its external cause, for example by deleting a clone or freeing disk space. The cluster must then recover
// automatically. Only a diverged log requires a manual command.
import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { changeStore } from "../../support/cluster/change-store.ts";
import { delayDisk, HANG_MS } from "../../support/cluster/delay-disk.ts";
import { runKeelson } from "../../support/run-program.ts";
import { mountDataLate, mountLogsLate } from "./late-mounts.ts";
import { base64, type Pod, rangeOf, segmentWith } from "./pod.ts";
import { restoreNewestLast, restoreTogether } from "./restores.ts";
import { EXPOSURE_MS, KEPT, type Site } from "./site.ts";
import { isNoSpace, VALUE } from "./writers.ts";

const SLOW_DISK_MS = 300;

export interface YearEvent {
  readonly name: string;
  play(site: Site): Promise<void>;
  /** Whether members may exit without being stopped by the test. */
  readonly causesExits?: true;
  /** Whether one member may be replaced, which gives it a new ID. */
  readonly causesReplacement?: true;
}

export const FULL_QUOTA = "a full quota";

export const EVENTS: readonly YearEvent[] = [
  { name: "copied settings", play: copySettings },
  { name: "a cloned member", play: cloneMember },
  { name: "a reused address", play: reuseAddress, causesReplacement: true },
  { name: "a lone restored member", play: restoreAlone, causesReplacement: true },
  { name: "a forced member", play: forceByMistake, causesExits: true },
  { name: "a hung disk", play: (site) => delayLeaderDisk(site, HANG_MS) },
  { name: "a slow disk", play: (site) => delayLeaderDisk(site, SLOW_DISK_MS) },
  { name: "full disks", play: fillDisks, causesExits: true },
  { name: "a flipped bit", play: (site) => spoil(site, flipBit), causesReplacement: true },
  { name: "an older volume", play: restoreOlderVolume, causesReplacement: true },
  {
    name: "a corrupt member",
    play: (site) => spoil(site, (pod) => changeStore(pod.layout.store)),
    causesReplacement: true,
  },
  { name: "a new address", play: (site) => move(site, [site.random.pick(site.pods)]), causesReplacement: true },
  { name: "new addresses for all", play: (site) => move(site, site.pods) },
  { name: "a replaced machine", play: async (site) => void (await replaceMachine(site)), causesReplacement: true },
  { name: "a wiped disk", play: (site) => spoil(site, (pod) => pod.wipe()), causesReplacement: true },
  { name: FULL_QUOTA, play: fillQuota },
  { name: "restored snapshots", play: restoreTogether },
  { name: "restored snapshots with a fork", play: restoreNewestLast, causesReplacement: true },
  { name: "late data volumes", play: mountDataLate },
  { name: "late log disks", play: mountLogsLate },
];

/** Starts a second pod with a member's settings and an empty volume, and then stops the real member for a while. */
async function copySettings(site: Site): Promise<void> {
  const original = site.random.pick(site.pods);
  await using copy = site.createPod({ name: original.name, slot: site.newSlot(), seeds: () => site.pods });
  copy.extraFlags = [`--initial-advertise-peer-urls=${original.peerUrl}`];
  await site.startUntilAlive(copy);
  await site.stop(original);
  await delay(EXPOSURE_MS);
  original.start();
  await site.recovery();
  if (await copy.isReady()) site.violations.add(`a second pod with the settings of ${original.name} became ready`);
}

/**
 * Runs a clone of a follower at another address while both followers are down. Then kills the clone and the leader, and
 * restarts the followers.
 */
async function cloneMember(site: Site): Promise<void> {
  const [leader, original, other] = await site.roles();
  await Promise.all([site.stop(original), site.stop(other)]);
  await using clone = site.createPod({ name: original.name, slot: site.newSlot() });
  await original.copyTo(clone.dataDir);
  await site.startUntilAlive(clone);
  await delay(EXPOSURE_MS);
  await Promise.all([clone.stop("SIGKILL"), site.stop(leader, "SIGKILL")]);
  for (const pod of [original, other]) pod.start();
  await site.progress();
  leader.start();
}

/** Starts a new cluster with the same peer secret at the address of a member that was replaced. */
async function reuseAddress(site: Site): Promise<void> {
  const { slot } = await replaceMachine(site);
  await site.recovery();
  await using staging = site.createPod({ name: "staging", slot });
  staging.extraFlags = ["--initial-cluster-token=staging"];
  staging.start();
  const keys = await site.until("the new cluster starts", () => staging.count(KEPT));
  if (keys > 0) site.violations.add(`a new cluster at a reused address serves ${keys} keys of production`);
}

/**
 * Restores one pod as a single-member cluster, and later wipes it. The Service reports a violation if it becomes ready.
 */
async function restoreAlone(site: Site): Promise<void> {
  const pod = site.random.pick(site.pods);
  const backup = path.join(site.directory, "backup.db");
  await keelson("snapshot", "save", backup, `--endpoints=${pod.clientUrl}`, "--dial-timeout=60s");
  await site.stop(pod);
  pod.wipe();
  const alone = [`--initial-cluster=${pod.name}=${pod.peerUrl}`, `--initial-advertise-peer-urls=${pod.peerUrl}`];
  await keelson("snapshot", "restore", backup, `--name=${pod.name}`, `--data-dir=${pod.dataDir}`, ...alone);
  rmSync(backup);
  await site.startUntilAlive(pod);
  await delay(EXPOSURE_MS);
  await site.progress();
  await site.stop(pod);
  pod.wipe();
  pod.start();
}

async function forceByMistake(site: Site): Promise<void> {
  const [, pod] = await site.roles();
  await site.stop(pod);
  await site.progress();
  const exits = pod.exits.length;
  pod.extraFlags = ["--force-new-cluster"];
  pod.start();
  await site.until(`${pod.name} rejects the flag`, () => pod.exits.slice(exits).includes(2));
  pod.extraFlags = [];
}

async function delayLeaderDisk(site: Site, ms: number): Promise<void> {
  const [leader, follower] = await site.roles();
  const id = await leader.memberId();
  await using _delayed = await delayDisk(leader, ms);
  using _hurrying = site.writers.hurry();
  await site.until(
    "another member leads",
    async () => ((await follower.call("maintenance/status")).leader ?? id) !== id,
  );
  await site.progress();
}

/** Fills the disk of one member, or of a majority, until those members become read-only. */
async function fillDisks(site: Site): Promise<void> {
  const pods = site.random.shuffle(site.pods).slice(site.random.pick([1, 2]));
  const logged = new Map(pods.map((pod) => [pod, pod.log.length]));
  using _hurrying = site.writers.hurry();
  // After the first of two members fails, every write needs the second member, so that member fails too.
  await site.until("the members only serve reads", () => {
    const writable = pods.filter((pod) => !pod.log.includes("only serves reads", logged.get(pod)));
    for (const pod of writable) pod.volume.fill();
    return writable.length === 0;
  });
  for (const pod of pods) pod.volume.free();
}

async function restoreOlderVolume(site: Site): Promise<void> {
  const [, pod] = await site.roles();
  await pod.takeSnapshot();
  await site.progress(50);
  await site.until(`${pod.name} has the newer writes`, () => pod.count(KEPT));
  await site.stop(pod);
  pod.restoreSnapshot();
  pod.start();
}

/** Changes the volume of a stopped member, which must then be replaced. */
async function spoil(site: Site, change: (pod: Pod) => void | Promise<void>): Promise<void> {
  const pod = site.random.pick(site.pods);
  const id = await pod.memberId();
  await site.stop(pod);
  await change(pod);
  pod.start();
  await site.until(`${pod.name} has a new id`, async () => (await pod.memberId()) !== id);
}

/** Flips one bit in the first large value of the newest WAL segment that contains such a value. */
function flipBit({ layout }: Pod): void {
  const file = segmentWith(layout.wal, VALUE) ?? assert.fail("the log has no value");
  const bytes = readFileSync(file);
  const at = bytes.indexOf(VALUE);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(file, bytes);
}

async function move(site: Site, pods: readonly Pod[]): Promise<void> {
  await Promise.all(pods.map((pod) => site.stop(pod)));
  for (const pod of pods) pod.slot = site.newSlot();
  for (const pod of pods) pod.start();
}

/** A machine dies, and one with another name and address takes its place. Returns the dead one. */
async function replaceMachine(site: Site): Promise<Pod> {
  const dead = site.random.pick(site.pods);
  const successor = site.createMember();
  site.pods = [...site.others(dead), successor];
  await dead[Symbol.asyncDispose]();
  successor.start();
  return dead;
}

/** Fills the quota with live keys, and then deletes them without requesting a compaction. */
async function fillQuota(site: Site): Promise<void> {
  const pod = site.random.pick(site.pods);
  const value = base64("b".repeat(site.quotaBytes / 64));
  await site.until("the quota is full", async () => {
    try {
      for (let at = 0; at < 128; at++) await pod.call("kv/put", { key: base64(`ballast/${at}`), value });
    } catch (error) {
      if (isNoSpace(error)) return true;
    }
    return false;
  });
  await site.until("the keys are deleted", () => pod.call("kv/deleterange", rangeOf("ballast/")));
}

async function keelson(...words: readonly string[]): Promise<void> {
  const { status, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
}
