// One member becomes a cluster of its own, while the others still list it. It must not serve.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  addMember,
  hasConflictMetric,
  membersOfThree,
  putOnce,
  removeMember,
  restore,
  saveBackup,
  snapshotVolume,
  startAlone,
  stopAll,
} from "../../support/cluster/accidents.ts";
import { clientOf, createAuto, fetchText, idsIn, read, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";

const THREE = { product: "keelson", size: 3 } as const;
const CLAIMED = /another cluster claims this member/;

/** Grows the cluster from its running first member, stops that member, and overwrites the key "k" without it. */
async function growAndLeave(cluster: Cluster): Promise<void> {
  const [a, b, c] = membersOfThree(cluster);
  await addMember([a], b);
  await addMember([a, b], c);
  await a.stop();
  await write(b, "k", "new");
}

async function assertNeverServes(member: MemberProcess): Promise<void> {
  member.start();
  assert.match(await putOnce(member), CLAIMED);
  await member.logs(/not serving: another cluster claims this member/);
}

describe("a second cluster", { concurrency: 2 }, () => {
  test("the first member of a grown cluster loses its disk: clients fail over, and the logged steps repair it", async () => {
    await using cluster = await Cluster.create(THREE);
    const [a, b, c] = membersOfThree(cluster);
    await startAlone(a);
    await growAndLeave(cluster);
    await wipe(a);
    await assertNeverServes(a);
    assert.match(await fetchText(a, "/readyz"), CLAIMED);
    assert.equal(await hasConflictMetric(a), true);
    await using client = clientOf(a, { endpoints: [a.clientUrl, b.clientUrl] });
    await client.put("after", "1");
    assert.equal((await client.getKey("k", { serializable: true }))?.text, "new");
    assert.equal(await read(c, "after"), "1");

    const [, id] = /keelson member remove (\w+)/.exec(a.log) ?? assert.fail(a.log);
    await wipe(a);
    await eventually("the removal", () => client.cluster.remove(BigInt(`0x${id}`)));
    await addMember([b, c], a);
    assert.equal(await read(a, "k"), "new");
  });

  test("a lost disk is detected over peer TLS, and by a single peer that has no leader", async () => {
    await using cluster = await Cluster.create({ ...THREE, size: 2, secure: true });
    const [a, b] = [cluster.member(0), cluster.member(1)];
    await startAlone(a);
    await addMember([a], b);
    await wipe(a);
    await assertNeverServes(a);
  });

  test("a lost disk is detected in a cluster that was restored before it grew", async () => {
    await using source = await Cluster.start({ product: "keelson" });
    await using cluster = await Cluster.create(THREE);
    const a = cluster.member(0);
    await restore(a, await saveBackup(source.member(0)), [a]);
    await startAlone(a);
    await growAndLeave(cluster);
    await wipe(a);
    await assertNeverServes(a);
  });

  for (const origin of ["the default peer URL", "another peer URL"]) {
    test(`a lost disk is detected if the member moved from ${origin} before the cluster grew`, async () => {
      await using cluster = await Cluster.create({ ...THREE, size: 2 });
      const [a, b] = [cluster.member(0), cluster.member(1)];
      const { peerUrl } = a;
      const [port] = await freePorts(1);
      const firstUrl = origin === "another peer URL" ? `http://127.0.0.1:${port}` : "http://localhost:2380";
      a.addFlags(`--initial-advertise-peer-urls=${firstUrl}`, `--initial-cluster=${a.name}=${firstUrl}`);
      await cluster.startMembers([a]);
      await using client = clientOf(a);
      await client.cluster.update((await idsIn(client))[a.name] ?? assert.fail(), [peerUrl]);
      await a.stop();
      a.addFlags(`--initial-advertise-peer-urls=${peerUrl}`);
      await startAlone(a);
      await addMember([a], b);
      await wipe(a);
      await assertNeverServes(a);
    });
  }

  test("a lost disk is detected if the member is removed and added again, but keeps its old flags", async () => {
    await using cluster = await Cluster.create(THREE);
    const [a, b] = membersOfThree(cluster);
    await startAlone(a);
    await growAndLeave(cluster);
    await wipe(a);
    await removeMember(b, a);
    await using client = clientOf(b);
    await eventually("the addition", () => client.cluster.add([a.peerUrl]));
    await assertNeverServes(a);
  });

  for (const mode of ["new", "auto"]) {
    test(`the first member's volume is rolled back to when it was alone, in mode ${mode}`, async () => {
      await using cluster = mode === "auto" ? await createAuto({}) : await Cluster.create(THREE);
      const a = cluster.member(0);
      await startAlone(a);
      await a.stop();
      const rollBack = snapshotVolume(a);
      await startAlone(a);
      await growAndLeave(cluster);
      rollBack();
      await assertNeverServes(a);
      if (mode !== "auto") return;
      await wipe(a);
      await cluster.startMembers([a]);
      assert.equal(await read(a, "k"), "new");
    });
  }

  test("in auto mode, a member that bootstrapped again while its peers were down stops when they return", async () => {
    await using cluster = await createAuto({});
    const [a, b, c] = membersOfThree(cluster);
    await startAlone(a);
    await growAndLeave(cluster);
    await stopAll([b, c]);
    await wipe(a);
    await startAlone(a);
    b.start();
    await eventually("the member rejects writes", async () => CLAIMED.test(await putOnce(a)));
  });

  test("a backup is restored on one member of a running cluster", async () => {
    await using cluster = await Cluster.start(THREE);
    const [a, b] = membersOfThree(cluster);
    const backup = await saveBackup(a);
    await a.stop();
    await write(b, "k", "new");
    await restore(a, backup, [a]);
    await assertNeverServes(a);
  });

  test("a forced member stops when the old majority returns, and resumes once that has removed it", async () => {
    await using cluster = await Cluster.start(THREE);
    const [a, b, c] = membersOfThree(cluster);
    await stopAll(cluster.members);
    a.addFlags("--force-new-cluster");
    await cluster.startMembers([a]);
    await write(a, "forced");
    for (const member of [b, c]) {
      member.addFlags("--first-election-wait=500000");
      member.start();
    }
    await eventually("the member rejects writes before any election", async () => CLAIMED.test(await putOnce(a)));
    await stopAll([b, c]);
    for (const member of [b, c]) member.addFlags("--first-election-wait=0");
    await cluster.startMembers([b, c]);
    await removeMember(b, a);
    await a.ready();
    assert.equal(await read(a, "forced"), "1");
    assert.equal(await hasConflictMetric(a), false);
  });

  test("if a backup is restored on each member as a cluster of its own, only one keeps serving", async () => {
    await using cluster = await Cluster.start(THREE);
    const backup = await saveBackup(cluster.member(0));
    await stopAll(cluster.members);
    for (const member of cluster.members) await restore(member, backup, [member]);
    for (const member of cluster.members) member.start();
    await eventually("two members reject writes", async () => {
      const outcomes = await Promise.all(cluster.members.map(putOnce));
      const others = outcomes.filter((outcome) => !CLAIMED.test(outcome));
      assert.deepEqual(others, ["acknowledged"]);
    });
  });
});
