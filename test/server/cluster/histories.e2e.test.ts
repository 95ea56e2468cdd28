// A majority loses or rolls back its disks. The member with the only copy of the data must keep it.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  hasConflictMetric,
  membersOfThree,
  restore,
  saveBackup,
  snapshotVolume,
  stopAll,
} from "../../support/cluster/accidents.ts";
import { clientOf, createAuto, read, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";

const THREE = { product: "keelson", size: 3, flags: ["--snapshot-count=50"] } as const;
/** More than the entries that a leader keeps after a snapshot, so that a member that lacks them receives a snapshot. */
const MANY_WRITES = 6000;

async function writeMany(member: MemberProcess): Promise<void> {
  await using client = clientOf(member, { requestTimeoutMs: 60_000 });
  for (let written = 0; written < MANY_WRITES; written += 200)
    await Promise.all(Array.from({ length: 200 }, () => client.put("busy", "")));
}

/** Writes a key that every member then has, also after a kill: a commit index reaches the disk with the next entry. */
async function writePrecious({ members }: Cluster): Promise<void> {
  for (const key of ["precious", "next"]) {
    await write(members[0] ?? assert.fail(), key);
    for (const member of members) assert.equal(await read(member, key), "1");
  }
}

async function assertKeptApart(survivor: MemberProcess, other: MemberProcess): Promise<void> {
  for (const member of [survivor, other]) {
    await member.logs(/cannot connect to peer .+ but another history/);
    await member.logs(/both keep their data/);
  }
  await write(other, "later");
  await using client = clientOf(survivor);
  const values = ["precious", "later"].map(async (key) => (await client.getKey(key, { serializable: true }))?.text);
  assert.deepEqual(await Promise.all(values), ["1", undefined]);
  assert.doesNotMatch(survivor.log + other.log, /has diverged|CORRUPT/);
}

describe("two histories", { concurrency: 2 }, () => {
  for (const secure of [false, true]) {
    test(`two members restart with empty disks while the third is down${secure ? ", with TLS" : ""}`, async () => {
      await using cluster = await Cluster.start({ ...THREE, secure });
      const [a, b, c] = membersOfThree(cluster);
      await writePrecious(cluster);
      await stopAll(cluster.members, "kill");
      await Promise.all([b, c].map(wipe));
      await cluster.startMembers([b, c]);
      await writeMany(b);
      a.start();
      await assertKeptApart(a, b);
    });
  }

  test("a survivor that never restarted keeps its data, alerts, and resumes when the disks are back", async () => {
    await using cluster = await Cluster.start(THREE);
    const [a, b, c] = membersOfThree(cluster);
    await writePrecious(cluster);
    a.signal("SIGSTOP");
    await stopAll([b, c], "kill");
    const mounts = [b, c].map(snapshotVolume);
    await Promise.all([b, c].map(wipe));
    await cluster.startMembers([b, c]);
    await writeMany(b);
    a.signal("SIGCONT");
    await assertKeptApart(a, b);
    assert.deepEqual(await Promise.all([a, b].map(hasConflictMetric)), [true, true]);

    await stopAll([b, c]);
    for (const mount of mounts) mount();
    await cluster.startMembers([b, c]);
    await a.ready();
    assert.equal(await read(a, "precious"), "1");
  });

  test("in auto mode, a survivor is not repaired after the others were restored from the same backup again", async () => {
    await using source = await Cluster.start({ product: "keelson" });
    const backup = await saveBackup(source.member(0));
    await using cluster = await createAuto({ flags: [...THREE.flags, "--first-election-wait=0"] });
    const [a, b, c] = membersOfThree(cluster);
    for (const member of cluster.members) await restore(member, backup, cluster.members);
    await cluster.startMembers();
    await writePrecious(cluster);
    await stopAll(cluster.members);
    for (const member of [b, c]) await restore(member, backup, cluster.members);
    await cluster.startMembers([b, c]);
    await writeMany(b);
    a.start();
    await assertKeptApart(a, b);
  });

  test("after a full restart, members with older volumes wait for the member with the newest", async () => {
    await using cluster = await Cluster.start({ ...THREE, flags: ["--first-election-wait=300000"] });
    const [a, b, c] = membersOfThree(cluster);
    await stopAll(cluster.members);
    const rollBacks = [a, b].map(snapshotVolume);
    await cluster.startMembers();
    await writePrecious(cluster);
    await stopAll(cluster.members, "kill");
    for (const rollBack of rollBacks) rollBack();
    const logged = [a, b].map(({ log }) => log.length);
    for (const member of [a, b]) member.start();
    await eventually("they wait", () => [a, b].some(({ log }, at) => log.includes("delays the election", logged[at])));
    await cluster.startMembers([c]);
    assert.equal(await read(c, "precious"), "1");
  });
});
