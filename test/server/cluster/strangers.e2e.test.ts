// Processes that are not the continuation of a member's cluster must not stop it. A sole voter is restarted in each
// test, because it examines the claims of other clusters before it serves.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, test } from "node:test";
import {
  addMember,
  assertUndisturbed,
  hasConflictMetric,
  membersOfThree,
  removeMember,
  restore,
  saveBackup,
  snapshotVolume,
  startAlone,
  stopAll,
} from "../../support/cluster/accidents.ts";
import { clientOf, seedsFlag, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";

const ONE = { product: "keelson" } as const;
const THREE = { product: "keelson", size: 3 } as const;

async function assertRestartsUndisturbed(member: MemberProcess): Promise<void> {
  await member.stop();
  member.start();
  await assertUndisturbed(member);
  assert.equal(await hasConflictMetric(member), false);
}

describe("unrelated processes", { concurrency: 2 }, () => {
  for (const size of [1, 3]) {
    test(`a staging cluster, restored from a backup, still lists a member of a cluster of ${size}`, async () => {
      await using production = await Cluster.start({ ...ONE, size });
      const original = production.member(0);
      const backup = await saveBackup(original);
      await using staging = await Cluster.create({ ...THREE, flags: ["--initial-cluster-token=staging"] });
      const copies = staging.members.slice(1);
      for (const copy of copies) {
        await restore(copy, backup, [original, ...copies]);
        copy.addFlags(seedsFlag([original, ...copies]));
      }
      await staging.startMembers(copies);
      await original.logs("refused a connection");
      await assertRestartsUndisturbed(original);
    });
  }

  test("the operator of another cluster mistypes an address in member add", async () => {
    await using cluster = await Cluster.start(ONE);
    await using other = await Cluster.start(ONE);
    await using client = clientOf(other.member(0));
    await client.cluster.add([cluster.member(0).peerUrl]);
    await assertRestartsUndisturbed(cluster.member(0));
  });

  test("a machine leaves its cluster without member remove, and is reused for a new database", async () => {
    await using cluster = await Cluster.start(THREE);
    const [a, b] = membersOfThree(cluster);
    await wipe(a);
    await write(b, "k");
    await startAlone(a);
    await assertRestartsUndisturbed(a);
  });

  test("the first member of a grown cluster leaves it, and is reused for a database with another token", async () => {
    await using cluster = await Cluster.create({ ...ONE, size: 2 });
    const a = cluster.member(0);
    await startAlone(a);
    await addMember([a], cluster.member(1));
    await wipe(a);
    a.addFlags("--initial-cluster-token=new");
    await startAlone(a);
    await assertUndisturbed(a);
  });

  test("a majority of removed members starts from old volumes", async () => {
    await using cluster = await Cluster.start({ ...THREE, flags: ["--first-election-wait=0"] });
    const [a, b, c] = membersOfThree(cluster);
    await stopAll([b, c]);
    const rollBacks = [b, c].map(snapshotVolume);
    await cluster.startMembers([b, c]);
    for (const member of [b, c]) {
      member.reportsExit = false;
      await removeMember(a, member);
    }
    await stopAll(cluster.members);
    for (const rollBack of rollBacks) rollBack();
    await cluster.startMembers([b, c]);
    await write(b, "k");
    await assertRestartsUndisturbed(a);
  });

  test("a copy that is forced on purpose keeps serving, and alerts until its source has removed it", async () => {
    await using cluster = await Cluster.start(THREE);
    const [a, b] = membersOfThree(cluster);
    await a.stop();
    a.addFlags("--force-new-cluster", "--force-new-cluster-despite-leader");
    await cluster.startMembers([a]);
    await a.logs("the cluster has split");
    assert.equal(await hasConflictMetric(a), true);
    await write(a, "copy");
    await removeMember(b, a);
    await eventually("the alert ends", async () => !(await hasConflictMetric(a)));
    assert.doesNotMatch(a.log, /not serving/);
  });

  test("a caller on an open peer port can neither stop a member nor make it request a URL", async (t) => {
    await using cluster = await Cluster.start(ONE);
    const member = cluster.member(0);
    let connections = 0;
    const [port] = await freePorts(1);
    const mock = createServer().on("connection", () => connections++);
    t.after(() => mock.close());
    await once(mock.listen(port, "127.0.0.1"), "listening");
    const claim = { clusterId: "5", memberId: "9", isSoleVoter: false, hasLeader: true, recipientId: "1" };
    const body = JSON.stringify({ name: "mock", peerUrls: [`http://127.0.0.1:${port}`], claim });
    const announce = async () => (await fetch(`${member.peerUrl}/announce`, { method: "POST", body })).status;
    assert.equal(await announce(), 200);
    await assertUndisturbed(member);
    await member.stop();
    member.start();
    await eventually("the member starts despite announcements", async () => {
      await announce();
      return (await fetch(`${member.clientUrl}/readyz`)).ok;
    });
    await assertUndisturbed(member);
    assert.equal(connections, 0);
  });
});
