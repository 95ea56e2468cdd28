// Upgrades a cluster whose peer secret files begin with a comment, which Keelson 0.2 uses as the secret.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { checkOut, skipWithout } from "../../releases/releases.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";

const RELEASE = "59485f49";
const COMMENT = "# This file is managed by Ansible. Do not edit.";
const SECRET = "s".repeat(32);

function writeSecrets(member: MemberProcess, ...lines: readonly string[]): void {
  writeFileSync(member.flag("peer-secret-file"), `${lines.join("\n")}\n`);
}

test("members that share only a comment line as their secret can be upgraded, but no member can join with it", {
  skip: skipWithout(RELEASE),
}, async () => {
  await using cluster = await Cluster.create({ product: "keelson", size: 3 });
  // A quorum of two needs both, so each healthy restart shows that they accept each other.
  const [m1, m2, newcomer] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  const old = checkOut(RELEASE);
  for (const member of cluster.members) {
    member.checkout = old;
    member.addFlags("--initial-cluster-state=auto", `--initial-cluster=m1=${m1.peerUrl},m2=${m2.peerUrl}`);
    member.addFlags(`--peer-secret-file=${member.dataDir}.secret`);
    writeSecrets(member, COMMENT, member.name.repeat(16));
  }
  await cluster.startMembers([m1, m2]);
  await using client = new Client({ endpoints: [m1.clientUrl], requestTimeoutMs: 60_000 });
  const restart = async (member: MemberProcess): Promise<void> => {
    await member.stop();
    member.checkout = undefined;
    await cluster.startMembers([member]);
    await eventually("a write commits", () => client.put("restarted", member.name));
  };

  for (const member of [m1, m2]) {
    await restart(member);
    await member.logs("line 1: a # comment cannot be used to join");
  }
  assert.doesNotMatch(m1.log + m2.log, /(another|a different) secret|does not match the secret|Ansible/);

  // The joining member runs the old release, which authenticates with the comment.
  newcomer.start();
  await eventually("the request to join is refused", () => (m1.log + m2.log).includes("only with a comment line"));
  await newcomer.kill();
  assert.equal((await client.cluster.members()).length, 2);

  // The operator hands out one secret, and then removes the comments one at a time.
  for (const member of cluster.members) writeSecrets(member, COMMENT, SECRET);
  m1.signal("SIGHUP");
  await m1.logs("reloaded changed files");
  writeSecrets(m2, SECRET);
  await restart(m2);
  newcomer.checkout = undefined;
  await cluster.startMembers([newcomer]);
  assert.equal((await client.cluster.members()).length, 3);
});
