// Helpers for clusters with --initial-cluster-state=auto: creating them, and moving, copying or wiping their members.
import { cpSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { Client, type ClientOptions } from "../../../src/client/index.ts";
import { eventually } from "../eventually.ts";
import { certificatesFor } from "../wire/certificates.ts";
import { Cluster, type ClusterOptions } from "./cluster.ts";
import type { MemberProcess } from "./member-process.ts";
import { freePorts } from "./ports.ts";

/** Creates a cluster without starting it. Only the first `seeds` members (default: all) are in --initial-cluster. */
export async function createAuto({ seeds, ...options }: Omit<ClusterOptions, "product"> & { readonly seeds?: number }) {
  const cluster = await Cluster.create({ product: "keelson", size: 3, ...options });
  const secretFile = path.join(cluster.directory, "secret");
  writeFileSync(secretFile, "s".repeat(32));
  for (const member of cluster.members) {
    member.addFlags("--initial-cluster-state=auto", seedsFlag(cluster.members.slice(0, seeds)));
    if (!options.secure) member.addFlags(`--peer-secret-file=${secretFile}`);
  }
  return cluster;
}

export function seedsFlag(seeds: readonly MemberProcess[]): string {
  return `--initial-cluster=${seeds.map((seed) => `${seed.flag("name")}=${seed.peerUrl}`)}`;
}

/** The leader, and then the followers of a cluster of three. */
export async function leaderFirst(cluster: Cluster): Promise<readonly [MemberProcess, MemberProcess, MemberProcess]> {
  const at = await cluster.leader();
  return [cluster.member(at), cluster.member((at + 1) % 3), cluster.member((at + 2) % 3)];
}

/** Creates a process with the name and cluster settings of `original`, but with an empty directory and new ports. */
export async function createLike(cluster: Cluster, original: MemberProcess, label: string): Promise<MemberProcess> {
  const copy = await cluster.createJoiner(label);
  const settings = ["name", "initial-cluster", "initial-cluster-state", "peer-secret-file"];
  copy.addFlags(...settings.map((flag) => `--${flag}=${original.flag(flag)}`));
  return copy;
}

/** Gives a stopped member another peer URL. */
export async function move(member: MemberProcess): Promise<void> {
  const url = `http://127.0.0.1:${await freePorts(1)}`;
  member.addFlags(`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`);
}

/** Copies the directory of a member, and restarts it. */
export async function copyVolume(member: MemberProcess, to: string): Promise<void> {
  await member.stop();
  cpSync(member.dataDir, to, { recursive: true });
  member.start();
  await member.ready();
}

export async function wipe(member: MemberProcess): Promise<void> {
  await member.kill();
  rmSync(member.dataDir, { recursive: true });
}

export function clientOf(member: MemberProcess, options: Partial<ClientOptions> = {}): Client {
  const tls = certificatesFor(member.clientUrl);
  return new Client({ endpoints: [member.clientUrl], ...(tls.ca && { tls }), ...options });
}

/** Returns the member IDs by name. Waits for all names, because a member is healthy before it publishes its name. */
export function idsIn(client: Client): Promise<Record<string, bigint>> {
  return eventually("every member has a name", async () => {
    const members = await client.cluster.members();
    return members.every(({ name }) => name !== "") && Object.fromEntries(members.map(({ name, id }) => [name, id]));
  });
}

export async function read(member: MemberProcess, key: string, options: Partial<ClientOptions> = {}) {
  await using client = clientOf(member, options);
  return (await client.getKey(key))?.text;
}

/** Puts a key, retrying through elections. */
export async function write(member: MemberProcess, key: string, value = "1"): Promise<void> {
  await using client = clientOf(member);
  await eventually(`${member.name} puts ${key}`, () => client.put(key, value));
}

export async function fetchText(member: MemberProcess, route: string): Promise<string> {
  return await (await fetch(member.clientUrl + route)).text();
}
