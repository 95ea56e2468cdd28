// Peer secret files that begin with a comment, as configuration tools write them.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { checkOut, LAST_RELEASE, skipWithout } from "../../releases/releases.ts";
import { clientOf, read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";

const COMMENT = "# This file is managed by Ansible. Do not edit.";
const [OLD_SECRET, NEW_SECRET] = ["o".repeat(32), "n".repeat(32)];

function writeSecret(member: MemberProcess, secret: string): void {
  writeFileSync(member.flag("peer-secret-file"), `${COMMENT}\n${secret}\n`);
}

async function createCluster(size: number): Promise<Cluster> {
  const cluster = await Cluster.create({ product: "keelson", size });
  for (const member of cluster.members) {
    member.addFlags(`--peer-secret-file=${member.dataDir}.secret`);
    writeSecret(member, OLD_SECRET);
  }
  return cluster;
}

test("after a rotation, a member with the old secret and the same comment is rejected", async () => {
  await using cluster = await createCluster(3);
  const [first, second, outdated] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  await cluster.startMembers();
  await Promise.all(cluster.members.map((member) => member.stop()));
  for (const member of [first, second]) writeSecret(member, NEW_SECRET);
  outdated.start();
  await cluster.startMembers([first, second]);
  await write(first, "confidential");

  await outdated.logs(/cannot connect to peer .*secret/);
  await using client = clientOf(outdated, { requestTimeoutMs: 2000 });
  await assert.rejects(client.put("intrusion", "1"));
  const stale = await client.getKey("confidential", { serializable: true }).catch(() => undefined);
  assert.deepEqual([stale, await read(first, "intrusion")], [undefined, undefined]);
});

test("a cluster whose secret files have a comment upgrades one member at a time", {
  skip: skipWithout(LAST_RELEASE),
}, async () => {
  // A quorum of two needs both members, so each write shows that they accept each other.
  await using cluster = await createCluster(2);
  const old = checkOut(LAST_RELEASE);
  for (const member of cluster.members) member.checkout = old;
  await cluster.startMembers();
  for (const member of cluster.members) {
    await member.stop();
    member.checkout = undefined;
    await cluster.startMembers([member]);
    await write(member, member.name);
  }
  for (const member of cluster.members) assert.doesNotMatch(member.log, /a different secret|does not match the secret/);
});
