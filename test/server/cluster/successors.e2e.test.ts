// After a recovery, the old members start again. test/lab/join/successors.sim.test.ts has the cases that take minutes.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { addMember, membersOfThree, restore, saveOffline, stopAll } from "../../support/cluster/accidents.ts";
import { createAuto, fetchText, read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";

const WAITS = /cluster has been replaced\..+ --start-despite-successor/;
/** Without the wait for the first election, old members that start by mistake serve at once. */
const FLAGS = ["--first-election-wait=0"];

function identityOf({ dataDir }: MemberProcess): string {
  return readFileSync(path.join(dataDir, "member", "identity.json"), "utf8");
}

async function assertOldMembersWait(old: readonly MemberProcess[]): Promise<void> {
  const before = old.map(identityOf);
  for (const member of old) member.start();
  for (const member of old) {
    await member.logs(WAITS);
    assert.match(await fetchText(member, "/readyz"), /its cluster has been replaced by a recovery/);
  }
  assert.deepEqual(old.map(identityOf), before);
}

describe("the old members after a recovery", { concurrency: 3 }, () => {
  test("wait for a forced cluster that has grown, unless they are told not to", async () => {
    await using cluster = await Cluster.start({ product: "keelson", size: 3, flags: FLAGS });
    const [a, b, c] = membersOfThree(cluster);
    await write(a, "owner", "old");
    await stopAll(cluster.members, "kill");
    a.addFlags("--force-new-cluster");
    await cluster.startMembers([a]);
    await addMember([a], await cluster.createJoiner("d"));
    await write(a, "owner", "new");
    await assertOldMembersWait([b, c]);

    await stopAll([b, c]);
    for (const member of [b, c]) member.addFlags("--start-despite-successor");
    await cluster.startMembers([b, c]);
    await a.logs("the cluster has split");
    assert.deepEqual([await read(a, "owner"), await read(b, "owner")], ["new", "old"]);
  });

  test("wait for a restored cluster in auto mode, over TLS, and start when it stops", async () => {
    await using cluster = await createAuto({ size: 4, seeds: 3, secure: true, flags: FLAGS });
    const [a, b, c] = membersOfThree(cluster);
    const successors = [a, cluster.member(3)];
    await cluster.startMembers([a, b, c]);
    await write(a, "owner", "old");
    await stopAll([a, b, c]);
    const backup = await saveOffline(a);
    for (const member of successors) await restore(member, backup, successors);
    await cluster.startMembers(successors);
    await eventually("the successor records its status", () => identityOf(a).includes("isEstablished"));
    for (const member of [b, c]) member.start();
    for (const member of [b, c]) await member.logs(WAITS);

    await stopAll(successors);
    await b.ready();
    assert.equal(await read(b, "owner"), "old");
  });

  test("wait for a successor that starts after them and has no leader yet, but only once", async () => {
    await using cluster = await Cluster.start({ product: "keelson", size: 3, flags: FLAGS });
    const [a, b, c] = membersOfThree(cluster);
    await stopAll(cluster.members, "kill");
    a.addFlags("--force-new-cluster");
    await cluster.startMembers([a]);
    const d = await cluster.createJoiner("d");
    await addMember([a], d);
    await eventually("the successor records its status", () => identityOf(a).includes("isEstablished"));
    await stopAll([a, d]);

    b.start();
    await eventually("b runs", async () => /^etcd_server_has_leader 0$/m.test(await fetchText(b, "/metrics")));
    a.start();
    await b.logs(WAITS);
    c.start();
    await b.ready();
  });

  test("do not wait for a copy that was forced despite a leader, which keeps serving without its flags", async () => {
    await using cluster = await Cluster.start({ product: "keelson", size: 3, flags: FLAGS });
    const [a, b, c] = membersOfThree(cluster);
    await stopAll(cluster.members);
    a.addFlags("--force-new-cluster", "--force-new-cluster-despite-leader");
    await cluster.startMembers([a]);
    await a.stop();
    a.addFlags("--force-new-cluster=false", "--force-new-cluster-despite-leader=false");
    await cluster.startMembers([a]);
    await cluster.startMembers([b, c]);
    await a.logs("the cluster has split");
    await write(a, "copy");
    assert.doesNotMatch(a.log, /not serving/);
  });
});
