// Measurements on a new cluster: idle memory usage, and memory usage, disk usage and restart time after a bulk load.
import assert from "node:assert/strict";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster, type ClusterOptions } from "../../test/support/cluster/cluster.ts";
import { fill, IN_FLIGHT } from "./fill.ts";
import { connectTo } from "./throughput.ts";
import { anonymousBytes, bytesOnDisk, residentBytes } from "./usage.ts";

type Kind = Pick<ClusterOptions, "product" | "checkout" | "etcdDirectory" | "secure">;

export interface Loaded {
  readonly perSecond: number;
  /** The maximum over the three members. */
  readonly residentBytes: number;
  readonly diskBytes: number;
  /** From the restart of a killed member to its first linearizable read. */
  readonly restartSeconds: number;
}

/** Starts a three-member cluster, leaves it idle for `seconds`, and returns the highest memory usage of a member. */
export async function measureIdle(
  kind: Kind,
  seconds: number,
): Promise<{ readonly residentBytes: number; readonly anonymousBytes: number }> {
  await using cluster = await Cluster.start({ ...kind, size: 3 });
  await delay(1000 * seconds);
  return { residentBytes: largest(cluster, residentBytes), anonymousBytes: largest(cluster, anonymousBytes) };
}

/** Fills a new cluster of three with `keys` keys, and then kills and restarts a member. */
export async function measureLoad(kind: Kind, keys: number): Promise<Loaded> {
  await using cluster = await Cluster.start({ ...kind, size: 3 });
  const connections = await connectTo(cluster, IN_FLIGHT);
  const perSecond = await fill(connections, keys);
  for (const connection of connections) connection.close();
  const resident = largest(cluster, residentBytes);
  const disk = Math.max(...cluster.members.map(({ name }) => bytesOnDisk(path.join(cluster.directory, name))));
  const member = cluster.member(1);
  await member.kill();
  const begin = performance.now();
  member.start();
  await member.ready();
  const restartSeconds = (performance.now() - begin) / 1000;
  return { perSecond, residentBytes: resident, diskBytes: disk, restartSeconds };
}

function largest({ members }: Cluster, bytesOf: (pid: number) => number): number {
  return Math.max(...members.map(({ name, pid }) => bytesOf(pid ?? assert.fail(`${name} has exited`))));
}
