// The rows for start-up times of whole processes: a command, and a new member.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Cluster } from "../../test/support/cluster/cluster.ts";
import type { Product } from "../../test/support/cluster/member-process.ts";
import { KEELSON } from "../../test/support/repository.ts";

/** The fastest run counts: only other processes make a run slower. */
const COMMANDS = 10;

const run = promisify(execFile);

/** The time of `keelson get` or `etcdctl get`, in ms. */
export async function measureCommand({ product, members }: Cluster): Promise<number> {
  const program = product === "keelson" ? KEELSON : "etcdctl";
  const env = { ...process.env, ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: members[0]?.clientUrl };
  const times: number[] = [];
  for (let count = 0; count < COMMANDS; count++) {
    const begin = performance.now();
    await run(program, ["get", "greeting"], { env });
    times.push(performance.now() - begin);
  }
  return Math.min(...times);
}

/** From the start of a single empty member to its first linearizable read, in seconds. */
export async function measureStart(product: Product): Promise<number> {
  await using cluster = await Cluster.create({ product });
  const member = cluster.member(0);
  const begin = performance.now();
  member.start();
  await member.ready();
  return (performance.now() - begin) / 1000;
}
