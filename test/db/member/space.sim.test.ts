// Tests how members keep their store writable: by compacting when space is low, and by clearing the NOSPACE alarm.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberConfig, ReplicatedMember } from "../../../src/db/member/index.ts";
import { eventually } from "../../support/eventually.ts";
import { type HostedMember, MemoryCluster, memberInMemory } from "../../support/memory-host.ts";

const QUOTA_BYTES = 1_000_000;
const UNDER_PRESSURE = { quotaBytes: QUOTA_BYTES, compactionUnderPressure: "on" } as const;
const AUTO = { quotaBytes: QUOTA_BYTES, endsSpaceAlarm: true } as const;
const NO_SPACE = /database space exceeded/;

type Settings = { -readonly [Name in keyof MemberConfig]?: MemberConfig[Name] };

function put(member: ReplicatedMember, key: string, bytes = 50_000): Promise<unknown> {
  return member.execute({ type: "put", request: { key: Buffer.from(key), value: new Uint8Array(bytes) } });
}

/** Puts `keyOf(0)`, `keyOf(1)`, … until the store is full. */
async function fill(member: ReplicatedMember, keyOf: (at: number) => string): Promise<void> {
  await assert.rejects(async () => {
    for (let at = 0; at < 100; at++) await put(member, keyOf(at));
  }, NO_SPACE);
}

async function compact(member: ReplicatedMember): Promise<void> {
  await member.linearize();
  await member.execute({ type: "compact", revision: member.watchable.store.revision });
  await member.compacted();
}

/**
 * Lets background tasks finish. Each reacts within one event loop iteration, and then needs at most a read and a write.
 */
async function settle(member: ReplicatedMember): Promise<void> {
  for (let round = 0; round < 5; round++) await member.execute({ type: "lease-revoke", id: 1n });
}

function isWritable({ member }: HostedMember): Promise<boolean> {
  return eventually("the alarm is cleared", () => member.alarms.list().length === 0);
}

async function restart(hosted: HostedMember): Promise<void> {
  await hosted.stop();
  await hosted.start();
}

test("fast writers of large values on every member never see NOSPACE", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: UNDER_PRESSURE });
  const write = async ({ member, name }: HostedMember): Promise<void> => {
    for (let count = 0; count < 15; count++) await put(member, name, 200_000);
  };
  await Promise.all([...cluster.members, ...cluster.members].map(write));
  for (const { logged } of cluster.members) assert.doesNotMatch(logged.join("\n"), /NOSPACE/);
});

test("compaction under pressure retains at least a third of the quota as recent history", async () => {
  await using hosted = await memberInMemory({ config: UNDER_PRESSURE });
  const { store } = hosted.member.watchable;
  for (let count = 1; count <= 300; count++) {
    await put(hosted.member, "a", 10_000);
    assert.ok(store.revision - Math.max(0, store.compactRevision) >= Math.min(count, 33));
    if (count < 70) assert.equal(store.compactRevision, -1);
  }
});

test("compaction under pressure also runs when history approaches the memory limit", async () => {
  const memory = { storeBytes: 20_000, writeBytes: 1_000_000 };
  await using hosted = await memberInMemory({ config: { compactionUnderPressure: "on", memory } });
  for (let round = 0; round < 20; round++)
    await Promise.all(Array.from({ length: 100 }, () => put(hosted.member, "a", 1)));
  assert.doesNotMatch(hosted.logged.join("\n"), /NOSPACE/);
});

test("live keys that fill the quota trigger no compaction, and deleting some clears the NOSPACE alarm", async () => {
  await using hosted = await memberInMemory({ config: UNDER_PRESSURE });
  const { member } = hosted;
  await fill(member, (at) => `k${at}`);
  await settle(member);
  assert.deepEqual([member.watchable.store.compactRevision, member.alarms.list().length], [-1, 1]);
  await member.execute({ type: "delete-range", request: { key: Buffer.from("k1"), rangeEnd: Buffer.from("k2") } });
  await isWritable(hosted);
  await put(member, "k1");
});

test("enabling compaction under pressure on a full store clears NOSPACE, and compacts only on the next write", async () => {
  const config: Settings = { quotaBytes: QUOTA_BYTES };
  await using hosted = await memberInMemory({ config });
  await fill(hosted.member, () => "a");
  config.compactionUnderPressure = "if-new";
  await restart(hosted);
  await assert.rejects(put(hosted.member, "a"), NO_SPACE);
  config.compactionUnderPressure = "on";
  await restart(hosted);
  await settle(hosted.member);
  assert.equal(hosted.member.watchable.store.compactRevision, -1);
  await isWritable(hosted);
  await put(hosted.member, "a");
});

test("a full member's NOSPACE alarm survives a restart and is cleared after a compaction", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: AUTO });
  const follower = cluster.at(1);
  await fill(follower.member, () => "a");
  await restart(follower);
  await settle(follower.member);
  assert.equal(follower.member.alarms.list().length, 1);
  await follower.stop();
  await compact(cluster.at(0).member);
  await follower.start();
  await isWritable(cluster.at(0));
  await put(cluster.at(0).member, "a");
});

test("a removed member's NOSPACE alarm is cleared if the remaining members have free space", async () => {
  await using cluster = await MemoryCluster.start({ size: 3, config: { ...AUTO, strictReconfigCheck: false } });
  const [leader, follower] = [cluster.at(0), cluster.at(1)];
  await fill(follower.member, () => "a");
  follower.crash();
  await compact(leader.member);
  await settle(leader.member);
  assert.equal(leader.member.alarms.list().length, 1);
  await leader.member.cluster.remove(follower.id, "cluster");
  await isWritable(leader);
});

for (const isFull of [false, true]) {
  test(`a manual NOSPACE alarm on ${isFull ? "a full" : "an empty"} store is not cleared automatically`, async () => {
    await using hosted = await memberInMemory({ config: AUTO });
    if (isFull) await fill(hosted.member, () => "a");
    await hosted.member.alarms.activate({ memberId: hosted.id, type: "nospace" }, undefined);
    await restart(hosted);
    await compact(hosted.member);
    await settle(hosted.member);
    await assert.rejects(put(hosted.member, "a"), NO_SPACE);
  });
}

test("by default, a compaction does not clear the NOSPACE alarm, as in etcd", async () => {
  await using hosted = await memberInMemory({ config: { quotaBytes: QUOTA_BYTES } });
  await fill(hosted.member, () => "a");
  await compact(hosted.member);
  await settle(hosted.member);
  await assert.rejects(put(hosted.member, "a"), NO_SPACE);
});
