// Compares this checkout with an earlier release, in alternating rounds. Most rows use a single member, and more keys
// than the record cache holds, so that the storage engine has the largest possible effect. full-store.ts compares the
// restart times of new, cached stores. Needs Linux.
//
//   node bench/storage.ts [--release DIR] [--keys 200000] [--rounds 5] [--seconds 5] [--only WORD] [--json FILE]
//
// By default, the benchmark builds the previous release. DIR is a checkout of another release, after `npm run setup`.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Client } from "../src/client/index.ts";
import { Cluster } from "../test/support/cluster/cluster.ts";
import type { MemberProcess } from "../test/support/cluster/member-process.ts";
import { ROOT } from "../test/support/repository.ts";
import { temporaryDirectory } from "../test/support/temporary-directory.ts";
import { ageStore, restartCold } from "./aged-store.ts";
import { bundlePackage } from "./bundles.ts";
import { positiveNumber, wholeNumber } from "./command-line.ts";
import { fill, IN_FLIGHT } from "./peer/fill.ts";
import { type LoopRow, loopRow, measureRow, unary } from "./peer/loop-rows.ts";
import { compare, markdownOf } from "./peer/report.ts";
import { encodeGet, encodeRange, keyOf, METHODS } from "./peer/requests.ts";
import { measureInTurns, type Reading, type Row } from "./peer/row.ts";
import { connectTo, type Loop } from "./peer/throughput.ts";
import { residentBytes, writtenBytes } from "./peer/usage.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "./previous-release.ts";

const MIB = 1024 * 1024;
/** The aged store has this share of --keys, because its values are larger. By default, it has about 100 MiB. */
const AGED_SHARE = 1 / 25;
/** The store commits each of these puts separately. */
const OCCASIONAL_PUTS = { count: 3, intervalMs: 1500 };
const OPEN_PROGRAM = `
  const beganMs = performance.now();
  const { open } = await import("keelson/embedded");
  const db = await open({ dir: process.argv[1] });
  const openMs = performance.now() - beganMs;
  await db.put("key", "value");
  await db.stop();
  console.log(JSON.stringify([openMs, performance.now() - beganMs]));`;

const { values: flags } = parseArgs({
  options: {
    release: { type: "string" },
    keys: { type: "string", default: "200000" },
    rounds: { type: "string", default: "5" },
    seconds: { type: "string", default: "5" },
    json: { type: "string" },
    only: { type: "string", default: "" },
  },
});
const keys = wholeNumber("keys", flags.keys);
const rounds = wholeNumber("rounds", flags.rounds);
const seconds = positiveNumber("seconds", flags.seconds);
const release = path.resolve(flags.release ?? buildPreviousRelease());
const peer = flags.release ?? `Keelson ${PREVIOUS_RELEASE.version}`;
const cacheHome = temporaryDirectory();
bundlePackage();
if (flags.release !== undefined) bundlePackage(release);

await using servers = new AsyncDisposableStack();
const filledClusters = new Map<string, Cluster>();

const scatteredGets = Array.from({ length: keys }, (_, at) =>
  encodeGet(keyOf((at * 7919) % keys), { serializable: false }),
);
const largeValue = new Uint8Array(100_000).fill(0x61);

/** Each compared version is identified by the directory of its checkout. */
const ROWS: readonly Row<string>[] = [
  { name: "embedded open", warmUp: measureOpen, measure: measureOpen },
  { name: "idle member", measure: measureIdle },
  writeRow({ ...loopRow("put, 1 client"), name: "put, 1 client, 3 members" }, { size: 3 }),
  writeRow(loopRow("put, 100 clients")),
  writeRow({ name: "put of 100 KB, 10 clients", clients: 10, prepare: prepareLargePuts }),
  readRow({ name: "uncached get, 100 clients", clients: 100, prepare: unary(METHODS.range, scatteredGets) }),
  readRow(loopRow("range of 10,000 keys, 1 client")),
  readRow({ name: "uncached range of 50,000 keys", clients: 1, prepare: unary(METHODS.range, [encodeRange(50_000)]) }),
  { name: "occasional put of 256 bytes", measure: measureOccasionalPuts },
  { name: "aged store with values of 2 to 20 KB", measure: measureAgedStore },
];

