// Clusters that cannot upgrade one member at a time, or not at once: those of 0.5.0 and earlier, and those whose
// cluster version has never risen. rolling-upgrade.e2e.test.ts has the ordinary case.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkOut, RELEASE_0_7_1, skipWithout } from "../../releases/releases.ts";
import { post } from "../../releases/stored.ts";
import { clientOf, read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { converted, engineOf } from "../../support/cluster/store-engine.ts";
import { eventually } from "../../support/eventually.ts";

const FIRST_RELEASE = "d036a0c";
const RELEASE_0_5_0 = "a7c46200";
const TOO_OLD = /runs release 0\.5\.0 or earlier, .* run 0\.7\.1 on all members first, or stop all members/;
const WAITING = /waiting for the cluster version to rise from \d to 7; .* upgrade the leader/;

const skip = skipWithout(FIRST_RELEASE);

/** Restarts a member with the code of `checkout`, by default the current code, and does not wait until it is ready. */
async function switchTo(member: MemberProcess, checkout?: string): Promise<void> {
  await member.stop();
  member.checkout = checkout;
  member.start();
}

/** Asserts that every member has all of `keys`, and that their stores are equal. */
async function assertSameData(members: readonly MemberProcess[], keys: readonly string[]): Promise<void> {
  for (const member of members) {
    await member.ready();
    for (const key of keys) assert.equal(await read(member, key), "1", `${key} at ${member.name}`);
  }
  const answers = await Promise.all(members.map((member) => post(member, { path: "maintenance/hashkv", request: {} })));
  assert.equal(new Set(answers.map((answer) => JSON.stringify({ ...answer, header: undefined }))).size, 1);
}

async function makeLeader(cluster: Cluster, member: MemberProcess): Promise<void> {
  await eventually(`${member.name} leads`, async () => {
    const leader = cluster.member(await cluster.leader());
    if (leader === member) return true;
    await using client = clientOf(leader);
    const target = (await client.cluster.members()).find(({ name }) => name === member.name) ?? assert.fail();
    await client.maintenance.moveLeader(target.id);
    return false;
  });
}

test("a cluster of the first release upgrades with all members stopped, and with unequal logs", { skip }, async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3, checkout: checkOut(FIRST_RELEASE) });
  await makeLeader(cluster, cluster.member(0));
  await write(cluster.member(0), "on all");
  await cluster.member(2).kill();
  await write(cluster.member(0), "on two");
  await Promise.all(cluster.members.map((member) => member.kill()));

  for (const member of cluster.members) member.checkout = undefined;
  await cluster.startMembers();
  await write(cluster.member(2), "upgraded");
  for (const member of cluster.members) await converted(member);
  await assertSameData(cluster.members, ["on all", "on two", "upgraded"]);
});

test("a member that is upgraded directly from 0.5.0 says what to do, and can return", { skip }, async () => {
  const old = checkOut(RELEASE_0_5_0);
  await using cluster = await Cluster.start({ product: "keelson", size: 3, checkout: old });
  const [early, other] = [cluster.member(0), cluster.member(1)];
  await write(other, "before");

  await switchTo(early);
  for (const member of cluster.members) await member.logs(TOO_OLD);
  await write(other, "meanwhile");
  assert.equal((await fetch(`${early.clientUrl}/health`)).status, 503);
  assert.equal(await engineOf(early), "lmdb");

  await switchTo(early, old);
  await assertSameData(cluster.members, ["before", "meanwhile"]);
});

test("if a member has never started, an upgraded follower waits until the leader is upgraded", { skip }, async () => {
  // Three of the four running members keep the quorum, so the follower's restart causes no election.
  await using cluster = await Cluster.create({ product: "keelson", size: 5, checkout: checkOut(RELEASE_0_7_1) });
  const running = cluster.members.slice(0, 4);
  const [leader, follower] = [cluster.member(0), cluster.member(1)];
  await cluster.startMembers(running);
  await makeLeader(cluster, leader);
  await switchTo(follower);
  await follower.logs(WAITING);
  await using impatient = clientOf(follower, { requestTimeoutMs: 1000 });
  await assert.rejects(impatient.put("held back", "1"));
  await write(leader, "before");
  assert.equal(await read(leader, "held back"), undefined);

  for (const member of [cluster.member(2), cluster.member(3), leader]) {
    await switchTo(member);
    await member.ready();
  }
  await write(follower, "after");
  await assertSameData(running, ["before", "after"]);
});
