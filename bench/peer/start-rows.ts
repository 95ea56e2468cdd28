// How long somebody waits for a command, and for a new member: whole processes.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Cluster } from "../../test/support/cluster/cluster.ts";
import type { Product } from "../../test/support/cluster/member-process.ts";
import { KEELSON } from "../../test/support/repository.ts";

/** The quickest counts: nothing but another process makes one slower. */
const COMMANDS = 10;

const run = promisify(execFile);

/** Reading a key, as `keelson get` and `etcdctl get` do, ms. */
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

/** From starting a member alone, without data, to its answering a linearizable read, s. */
export async function measureStart(product: Product): Promise<number> {
  await using cluster = await Cluster.create({ product });
  const member = cluster.member(0);
  const begin = performance.now();
  member.start();
  await member.ready();
  return (performance.now() - begin) / 1000;
}