const chosen = ROWS.filter(({ name }) => name.includes(flags.only));
const sides = { keelson: ROOT, peers: new Map([[peer, release]]) };
const figures = await measureInTurns(chosen, sides, { rounds, onRow: () => undefined });
const compared = figures.map(compare);
console.log(markdownOf(compared));
if (flags.json !== undefined) writeFileSync(flags.json, JSON.stringify({ peer, figures: compared }));

/** Returns the side's cluster with `keys` keys, which is created at the first call. */
async function filled(checkout: string): Promise<Cluster> {
  const existing = filledClusters.get(checkout);
  if (existing !== undefined) return existing;
  const cluster = servers.use(await Cluster.start({ product: "keelson", checkout }));
  const connections = await connectTo(cluster, IN_FLIGHT);
  await fill(connections, keys);
  for (const connection of connections) connection.close();
  filledClusters.set(checkout, cluster);
  return cluster;
}

/** Each round has a new cluster, so that the faster side does not get a larger store. */
function writeRow(row: LoopRow, { size = 1 } = {}): Row<string> {
  return {
    name: row.name,
    async measure(checkout) {
      await using cluster = await Cluster.start({ product: "keelson", checkout, size });
      await measureRow(cluster, row, Math.min(seconds, 2));
      return await measureThroughput(cluster, row);
    },
  };
}

/** Uses the client library, because the lean client sends only requests that fit into one frame. */
async function prepareLargePuts({ clientUrls }: Cluster): Promise<Loop["call"]> {
  const client = servers.use(new Client({ endpoints: clientUrls }));
  return (_connection, { call, done }) => void client.put(keyOf(call % 100), largeValue).then(() => done(true));
}

function readRow(row: LoopRow): Row<string> {
  const measure = async (checkout: string) => measureThroughput(await filled(checkout), row);
  return { name: row.name, warmUp: measure, measure };
}

async function measureThroughput(cluster: Cluster, row: LoopRow): Promise<Reading[]> {
  const { perSecond, serverCpu, failures } = await measureRow(cluster, row, seconds);
  assert.equal(failures, 0, `${row.name}: requests have failed`);
  return [
    ["throughput", perSecond, "/s"],
    ["server CPU", serverCpu, "µs/op"],
  ];
}

async function measureOpen(checkout: string): Promise<Reading[]> {
  const words = ["--input-type=module", "-e", OPEN_PROGRAM, temporaryDirectory()];
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, XDG_CACHE_HOME: cacheHome };
  return ["new", "existing"].flatMap((kind): Reading[] => {
    const output = execFileSync(process.execPath, words, { cwd: checkout, env, encoding: "utf8" });
    const [openMs, totalMs] = JSON.parse(output);
    return [
      [`${kind} directory`, openMs, "ms"],
      [`${kind} directory, with a put and stop`, totalMs, "ms"],
    ];
  });
}

async function measureIdle(checkout: string): Promise<Reading[]> {
  await using cluster = await Cluster.start({ product: "keelson", checkout });
  await delay(1000 * seconds);
  return [["memory", residentBytes(pidOf(cluster.member(0))) / MIB, "MiB"]];
}

async function measureOccasionalPuts(checkout: string): Promise<Reading[]> {
  await using cluster = await Cluster.start({ product: "keelson", checkout });
  await using client = new Client({ endpoints: cluster.clientUrls });
  const pid = pidOf(cluster.member(0));
  const { count, intervalMs } = OCCASIONAL_PUTS;
  await delay(intervalMs);
  const bytesBefore = writtenBytes(pid);
  for (let put = 0; put < count; put++) {
    await client.put("key", new Uint8Array(256));
    await delay(intervalMs);
  }
  return [["written per put", (writtenBytes(pid) - bytesBefore) / count / 1000, "KB"]];
}

async function measureAgedStore(checkout: string): Promise<Reading[]> {
  await using cluster = await Cluster.start({ product: "keelson", checkout });
  const member = cluster.member(0);
  const bytesBefore = writtenBytes(pidOf(member));
  const puts = await ageStore(cluster, Math.ceil(AGED_SHARE * keys));
  const bytes = writtenBytes(pidOf(member)) - bytesBefore;
  const restart = await restartCold(member);
  return [
    ["written per put, with compactions", bytes / puts / 1000, "KB"],
    ["restart with a cold page cache", restart.seconds, "s"],
    ["main thread during that restart", restart.waits, "waits"],
  ];
}

function pidOf({ name, pid }: MemberProcess): number {
  return pid ?? assert.fail(`${name} has exited`);
}
