// Incidents in which all volumes are restored from snapshots that were taken at different times.
import assert from "node:assert/strict";
import path from "node:path";
import { base64, type Pod, segmentWith } from "./pod.ts";
import { EXPOSURE_MS, KEPT, type Site } from "./site.ts";

/** The minimum number of acknowledged writes between two snapshots. */
const WRITES_BETWEEN = 50;
const PRINTED_REMOVAL = /"keelson (member remove (\w+))/;

/** All members start together. Only writes after the newest snapshot may be lost. */
export async function restoreTogether(site: Site): Promise<void> {
  const [oldest, older, newest] = site.shuffledPods();
  for (const pod of [oldest, older]) await takeSnapshot(site, pod);
  const inNewest = site.writers.counts();
  await takeSnapshot(site, newest);
  await restoreAll(site);
  site.writers.allowLossAfter(inNewest);
  for (const pod of site.pods) pod.start();
}

/**
 * The member with the newest snapshot starts only after the others have accepted writes, so its log has diverged. The
 * operator keeps the majority's data and removes that member. The cluster loses the writes that exist only in the
 * newest snapshot, but they must remain in the member's quarantined directory.
 */
export async function restoreNewestLast(site: Site): Promise<void> {
  const { newest, inOlder, onlyInNewest } = await site.until("no election separates the snapshots", () =>
    takeSnapshotsInOneTerm(site),
  );
  await restoreAll(site);
  site.writers.allowLossAfter(inOlder);
  const others = site.others(newest);
  for (const pod of others) pod.start();
  await site.progress();

  const logged = newest.log.length;
  newest.start();
  const [, command = "", id] = await site.until(`${newest.name} reports its diverged log`, async () => {
    await checkDivergedMember(site, newest);
    return PRINTED_REMOVAL.exec(newest.log.slice(logged)) ?? false;
  });
  const noticedMs = performance.now();
  await site.until("the operator's reaction time has passed", async () => {
    await checkDivergedMember(site, newest);
    return performance.now() > noticedMs + EXPOSURE_MS;
  });
  await site.progress();

  await site.runAsOperator(command, others);
  await site.until(`${newest.name} has joined again`, () => newest.isReady());
  const copy = `${newest.layout.member}.forked-${id}`;
  assert.ok(segmentWith(path.join(copy, "wal"), onlyInNewest), `${copy} lacks the newest snapshot's last write`);
}

/**
 * Takes a snapshot of each volume, and returns false if the term changed in between. With different terms, the newest
 * member could win an election or fail to detect the divergence; see docs/reference/disk-rollback.md.
 */
async function takeSnapshotsInOneTerm(site: Site) {
  const [newest, oldest, older] = await site.roles();
  const term = await oldest.term();
  await takeSnapshot(site, oldest);
  const inOlder = site.writers.counts();
  await takeSnapshot(site, older);
  const onlyInNewest = `written after ${site.writers.acknowledged} writes`;
  await newest.call("kv/put", { key: base64("before a restore"), value: base64(onlyInNewest) });
  await takeSnapshot(site, newest);
  return (await newest.term()) === term && { newest, inOlder, onlyInNewest };
}

/** The snapshot has every write that was acknowledged before this call. */
async function takeSnapshot(site: Site, pod: Pod): Promise<void> {
  await site.progress(WRITES_BETWEEN);
  await site.until(`${pod.name} has the writes`, () => pod.count(KEPT));
  await pod.takeSnapshot();
}

async function restoreAll(site: Site): Promise<void> {
  await site.stopAll("SIGKILL");
  for (const pod of site.pods) pod.restoreSnapshot();
}

async function checkDivergedMember({ violations }: Site, pod: Pod): Promise<void> {
  const [isReady, count] = await Promise.all([pod.isReady(), pod.count(KEPT).catch(() => undefined)]);
  if (isReady) violations.add(`${pod.name} is ready, although its log has diverged`);
  if (count !== undefined) violations.add(`${pod.name} serves a linearizable read, although its log has diverged`);
}
