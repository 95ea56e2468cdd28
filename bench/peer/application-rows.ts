// Application-style workloads: deleted keys, prefix watchers, paginated lists, large values, expiring keys and the
// slowest recipes. Both products are accessed through Keelson's typed client.
import assert from "node:assert/strict";
import { Client, type Transaction } from "../../src/client/index.ts";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { certificatesFor } from "../../test/support/wire/certificates.ts";
import { during, repeat, times } from "../repeat.ts";
import { costOf, putMany } from "../typed-load.ts";
import { targetOf } from "./client-rows.ts";
import type { Row } from "./row.ts";
import { watchPrefixes } from "./watch-rows.ts";

const VALUE = "v".repeat(256);
const LARGE_VALUE = new Uint8Array(100_000).fill(0x61);

export interface Use {
  readonly name: string;
  /** Loads the workload's data. Runs once per cluster. */
  readonly fill?: (client: Client) => Promise<unknown>;
  /** Runs before each round. The result is disposed of after the round. */
  readonly prepare?: (client: Client, cluster: Cluster) => Promise<Disposable | undefined>;
  /** Resolves with the number of operations. */
  readonly work: (client: Client) => Promise<number>;
}

/** Returns the workloads. For trial rounds shorter than 2 s, the data sizes and the row names are scaled down. */
export function applicationRows(seconds: number): Row<Cluster>[] {
  const scaled = (size: number): number => Math.ceil(size * Math.min(1, seconds / 2));
  const [deleted, watchers, listed] = [scaled(100_000), scaled(10_000), scaled(50_000)];
  const [versions, large] = [scaled(40_000), scaled(300)];
  const text = (count: number): string => count.toLocaleString("en-US");
  const putLarge = (client: Client) => repeat(4, times(large), () => client.put("large", LARGE_VALUE));
  let serial = 0;
  const newKey = (): string => `new/${serial++}`;
  const uses: readonly Use[] = [
    { name: "put of 100 KB", prepare: compact, work: putLarge },
    {
      name: `watch that replays ${text(versions)} changes, per event`,
      fill: (client) => putMany(client, versions, (at) => `history/${at}`, VALUE),
      work: (client) => readHistory(client, versions),
    },
    {
      name: `lock after ${text(deleted)} uses`,
      async fill(client) {
        await putMany(client, deleted, (at) => `aged/${((at * 2654435761) >>> 0).toString(16)}`);
        await client.delete("aged/", { prefix: true });
      },
      work: (client) => repeat(1, during(seconds), () => client.lock("aged", () => undefined)),
    },
    {
      name: `list of ${text(listed)} keys in pages of 500, per key`,
      fill: (client) => putMany(client, listed, (at) => `listed/${at}`, VALUE),
      work: (client) => readPages(client, listed),
    },
    {
      name: `put with ${text(watchers)} unrelated prefix watchers`,
      prepare: (_, cluster) => watchPrefixes(cluster, watchers),
      work: (client) => repeat(100, during(seconds), (at) => client.put(`watched/${at % watchers}.`, VALUE)),
    },
    { name: "put of a new key", work: (client) => repeat(100, during(seconds), () => client.put(newKey(), VALUE)) },
    {
      name: "put of a new key with a TTL",
      work: (client) => repeat(100, during(seconds), () => client.put(newKey(), VALUE, { ttlSeconds: 3600 })),
    },
    {
      name: "transaction, 32 callers on one key",
      work: (client) => repeat(32, during(seconds), () => client.transaction(countUp)),
    },
    {
      name: 'once with "rerun", 32 callers',
      work: (client) =>
        repeat(32, during(seconds), () => client.once(newKey(), () => undefined, { ifInterrupted: "rerun" })),
    },
  ];
  return uses.map((use) => rowOf("application", use));
}

/** A row warms up just before its first round, because a later row's keys or compactions would change its store. */
export function rowOf(group: string, { name, fill, prepare, work }: Use): Row<Cluster> {
  const warm = new WeakSet<Cluster>();
  return {
    name: `${group}: ${name}`,
    async measure(cluster) {
      const { endpoints } = await targetOf(cluster);
      await using client = new Client({
        endpoints,
        tls: endpoints[0]?.startsWith("https:") ? certificatesFor(endpoints[0]) : undefined,
        requestTimeoutMs: 60_000,
        dialKeepAliveTimeoutMs: 60_000,
      });
      const round = async () => {
        using _prepared = await prepare?.(client, cluster);
        return await costOf(cluster, () => work(client));
      };
      if (!warm.has(cluster)) {
        warm.add(cluster);
        await fill?.(client);
        await round();
      }
      const { perSecond, cpuUs } = await round();
      return [
        ["throughput", perSecond, "/s"],
        ["server CPU", cpuUs, "µs/op"],
      ];
    },
  };
}

export async function compact(client: Client): Promise<undefined> {
  await client.compact((await client.put("large", "")).header.revision, { physical: true });
}

async function countUp(tx: Transaction): Promise<void> {
  tx.put("contended", `${Number((await tx.getText("contended")) ?? 0) + 1}`);
}

async function readHistory(client: Client, expected: number): Promise<number> {
  const first = await client.get("history/0");
  const startRevision = (first.kvs[0] ?? assert.fail("the history is missing")).createRevision;
  let count = 0;
  for await (const { events } of client.watch("history/", { prefix: true, startRevision })) {
    count += events.length;
    if (events.some(({ kv }) => kv.keyText === `history/${expected - 1}`)) break;
  }
  return count;
}

export async function readPages(client: Client, expected: number): Promise<number> {
  let [from, revision, count] = ["listed/", 0, 0];
  for (let more = true; more;) {
    const page = await client.get(from, { rangeEnd: "listed0", limit: 500, revision });
    revision ||= page.header.revision;
    count += page.kvs.length;
    from = `${page.kvs.at(-1)?.keyText}\0`;
    more = page.more;
  }
  assert.equal(count, expected);
  return count;
}
