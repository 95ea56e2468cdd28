// A follower catches up from the leader's WAL, with bounded memory on both sides. An unfinished upgrade can be
// rolled back meanwhile.
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { test } from "node:test";
import { anonymousBytes } from "../../../bench/peer/usage.ts";
import { MemoryCgroup, skipWithoutCgroups } from "../../deploy/cgroup.ts";
import { checkOut, LAST_RELEASE, skipWithout } from "../../releases/releases.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB } from "../../support/private-volume.ts";
import { duringTransfer, TIMEOUT_MS } from "./slow-join.ts";

/** The memory limit in the Helm chart's values.yaml. */
const CHART_MEMORY_MIB = 1024;
/** A log without retention occupies at most this many segments. */
const USUAL_SEGMENTS = 3;

function segmentsIn(directory: string): number {
  return globSync("**/*.wal", { cwd: directory }).length;
}

test("a member on a slow link catches up with one snapshot, and the leader then deletes its old segments", async (t) => {
  const { leader, follower, link, write, catchUp, snapshots } = await duringTransfer(t);
  await write(80);
  assert.ok(segmentsIn(leader.dataDir) > USUAL_SEGMENTS);
  link.bytesPerSecond = 20 * MIB;
  await catchUp();
  assert.equal(snapshots(), 1, leader.log + follower.log);
  assert.doesNotMatch(leader.log, /another snapshot/);
  await eventually("the segments are deleted", () => segmentsIn(leader.dataDir) <= USUAL_SEGMENTS);
});

test("a follower replays a backlog that exceeds the chart's memory limit", {
  skip: skipWithoutCgroups(),
  timeout: TIMEOUT_MS,
}, async (t) => {
  const { leader, follower, link, write, catchUp, snapshots } = await duringTransfer(t, {
    prepare(members, resources) {
      const { directory } = resources.use(new MemoryCgroup(CHART_MEMORY_MIB * MIB));
      members.follower.prefix = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', directory];
    },
  });
  const peaks = new Map([leader, follower].map((member) => [member, 0]));
  const sampler = setInterval(() => {
    for (const [member, peak] of peaks)
      if (member.pid !== undefined) peaks.set(member, Math.max(peak, anonymousBytes(member.pid) / MIB));
  }, 50);
  t.after(() => clearInterval(sampler));
  await write(1.25 * CHART_MEMORY_MIB);
  link.bytesPerSecond = Number.POSITIVE_INFINITY;
  await catchUp();
  clearInterval(sampler);
  assert.equal(snapshots(), 1, leader.log + follower.log);
  for (const [member, peak] of peaks) {
    t.diagnostic(`${member === leader ? "leader" : "follower"}: ${Math.round(peak)} MiB`);
    assert.ok(peak < CHART_MEMORY_MIB / 2, `${member.name} used ${peak} MiB`);
  }
});

for (const phase of ["transfer", "replay"]) {
  const skip = skipWithout(LAST_RELEASE);
  test(`both members return to the last release after kill -9 during the ${phase}`, { skip }, async (t) => {
    const old = checkOut(LAST_RELEASE);
    const { leader, follower, link, write, catchUp, snapshots } = await duringTransfer(t, { createdBy: old });
    await write(80);
    if (phase === "replay") {
      link.bytesPerSecond = 4 * MIB;
      await eventually("the snapshot is installed", () => snapshots() === 1, { timeoutMs: TIMEOUT_MS });
    }
    assert.ok(segmentsIn(leader.dataDir) > USUAL_SEGMENTS, "the leader retains a backlog");
    await Promise.all([leader.kill(), follower.kill()]);

    link.bytesPerSecond = Number.POSITIVE_INFINITY;
    for (const member of [leader, follower]) {
      member.checkout = old;
      member.start();
    }
    await leader.ready();
    await catchUp();
    await write(20);
    await eventually("the old release deletes the segments", () => segmentsIn(leader.dataDir) <= USUAL_SEGMENTS);
  });
}
