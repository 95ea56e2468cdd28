// Records the files that a release writes when a member's log diverges, and when a member is replaced.
import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { createAuto, seedsFlag } from "../support/cluster/auto-cluster.ts";
import { fork } from "../support/cluster/fork.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { eventually } from "../support/eventually.ts";
import { keelson, post, READ_ALL, type RepairAnswers, repairPeerUrl } from "./stored.ts";

/**
 * Stores the data directory of a cluster's third member twice. In `forked`, its log has diverged, so its identity file
 * has format 2. In `repaired`, it has been replaced three times: after that fork, after losing its log, and after an
 * ordinary removal.
 */
export async function recordRepairs(place: Parameters<typeof keelson>[1]): Promise<RepairAnswers> {
  const forkedDirectory = path.join(place.directory, "forked");
  await using cluster = await createAuto({ checkout: place.checkout });
  for (const [index, member] of cluster.members.entries()) {
    const url = repairPeerUrl(index);
    member.addFlags(`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`);
  }
  for (const member of cluster.members) member.addFlags(seedsFlag(cluster.members));

  const { a: healthy, c: member } = await fork(cluster);
  const remove = (id: string) =>
    eventually(`${id} is removed`, () => keelson(["member", "remove", id, `--endpoints=${healthy.clientUrl}`], place));
  await member.stop();
  assert.equal(identityOf(member).version, 2);
  cpSync(member.dataDir, forkedDirectory, { recursive: true });

  const forked = identityOf(member).memberId;
  await remove(forked);
  await rejoinAndStop(member);

  const damaged = identityOf(member).memberId;
  rmSync(path.join(member.dataDir, "member", "wal"), { recursive: true });
  await rejoinAndStop(member);

  const removed = identityOf(member).memberId;
  await remove(removed);
  await rejoinAndStop(member);
  cpSync(member.dataDir, path.join(place.directory, "repaired"), { recursive: true });
  const repairedKeys = await post(healthy, READ_ALL);

  // A member with a diverged log serves no reads, so the release recovers a copy of `forked` to list its keys.
  // The recovery raises the revision, which must therefore be read first.
  await Promise.all(cluster.members.map((each) => each.kill()));
  rmSync(member.dataDir, { recursive: true });
  cpSync(forkedDirectory, member.dataDir, { recursive: true });
  const revision = keelson(["snapshot", "revision", member.dataDir], place).match(/revision (\d+)/)?.[1];
  member.addFlags("--force-new-cluster");
  await cluster.startMembers([member]);
  return {
    keys: { forked: { ...(await post(member, READ_ALL)), revision }, repaired: repairedKeys },
    formerIds: { forked, damaged, removed },
    recordedAtMs: Date.now(),
  };
}

/** Runs a member until it has joined under a new id and has caught up. */
async function rejoinAndStop(member: MemberProcess): Promise<void> {
  const formerId = identityOf(member).memberId;
  member.start();
  await member.ready();
  await member.stop();
  assert.notEqual(identityOf(member).memberId, formerId);
}

function identityOf({ dataDir }: MemberProcess): { readonly version: number; readonly memberId: string } {
  return JSON.parse(readFileSync(path.join(dataDir, "member", "identity.json"), "utf8"));
}
