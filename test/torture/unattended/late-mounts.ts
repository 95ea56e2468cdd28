// Incidents in which the members restart after a power failure before their disks are mounted.
import { cpSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { EXPOSURE_MS, type Site } from "./site.ts";
import { Volume } from "./volume.ts";

/**
 * Starts every member without its data volume. The order avoids two cases that members cannot detect: all initial
 * members being empty at the same time, and a leader admitting an empty member.
 */
export async function mountDataLate(site: Site): Promise<void> {
  const [first, second, last] = site.shuffledPods();
  await site.stopAll("SIGKILL");
  for (const { volume } of site.pods) volume.unmount();
  await Promise.all([first, second].map((pod) => site.startUntilAlive(pod)));
  await delay(EXPOSURE_MS);
  const logged = first.log.length;
  first.volume.mount();
  await site.until(`${first.name} notices its volume`, () => first.log.includes("has changed while", logged));
  await site.startUntilAlive(last);
  await delay(EXPOSURE_MS);
  for (const { volume } of [second, last]) volume.mount();
}

/**
 * Starts every member without its --wal-dir disk. The Helm chart has no separate WAL disks, so the event first moves
 * the WALs to new disks, and moves them back afterwards.
 */
export async function mountLogsLate(site: Site): Promise<void> {
  using stack = new DisposableStack();
  await site.stopAll("SIGKILL");
  const disks = site.pods.map((pod) => {
    const disk = stack.use(new Volume(`${pod.dataDir}-wal`));
    cpSync(pod.layout.wal, disk.directory, { recursive: true });
    rmSync(pod.layout.wal, { recursive: true });
    disk.unmount();
    pod.extraFlags = [`--wal-dir=${disk.directory}`];
    return { pod, disk, logged: pod.log.length };
  });
  for (const pod of site.pods) pod.start();
  await site.until("the members report their missing WALs", () =>
    disks.every(({ pod, logged }) => pod.log.includes("if its disk is not mounted yet", logged)),
  );
  await delay(EXPOSURE_MS);
  for (const { disk } of disks) disk.mount();
  await site.recovery();

  await site.stopAll();
  for (const { pod, disk } of disks) {
    cpSync(disk.directory, pod.layout.wal, { recursive: true });
    pod.extraFlags = [];
  }
  for (const pod of site.pods) pod.start();
}
