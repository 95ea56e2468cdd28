// Generates load through the typed client, and measures its CPU cost on the members.
import { type Client, op } from "../src/client/index.ts";
import type { Cluster } from "../test/support/cluster/cluster.ts";
import { cpuSeconds } from "./peer/usage.ts";
import { repeat, times } from "./repeat.ts";

const PUTS_PER_TXN = 100;

/** Puts `count` keys, in transactions. */
export async function putMany(client: Client, count: number, keyAt: (at: number) => string, value = ""): Promise<void> {
  await repeat(4, times(Math.ceil(count / PUTS_PER_TXN)), (txn) => {
    const first = txn * PUTS_PER_TXN;
    const puts = Array.from({ length: Math.min(PUTS_PER_TXN, count - first) }, (_, at) =>
      op.put(keyAt(first + at), value),
    );
    return client.txn({ do: puts }).commit();
  });
}

/** Runs `work`, which resolves with its operation count. `cpuUs` is the CPU time per operation of all members. */
export async function costOf(
  { members }: Cluster,
  work: () => Promise<number>,
): Promise<{ readonly perSecond: number; readonly cpuUs: number }> {
  const pids = members.map(({ pid }) => pid);
  const [cpuBefore, begin] = [cpuSeconds(pids), performance.now()];
  const operations = await work();
  const perSecond = (1000 * operations) / (performance.now() - begin);
  return { perSecond, cpuUs: (1e6 * (cpuSeconds(pids) - cpuBefore)) / operations };
}
