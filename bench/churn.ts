// The memory of three members under churn: keys, leases, watchers, locks and connections come and go, while the amount
// of data stays the same.
// Usage: node bench/churn.ts [--minutes 120] [--rounds-per-second 30]. Prints one line per minute.

import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Client } from "../src/index.ts";
import { Cluster } from "../test/support/cluster/cluster.ts";
import { bundlePrograms } from "./bundles.ts";
import { anonymousBytes, residentBytes } from "./peer/usage.ts";

const WORKERS = 10;
const ROUNDS_PER_CONNECTION = 20;
const COMPACTION_INTERVAL_MS = 10_000;
const MINUTE_MS = 60_000;

const { values } = parseArgs({
  options: { minutes: { type: "string", default: "120" }, "rounds-per-second": { type: "string", default: "30" } },
});
const minutes = positive("minutes");
const roundMs = (1000 * WORKERS) / positive("rounds-per-second");

bundlePrograms();
const cluster = await Cluster.start({ product: "keelson", size: 3 });
const endpoints = cluster.clientUrls;
const rounds = { begun: 0, failed: 0 };
let running = true;
const load = Promise.all([compact(), ...Array.from({ length: WORKERS }, (_, worker) => work(worker))]);
for (let minute = 1; minute <= minutes; minute++) {
  await delay(MINUTE_MS);
  const memory = `resident ${mebibytes(residentBytes)} MiB, anonymous ${mebibytes(anonymousBytes)} MiB`;
  console.log(`minute ${minute}: ${rounds.begun} rounds, ${rounds.failed} failed; ${memory}`);
}
running = false;
await load;
await cluster.stop();

async function work(worker: number): Promise<void> {
  while (running) {
    await using client = new Client({ endpoints: [cluster.member(worker % endpoints.length).clientUrl] });
    for (let made = 0; made < ROUNDS_PER_CONNECTION; made++)
      await Promise.all([round(client, rounds.begun++).catch(countFailure), delay(roundMs)]);
  }
}

/** About a dozen calls, with names that are never used again. Every tenth lease is left to expire. */
async function round(client: Client, number: number): Promise<void> {
  const prefix = `churn/${number}/`;
  const lease = await client.grantLease(30);
  const { header } = await client.put(`${prefix}a`, "v".repeat(100 + (number % 2000)), { lease: lease.id });
  for await (const _ of client.watch(prefix, { prefix: true, startRevision: header.revision })) break;
  await client.update(`${prefix}b`, () => String(number));
  await client.get(prefix, { prefix: true });
  await client.delete(`${prefix}b`);
  if (number % 4 === 0) await (await client.lock(`${prefix}lock`)).release();
  if (number % 10 !== 0) await client.revokeLease(lease.id);
}

/** Keeps one to two intervals of history. */
async function compact(): Promise<void> {
  await using client = new Client({ endpoints });
  while (running) {
    const current = await client.get("churn").catch(countFailure);
    await delay(COMPACTION_INTERVAL_MS);
    if (current !== undefined) await client.compact(current.header.revision).catch(countFailure);
  }
}

function countFailure(error: unknown): undefined {
  rounds.failed++;
  console.error(String(error));
}

function mebibytes(bytesOf: (pid: number) => number): string {
  return cluster.members.map(({ pid }) => (pid === undefined ? "down" : Math.round(bytesOf(pid) / 2 ** 20))).join(" ");
}

function positive(flag: keyof typeof values): number {
  if (!(Number(values[flag]) > 0)) throw new RangeError(`--${flag} ${values[flag]}: must be a positive number`);
  return Number(values[flag]);
}
