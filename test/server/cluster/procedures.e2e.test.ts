// Correct procedures without `auto`, which the protections against a second cluster must not obstruct.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  addMember,
  assertUndisturbed,
  membersOfThree,
  removeMember,
  restore,
  saveBackup,
  startAlone,
  stopAll,
} from "../../support/cluster/accidents.ts";
import { read, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";

const THREE = { product: "keelson", size: 3 } as const;
/** Longer than any test waits. */
const LONG_WAIT = "--first-election-wait=300000";

async function assertServesData(member: MemberProcess): Promise<void> {
  await assertUndisturbed(member);
  assert.equal(await read(member, "k"), "1");
}

describe("correct procedures", { concurrency: 2 }, () => {
  test("a majority bootstraps at once, and a rolling restart does not wait for all voters", async () => {
    await using cluster = await Cluster.create({ ...THREE, flags: [LONG_WAIT] });
    const [a, b, c] = membersOfThree(cluster);
    await cluster.startMembers([a, b]);
    await write(a, "k");
    await cluster.startMembers([c]);
    for (const member of cluster.members) {
      await member.stop();
      member.start();
      await assertServesData(member);
    }
  });

  test("a majority elects a leader after a full restart, once --first-election-wait has passed", async () => {
    await using cluster = await Cluster.start({ ...THREE, flags: ["--first-election-wait=4000"] });
    const [a, b] = membersOfThree(cluster);
    await write(a, "k");
    await stopAll(cluster.members, "kill");
    await cluster.startMembers([a, b]);
    await assertServesData(a);
  });

  test("a cluster shrinks to one member, while a removed member still runs with its old member list", async () => {
    await using cluster = await Cluster.start(THREE);
    const [a, b, c] = membersOfThree(cluster);
    await write(a, "k");
    for (const member of [b, c]) member.reportsExit = false;
    c.signal("SIGSTOP");
    await write(a, "without c");
    await removeMember(a, c);
    await removeMember(a, b);
    await a.stop();
    c.signal("SIGCONT");
    a.start();
    await assertServesData(a);
  });

  test("the member that a cluster grew from is killed during the growth, and is later replaced", async () => {
    await using cluster = await Cluster.create(THREE);
    const [a, b, c] = membersOfThree(cluster);
    await startAlone(a);
    await write(a, "k");
    await addMember([a], b);
    await a.kill();
    await cluster.startMembers([a]);
    await addMember([a, b], c);
    await wipe(a);
    await write(b, "without a");
    await removeMember(b, a);
    await addMember([b, c], a);
    await assertServesData(a);
  });

  for (const recovery of ["forced", "restored"]) {
    test(`a member is ${recovery} after the loss of the quorum, while one old member runs`, async () => {
      await using cluster = await Cluster.start(THREE);
      const [a, b] = membersOfThree(cluster);
      await write(a, "k");
      const backup = await saveBackup(a);
      await stopAll(cluster.members, "kill");
      b.start();
      await b.alive();
      if (recovery === "forced") a.addFlags("--force-new-cluster");
      else await restore(a, backup, [a]);
      a.start();
      await assertServesData(a);
      await wipe(b);
      await addMember([a], b);
      await assertServesData(b);
    });
  }

  test("a restored majority starts at once, and the third member joins it with an empty directory", async () => {
    await using cluster = await Cluster.start({ ...THREE, flags: [LONG_WAIT] });
    const [a, b, c] = membersOfThree(cluster);
    await write(a, "k");
    const backup = await saveBackup(a);
    await stopAll(cluster.members);
    await wipe(a);
    for (const member of [b, c]) await restore(member, backup, cluster.members);
    await cluster.startMembers([b, c]);
    a.start();
    await assertServesData(a);
  });
});
