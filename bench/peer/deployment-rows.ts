// Workloads as they are really deployed: with mutual TLS, and with the memory limit of the Helm chart.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { type Client, compare, op } from "../../src/client/index.ts";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { during, repeat, times } from "../repeat.ts";
import { putMany } from "../typed-load.ts";
import { compact, readPages, rowOf, type Use } from "./application-rows.ts";
import type { Row } from "./row.ts";

/** The value of `resources.limits.memory` in deploy/chart/values.yaml. */
const CHART_MEMORY_BYTES = 2 ** 30;
const SWAP_CALLERS = 20;

/** Makes Keelson's members see the chart's memory limit, without enforcing it. etcd does not adapt to a limit. */
export function limitMemory({ members }: Cluster): void {
  const preload = `data:text/javascript,process.constrainedMemory=()=>${CHART_MEMORY_BYTES}`;
  for (const member of members) member.prefix = ["env", `NODE_OPTIONS=--import=${preload}`];
}

/** Returns the workloads for a cluster with `limitMemory`. Rounds shorter than 2 s use less data. */
export function limitedMemoryRows(seconds: number): Row<Cluster>[] {
  const listed = Math.ceil(4000 * Math.min(1, seconds / 2));
  const uses: readonly Use[] = [
    {
      name: "list of 5 KB values in pages of 500, per key",
      async fill(client) {
        // The cost of a full garbage collection grows with the other keys.
        await putMany(client, 75 * listed, (at) => `other/${at}`);
        await putMany(client, listed, (at) => `listed/${at}`, "v".repeat(5000));
      },
      work: async (client) => listed * (await repeat(1, during(seconds), () => readPages(client, listed))),
    },
    {
      name: "get of 100 KB",
      fill: (client) => client.put("large", randomBytes(100_000)),
      work: (client) => repeat(8, during(seconds), () => client.get("large")),
    },
  ];
  return uses.map((use) => rowOf("1 GiB limit", use));
}

/** Returns Kubernetes' write, a compare-and-swap of an object that a watcher receives with its previous value. */
export function swapRow(seconds: number): Row<Cluster> {
  const swaps = Math.ceil(1500 * Math.min(1, seconds / 2));
  const object = randomBytes(20_000);
  async function work(client: Client): Promise<number> {
    const revisions = new Map(
      (await client.get("registry/", { prefix: true, keysOnly: true })).kvs.map((kv) => [kv.keyText, kv.modRevision]),
    );
    const freeKeys = Array.from({ length: SWAP_CALLERS }, (_, at) => `registry/${at}`);
    await using watcher = client.watch("registry/", { prefix: true, prevKv: true });
    await watcher.ready();
    const watch = async (): Promise<void> => {
      let count = 0;
      for await (const { events } of watcher) {
        count += events.length;
        if (count >= swaps) return;
      }
    };
    const swap = async (): Promise<void> => {
      const key = freeKeys.pop() ?? assert.fail("each caller has a key");
      const when = [compare.modRevision(key, "=", revisions.get(key) ?? 0)];
      const { succeeded, header } = await client
        .txn({ when, do: [op.put(key, object)], otherwise: [op.get(key)] })
        .commit();
      assert.ok(succeeded);
      revisions.set(key, header.revision);
      freeKeys.push(key);
    };
    await Promise.all([watch(), repeat(SWAP_CALLERS, times(swaps), swap)]);
    return swaps;
  }
  return rowOf("mTLS", { name: `compare-and-swap of 20 KB, ${SWAP_CALLERS} clients`, prepare: compact, work });
}
