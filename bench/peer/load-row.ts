// The rows of a bulk load: its rate, the members' memory and disk use, and the time to restart a member.
import path from "node:path";
import { Cluster } from "../../test/support/cluster/cluster.ts";
import type { Product } from "../../test/support/cluster/member-process.ts";
import { fill, IN_FLIGHT } from "./fill.ts";
import { connectTo } from "./throughput.ts";
import { bytesOnDisk, residentBytes } from "./usage.ts";

export interface Loaded {
  readonly keys: number;
  readonly perSecond: number;
  /** The largest of the three members. */
  readonly residentBytes: number;
  readonly diskBytes: number;
  /** From the restart of a killed member to its first linearizable read. */
  readonly restartSeconds: number;
}

/** Fills a new cluster of three with `keys` keys, and then kills and restarts a member. */
export async function measureLoad(
  { product, secure }: { readonly product: Product; readonly secure: boolean },
  keys: number,
  onProgress: (done: number) => void,
): Promise<Loaded> {
  await using cluster = await Cluster.start({ product, secure, size: 3 });
  const connections = await connectTo(cluster, IN_FLIGHT);
  const perSecond = await fill(connections, keys, onProgress);
  for (const connection of connections) connection.close();
  const resident = Math.max(...cluster.members.map(({ pid }) => (pid === undefined ? 0 : residentBytes(pid))));
  const disk = Math.max(...cluster.members.map(({ name }) => bytesOnDisk(path.join(cluster.directory, name))));
  const member = cluster.member(1);
  await member.kill();
  const begin = performance.now();
  member.start();
  await member.ready();
  const restartSeconds = (performance.now() - begin) / 1000;
  return { keys, perSecond, residentBytes: resident, diskBytes: disk, restartSeconds };
}
