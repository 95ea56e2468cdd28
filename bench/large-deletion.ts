// Deletes many watched keys in a three-member cluster, by range and by revoking their lease, and then compacts them.
// Prints the number of elections and the longest event loop iteration in each phase. Exits with status 1 if there was
// an election.
//
//   node bench/large-deletion.ts [--keys 1000000] [--watchers 1] [--only range|lease|ttl]
//
// With `--only ttl`, it instead puts keys with a TTL, and measures how late the last of them is deleted.
//
// On each member, the key range is split evenly among the watchers.

import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Client, op } from "../src/client/index.ts";
import { Cluster } from "../test/support/cluster/cluster.ts";
import type { MemberProcess } from "../test/support/cluster/member-process.ts";
import { bundlePrograms } from "./bundles.ts";
import { LeanClient } from "./peer/lean-client.ts";
import { encodeWatch, eventsIn, keyOf, METHODS } from "./peer/requests.ts";
import { repeat, times } from "./repeat.ts";
import { Turns } from "./turns.ts";

const PUTS_PER_TXN = 125;
const WRITERS = 8;
const POLL_MS = 50;

const { values: flags } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    watchers: { type: "string", default: "1" },
    only: { type: "string" },
  },
});
const keys = Number(flags.keys);
const watchers = Number(flags.watchers);

bundlePrograms();
const turns = new Turns();
const cluster = await Cluster.start({ product: "keelson", size: 3 });
const client = new Client({ endpoints: cluster.clientUrls });
try {
  console.log(`${keys} keys, ${watchers} watcher(s) on each member`);
  console.log(
    "| phase | seconds | elections | longest event loop iteration per member, ms of CPU |\n|---|---:|---:|---|",
  );
  if ((flags.only ?? "range") === "range") await run("delete the range", { isLeased: false });
  if ((flags.only ?? "lease") === "lease") await run("revoke the lease", { isLeased: true });
  if (flags.only === "ttl") await expire();
  console.log("\ndone");
} finally {
  await client.close();
  await cluster.stop();
}

async function run(name: string, { isLeased }: { readonly isLeased: boolean }): Promise<void> {
  const lease = isLeased ? await post(0, "lease/grant", { TTL: 3600 }).then(({ ID }) => String(ID)) : undefined;
  await phase("put the keys", () => fill(lease === undefined ? {} : { lease: BigInt(lease) }));
  if (lease !== undefined)
    await phase("list the lease's keys", () => post(0, "lease/timetolive", { ID: lease, keys: true }));
  const watches = await Promise.all(cluster.members.map(watch));
  await phase(name, async () => {
    const range = { key: base64(keyOf(0)), range_end: base64(keyOf(keys)) };
    // The request may time out before the deletion finishes, so the watch events confirm its completion.
    await (lease === undefined ? post(0, "kv/deleterange", range) : post(0, "lease/revoke", { ID: lease }));
    await Promise.all(watches.map(({ done }) => done));
  });
  await phase("compact", async () => {
    const { header } = await client.put("other", ""); // a compaction keeps the deletions of its own revision
    await post(0, "kv/compaction", { revision: String(header.revision) });
    for (const member of cluster.members)
      while ((await metric(member, "etcd_mvcc_db_total_size_in_use_in_bytes")) > 2 ** 20) await delay(10 * POLL_MS);
  });
}

/**
 * Measures TTL expiry. All keys exist at the same time, and expire at the rate at which they were put. A trial run with
 * a tenth of the keys determines the TTL that this requires.
 */
async function expire(): Promise<void> {
  const put = (count: number, ttlSeconds: number) =>
    repeat(WRITERS, times(count / PUTS_PER_TXN), (txn) =>
      client.transaction((tx) => {
        for (let at = 0; at < PUTS_PER_TXN; at++) tx.put(keyOf(txn * PUTS_PER_TXN + at), "value", { ttlSeconds });
      }),
    );
  const count = async () => (await client.get(keyOf(0), { rangeEnd: keyOf(keys), countOnly: true })).count;
  const began = performance.now();
  await put(keys / 10, 3600);
  const ttlSeconds = 2 + Math.ceil((10 * (performance.now() - began)) / 1000);
  let dueAt = 0;
  await phase(`put the keys with a TTL of ${ttlSeconds} s`, async () => {
    await put(keys, ttlSeconds);
    dueAt = performance.now() + 1000 * ttlSeconds;
  });
  await phase(`wait for the last deadline of ${await count()} keys`, () => delay(dueAt - performance.now()));
  await phase(
    "wait until all keys are deleted",
    async () => {
      while ((await count()) > 0) await delay(POLL_MS);
    },
    dueAt,
  );
}

async function fill(options: { readonly lease?: bigint }): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const length = Math.min(PUTS_PER_TXN, keys - next);
      const puts = Array.from({ length }, () => op.put(keyOf(next++), "value", options));
      await client
        .txn()
        .do(...puts)
        .commit();
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  for (const index of cluster.members.keys()) await post(index, "kv/range", { key: base64(keyOf(0)) });
}

/** Resolves when the member's watchers exist. They are `done` when they have an event for every key. */
async function watch({ clientUrl }: MemberProcess): Promise<{ readonly done: Promise<void> }> {
  const connection = await LeanClient.connect(clientUrl);
  const created = Promise.withResolvers<void>();
  const done = Promise.withResolvers<void>();
  let responses = 0;
  let events = 0;
  const send = connection.stream(METHODS.watch, {
    message(bytes) {
      events += eventsIn(bytes);
      if (++responses === watchers) created.resolve();
      if (events === keys) done.resolve();
    },
    ended: (status) => done.reject(new Error(`the watch of ${clientUrl} ended with status ${status}`)),
  });
  const boundary = (watcher: number): Uint8Array => keyOf(Math.floor((watcher * keys) / watchers));
  for (let watcher = 0; watcher < watchers; watcher++) send(encodeWatch(boundary(watcher), boundary(watcher + 1)));
  await Promise.race([created.promise, done.promise]);
  return { done: done.promise.finally(() => connection.close()) };
}

async function phase(name: string, work: () => Promise<unknown>, since?: number): Promise<void> {
  const termBefore = await term();
  const longestTurns = () => Promise.all(cluster.members.map((member) => turns.longestMs(member)));
  await longestTurns();
  const began = since ?? performance.now();
  await work();
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  const longestMs = await longestTurns();
  const elections = (await term()) - termBefore;
  if (elections > 0) process.exitCode = 1;
  console.log(`| ${name} | ${seconds} | ${elections} | ${longestMs.join(", ")} |`);
}

async function term(): Promise<number> {
  const statuses = await Promise.all(cluster.members.map((_, index) => post(index, "maintenance/status", {})));
  return Math.max(...statuses.map(({ raftTerm }) => Number(raftTerm)));
}

async function metric({ clientUrl }: MemberProcess, name: string): Promise<number> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)`, "m").exec(text)?.[1]);
}

async function post(member: number, route: string, request: object): Promise<Record<string, unknown>> {
  const url = `${cluster.member(member).clientUrl}/v3/${route}`;
  const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
  const answer = (await response.json()) as Record<string, unknown>;
  if (!response.ok) console.log(`${route}: ${answer["message"]}`);
  return answer;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}
