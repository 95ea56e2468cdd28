// Upgrades that are particular to one release: from those before 0.8.0, which cannot upgrade one member at a time, and
// the return to 0.8.0. rolling-upgrade.e2e.test.ts has the ordinary case.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { readOrigin } from "../../../src/server/index.ts";
import { checkOut, RELEASE_0_7_1, RELEASE_0_8_0, skipWithout } from "../../releases/releases.ts";
import { post } from "../../releases/stored.ts";
import { clientOf, read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson, runProgram } from "../../support/run-program.ts";

const FIRST_RELEASE = "d036a0c";
const TOO_OLD = "releases before 0.8.0 cannot connect to 0.9.0 or later; run 0.8.0 on all members first, or stop all";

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
  await assertSameData(cluster.members, ["on all", "on two", "upgraded"]);
});

// 0.7.1 speaks the same protocol version as 0.8.0, and would accept this release's connections.
test("a member that is upgraded directly from 0.7.1 says what to do, and can return", { skip }, async () => {
  const old = checkOut(RELEASE_0_7_1);
  await using cluster = await Cluster.start({ product: "keelson", size: 3, checkout: old });
  const [early, other] = [cluster.member(0), cluster.member(1)];
  await write(other, "before");

  await switchTo(early);
  for (const member of cluster.members) await member.logs(new RegExp(`cannot connect to peer .*${TOO_OLD}`));
  await early.logs(new RegExp(`refused a connection from .*${TOO_OLD}`));
  await write(other, "meanwhile");
  assert.equal((await fetch(`${early.clientUrl}/health`)).status, 503);

  await switchTo(early, old);
  await assertSameData(cluster.members, ["before", "meanwhile"]);
});

test("0.8.0 rejects the directory of an upgraded cluster, but restores its backup", { skip }, async () => {
  const old = checkOut(RELEASE_0_8_0);
  await using cluster = await Cluster.start({ product: "keelson", size: 3, checkout: old });
  const member = cluster.member(0);
  const credentials = { user: "root", password: "pw" };
  await write(member, "before");
  await using admin = clientOf(member);
  await admin.auth.addUser(credentials.user, credentials.password);
  await admin.auth.grantRole(credentials.user, "root");
  await admin.auth.enable();
  const save = async (name: string): Promise<string> => {
    const file = path.join(cluster.directory, name);
    const saved = await runKeelson(["snapshot", "save", file, `--endpoints=${cluster.endpoints}`, "--user=root:pw"]);
    assert.equal(saved.status, 0, saved.stderr);
    return file;
  };
  const { historyId } = Object(readOrigin(await save("before.db")));
  assert.ok(historyId);

  for (const each of cluster.members) {
    await switchTo(each);
    await each.ready();
  }
  for (const each of cluster.members) await each.logs("cluster version 8");
  await using upgraded = clientOf(member, { credentials });
  await eventually("the upgraded cluster takes a write", () => upgraded.put("after", "1"));
  const backup = await save("after.db");
  assert.partialDeepStrictEqual(readOrigin(backup), { historyId });

  await Promise.all(cluster.members.map((each) => each.stop()));
  member.reportsExit = false;
  await switchTo(member, old);
  await member.ended();
  assert.match(member.log, /the cluster has version 8, this program supports 7 at most/);

  await using back = await Cluster.create({ product: "keelson", checkout: old });
  const restore = ["snapshot", "restore", backup, ...back.member(0).flags];
  const restored = await runProgram(process.execPath, [path.join(old, "src/cli/main.ts"), ...restore]);
  assert.equal(restored.status, 0, restored.stderr);
  await back.startMembers();
  for (const key of ["before", "after"]) assert.equal(await read(back.member(0), key, { credentials }), "1");
});
