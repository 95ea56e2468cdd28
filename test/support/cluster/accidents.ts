// An operator's procedures and mishaps with real members: growing a cluster, volume snapshots, backups and restores.
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import path from "node:path";
import { eventually } from "../eventually.ts";
import { runKeelson } from "../run-program.ts";
import { temporaryDirectory } from "../temporary-directory.ts";
import { Channel } from "../wire/channel.ts";
import { callRpc } from "../wire/rpcs.ts";
import { clientOf, fetchText, idsIn, seedsFlag, write } from "./auto-cluster.ts";
import type { Cluster } from "./cluster.ts";
import type { MemberProcess } from "./member-process.ts";

export function membersOfThree(cluster: Cluster): readonly [MemberProcess, MemberProcess, MemberProcess] {
  return [cluster.member(0), cluster.member(1), cluster.member(2)];
}

/** Starts a member as a cluster of its own. Its --initial-cluster keeps listing only itself, as with kubeadm. */
export async function startAlone(member: MemberProcess): Promise<void> {
  member.addFlags(seedsFlag([member]));
  member.start();
  await member.ready();
}

/** Adds an empty member to the cluster of `members`, as its mode requires, and waits until it is ready. */
export async function addMember(members: readonly MemberProcess[], joiner: MemberProcess): Promise<void> {
  joiner.addFlags(seedsFlag([...members, joiner]));
  if (joiner.flag("initial-cluster-state") !== "auto") {
    await using client = clientOf(members[0] ?? assert.fail());
    await eventually(`${joiner.name} is added`, () => client.cluster.add([joiner.peerUrl]));
    joiner.addFlags("--initial-cluster-state=existing");
  }
  joiner.start();
  await joiner.ready();
}

export async function removeMember(at: MemberProcess, removed: MemberProcess): Promise<void> {
  await using client = clientOf(at);
  const id = (await idsIn(client))[removed.name] ?? assert.fail(`${removed.name} is not a member`);
  await eventually(`${removed.name} is removed`, () => client.cluster.remove(id));
}

/** Copies the directory of a stopped member. Returns a function that rolls the directory back to that copy. */
export function snapshotVolume({ dataDir }: MemberProcess): () => void {
  const copy = path.join(temporaryDirectory(), "volume");
  cpSync(dataDir, copy, { recursive: true });
  return () => {
    rmSync(dataDir, { recursive: true, force: true });
    cpSync(copy, dataDir, { recursive: true });
  };
}

/** Saves a backup of a running member, and returns its path. */
export async function saveBackup(member: MemberProcess): Promise<string> {
  const file = path.join(temporaryDirectory(), "backup.db");
  await keelson("snapshot", "save", file, `--endpoints=${member.clientUrl}`);
  return file;
}

/** Saves a backup of a stopped member, and returns its path. */
export async function saveOffline({ dataDir }: MemberProcess): Promise<string> {
  const file = path.join(temporaryDirectory(), "backup.db");
  await keelson("snapshot", "save", file, `--data-dir=${dataDir}`);
  return file;
}

/** Replaces the data of a stopped member with a backup. `initialMembers` becomes the membership. */
export async function restore(
  member: MemberProcess,
  file: string,
  initialMembers: readonly MemberProcess[],
): Promise<void> {
  rmSync(member.dataDir, { recursive: true, force: true });
  const settings = ["name", "data-dir", "initial-advertise-peer-urls", "initial-cluster-token"];
  const flags = settings.map((flag) => `--${flag}=${member.flag(flag)}`);
  await keelson("snapshot", "restore", file, ...flags, seedsFlag(initialMembers));
}

export async function stopAll(members: readonly MemberProcess[], how: "stop" | "kill" = "stop"): Promise<void> {
  await Promise.all(members.map((member) => member[how]()));
}

/** Sends one put as soon as the member's port is open, and returns its error message, or "acknowledged". */
export async function putOnce(member: MemberProcess): Promise<string> {
  return await eventually(`${member.name} has started, and responds`, async () => {
    const channel = await Channel.connect(member.clientUrl);
    const answer = await callRpc(channel, "Put", { key: "probe", value: "1" }).finally(() => channel.close());
    if (answer.ok) return "acknowledged";
    return !/is starting/.test(answer.message) && answer.message;
  });
}

export async function hasConflictMetric(member: MemberProcess): Promise<boolean> {
  const [, value] = /^keelson_cluster_conflict (\d)$/m.exec(await fetchText(member, "/metrics")) ?? assert.fail();
  return value === "1";
}

/** Checks that the member acknowledges a write, and has found no conflict with another cluster. */
export async function assertUndisturbed(member: MemberProcess): Promise<void> {
  await member.ready();
  await write(member, "probe");
  assert.doesNotMatch(member.log, /not serving|has split|another history|has diverged/);
}

async function keelson(...words: readonly string[]): Promise<void> {
  const { status, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
}
