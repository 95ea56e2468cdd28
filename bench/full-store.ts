// A store at its quota: fills three members with small keys in random order. Then it reads all keys in one range, takes
// a backup, restarts a follower and adds a member. Writes continue while the member joins. Exits with status 1 if this
// checkout's cluster had an election, or sent the new member more than one snapshot.
//
//   node bench/full-store.ts [--keys 7000000] [--sides keelson,etcd] [--restarts 3] [--writes-per-second 1000]
//
// A side is `keelson`, `etcd`, the version of the previous release, or the directory of another release after its
// `npm run setup`. The sides take turns restarting, so all their clusters must fit in memory together. The default number
// of keys fills 99 % of the default quota. With fewer than 16,000 keys, a new member may receive the log instead of the
// store.
//
// Each row shows the members that do the work of a step: their mean CPU time, and the maximum of the other figures. The
// memory leaves out mapped files. The restart row shows the round with the median time, and the elections of all rounds.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Client, op } from "../src/client/index.ts";
import { Cluster, type ClusterOptions } from "../test/support/cluster/cluster.ts";
import type { MemberProcess } from "../test/support/cluster/member-process.ts";
import { eventually } from "../test/support/eventually.ts";
import { ROOT } from "../test/support/repository.ts";
import { bundlePrograms } from "./bundles.ts";
import { fail, wholeNumber } from "./command-line.ts";
import { short } from "./peer/report.ts";
import { encodeRange, keyOf } from "./peer/requests.ts";
import { orderInRound } from "./peer/row.ts";
import { anonymousBytes, cpuSeconds } from "./peer/usage.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "./previous-release.ts";
import { repeat, times } from "./repeat.ts";
import { Turns } from "./turns.ts";

const VALUE = new Uint8Array(256).fill(0x61);
const PUTS_PER_TXN = 100;
const WRITERS = 8;
/** The writes during the join overwrite this many keys, and at most as many are in flight. */
const LOAD_KEYS = 256;
const LOAD_VALUE = new Uint8Array(16);
/** By default, a member compacts its log at 15,000 entries. */
const COMPACTING_WRITES = 16_000;
const SAMPLE_MS = 100;
/** Members commit their last rows within this time. */
const SETTLE_MS = 2000;
const STEP_MS_MAX = 1_800_000;
const WINDOW_BYTES = 2 ** 24;
/**
 * etcd's quota counts file pages, so it must be higher. The low snapshot count makes etcd send the new member a
 * snapshot instead of its log.
 */
const ETCD_FLAGS = ["--quota-backend-bytes", "8000000000", "--snapshot-count", "2000"];

/** The members that a step measures, by the name of their row. */
type Rows = Readonly<Record<string, readonly MemberProcess[]>>;

interface Side {
  readonly name: string;
  readonly options: ClusterOptions;
  readonly cluster: Cluster;
}

interface StepResult {
  readonly seconds: number;
  readonly elections: number;
  /** The name and the formatted values of each row. */
  readonly readings: readonly (readonly string[])[];
}

const { values: flags } = parseArgs({
  options: {
    keys: { type: "string", default: "7000000" },
    sides: { type: "string", default: "keelson,etcd" },
    restarts: { type: "string", default: "3" },
    "writes-per-second": { type: "string", default: "1000" },
  },
});
const keys = wholeNumber("keys", flags.keys);
const writesPerSecond = wholeNumber("writes-per-second", flags["writes-per-second"]);
const restarts = wholeNumber("restarts", flags.restarts);
if (restarts % 2 === 0) fail(`--restarts ${restarts}: must be odd, so that one round has the median time`);
// Build the release first, because Turns loads its probe into every Node.js process that starts later.
const products = flags.sides.split(",").map((name) => ({ name, options: optionsOf(name) }));
const notes: string[] = [];
const turns = new Turns();

console.log(`${keys} keys of 16 bytes, values of ${VALUE.length}\n`);
console.log(
  "| product | step | seconds | CPU per key, µs | longest event loop iteration, ms of CPU | memory before, MiB | peak memory, MiB | elections |",
);
console.log("|---|---|---:|---:|---:|---:|---:|---:|");
await run();
console.log(`\n${notes.join("\n")}`);

async function run(): Promise<void> {
  await using clusters = new AsyncDisposableStack();
  const sides: Side[] = [];
  for (const product of products) {
    const side = { ...product, cluster: clusters.use(await Cluster.start({ ...product.options, size: 3 })) };
    await loadAndRead(side);
    sides.push(side);
  }
  await restartInTurns(sides);
  for (const side of sides) {
    await addMember(side);
    // Otherwise the cluster's background work could slow down the next side.
    await Promise.all(side.cluster.members.map((member) => member.kill()));
  }
}

async function loadAndRead(side: Side): Promise<void> {
  const { cluster } = side;
  await step(side, { load: cluster.members }, () => fill(cluster));
  const reader = cluster.member(await cluster.leader());
  await step(side, { "read all keys": [reader] }, () => download(reader, "KV/Range", encodeRange(2 ** 32)));
  await step(side, { backup: [reader] }, () => download(reader, "Maintenance/Snapshot", new Uint8Array(5)));
}

/** Alternates between the sides, so that a change in the machine's speed affects all sides alike. */
async function restartInTurns(sides: readonly Side[]): Promise<void> {
  const series = sides.map((side) => ({ side, rounds: [] as StepResult[] }));
  for (let round = 0; round < restarts; round++)
    for (const { side, rounds } of orderInRound(series, round)) rounds.push(await restartFollower(side.cluster));
  for (const { side, rounds } of series) {
    const median = rounds.toSorted((one, other) => one.seconds - other.seconds)[(restarts - 1) / 2];
    assert.ok(median !== undefined);
    report(side, { ...median, elections: rounds.reduce((sum, { elections }) => sum + elections, 0) });
    notes.push(`${side.name}: seconds of each restart: ${rounds.map(({ seconds }) => short(seconds)).join(", ")}`);
  }
}

async function restartFollower(cluster: Cluster): Promise<StepResult> {
  const follower = cluster.member(((await cluster.leader()) + 1) % 3);
  await follower.kill();
  return measure(cluster, { restart: [follower] }, () => start(follower));
}

async function addMember(side: Side): Promise<void> {
  const { name, options, cluster } = side;
  await using client = new Client({ endpoints: cluster.clientUrls });
  const write = (number: number) => client.put(`load/${number % LOAD_KEYS}`, LOAD_VALUE);
  // Otherwise the new member of a small cluster would receive the log instead of a snapshot.
  await repeat(LOAD_KEYS, times(Math.min(keys, COMPACTING_WRITES)), write);

  const joiner = await cluster.createJoiner("m4");
  joiner.checkout = options.checkout;
  joiner.addFlags(...(options.flags ?? []));
  const sender = cluster.member(await cluster.leader());
  // The request is rejected until the restarted member has been connected for a few seconds.
  await eventually("the member is added", () => post(sender, "cluster/member/add", { peerURLs: [joiner.peerUrl] }));
  const load = await underLoad(write, () =>
    step(side, { "add a member": [joiner], "add a member (leader)": [sender] }, () => start(joiner)),
  );
  const snapshots = await snapshotsReceived(joiner);
  if (snapshots > 1 && name === "keelson") process.exitCode = 1;
  notes.push(`${name}: the new member caught up under ${load}; snapshots: ${snapshots}`);
}

/** Calls `write` at the requested rate until `work` has finished. Returns a description of the achieved load. */
async function underLoad(write: (number: number) => Promise<unknown>, work: () => Promise<void>): Promise<string> {
  const began = performance.now();
  let [acknowledged, errors] = [0, 0];
  let isWriting = writesPerSecond > 0;
  const writeOnSchedule = async (number: number): Promise<void> => {
    await delay(Math.max(0, began + (1000 * number) / writesPerSecond - performance.now()));
    await write(number).then(
      () => acknowledged++,
      () => errors++,
    );
  };
  const writers = repeat(Math.min(LOAD_KEYS, writesPerSecond), () => isWriting, writeOnSchedule);
  try {
    await work();
    const rate = Math.round((1000 * acknowledged) / (performance.now() - began));
    return `${rate} writes per second (${writesPerSecond} requested, ${errors} errors)`;
  } finally {
    isWriting = false;
    await writers;
  }
}

/** Includes aborted transfers, and one that is still in progress. */
async function snapshotsReceived({ clientUrl }: MemberProcess): Promise<number> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  const series = metrics.matchAll(/^etcd_network_snapshot_receive_(?:success|failures|inflights_total)\{.*\} (\d+)$/gm);
  return [...series].reduce((sum, [, count]) => sum + Number(count), 0);
}

function optionsOf(side: string): ClusterOptions {
  if (side === "etcd") return { product: "etcd", flags: ETCD_FLAGS };
  if (side === PREVIOUS_RELEASE.version) return { product: "keelson", checkout: buildPreviousRelease() };
  const checkout = side === "keelson" ? ROOT : path.resolve(side);
  bundlePrograms(checkout);
  return { product: "keelson", checkout };
}

async function step(side: Side, rows: Rows, work: () => Promise<unknown>): Promise<void> {
  report(side, await measure(side.cluster, rows, work));
}

async function measure(cluster: Cluster, rows: Rows, work: () => Promise<unknown>): Promise<StepResult> {
  const termBefore = await termOf(cluster);
  const meters = await Promise.all(Object.entries(rows).map(([name, members]) => startMeter(name, members)));
  const began = performance.now();
  await work();
  const seconds = (performance.now() - began) / 1000;
  const readings = await Promise.all(meters.map((stop) => stop()));
  return { seconds, readings, elections: (await termOf(cluster)) - termBefore };
}

function report(side: Side, { seconds, elections, readings }: StepResult): void {
  if (elections > 0 && side.name === "keelson") process.exitCode = 1;
  for (const [name, ...figures] of readings)
    console.log(`| ${[side.name, name, short(seconds), ...figures, elections].join(" | ")} |`);
}

/**
 * Starts a measurement. The returned function stops it and returns the row's name and values. Members may start during
 * the measurement.
 */
async function startMeter(name: string, members: readonly MemberProcess[]): Promise<() => Promise<readonly string[]>> {
  const cpu = () => cpuSeconds(members.map(({ pid }) => pid)) / members.length;
  const mebibytes = () =>
    Math.max(...members.map(({ pid }) => (pid === undefined ? 0 : anonymousBytes(pid)))) / 2 ** 20;
  const longestTurnMs = async () => {
    const probed = members.filter(({ product, isRunning }) => product === "keelson" && isRunning);
    return Math.max(...(await Promise.all(probed.map((member) => turns.longestMs(member)))));
  };
  await longestTurnMs();
  const before = { cpu: cpu(), memory: mebibytes() };
  let peak = before.memory;
  const sampler = setInterval(() => {
    peak = Math.max(peak, mebibytes());
  }, SAMPLE_MS).unref();
  return async () => {
    clearInterval(sampler);
    const microseconds = (1e6 * (cpu() - before.cpu)) / keys;
    return [name, ...[microseconds, await longestTurnMs(), before.memory, peak].map(short)];
  };
}

async function fill(cluster: Cluster): Promise<void> {
  const client = new Client({ endpoints: cluster.clientUrls });
  await repeat(WRITERS, times(keys / PUTS_PER_TXN), (txn) => {
    const first = txn * PUTS_PER_TXN;
    const length = Math.min(PUTS_PER_TXN, keys - first);
    // An odd factor permutes the numbers below 2^32.
    const puts = Array.from({ length }, (_, at) => op.put(keyOf(Math.imul(first + at, 2654435761) >>> 0), VALUE));
    // An election may fail a transaction.
    return eventually("the keys are put", () =>
      client
        .txn()
        .do(...puts)
        .commit(),
    );
  });
  await client.close();
  await Promise.all(cluster.members.map(serving));
  await delay(SETTLE_MS);
}

/** Calls a method whose responses hold every value, and drops them as they arrive. */
async function download({ clientUrl }: MemberProcess, method: string, request: Uint8Array): Promise<void> {
  const session = connect(clientUrl, { settings: { initialWindowSize: WINDOW_BYTES } });
  await once(session, "connect");
  session.setLocalWindowSize(WINDOW_BYTES);
  const headers = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
  const call = session.request({ ...headers, ":path": `/etcdserverpb.${method}` });
  let bytes = 0;
  call.on("data", (chunk: Uint8Array) => {
    bytes += chunk.length;
  });
  await once(call.end(request), "end");
  session.close();
  if (bytes < keys * VALUE.length) throw new Error(`${method} returned only ${bytes} bytes`);
}

/**
 * Starts a member and waits until it serves reads. The event loop iteration in which Node loads the code is excluded
 * from the measurement. That iteration is over once /livez responds, which is before the member reads its files.
 */
async function start(member: MemberProcess): Promise<void> {
  member.start();
  await eventually(`${member.name} responds`, async () => (await fetch(`${member.clientUrl}/livez`)).text(), {
    timeoutMs: STEP_MS_MAX,
  });
  if (member.product === "keelson") await turns.longestMs(member);
  await serving(member);
}

/** Waits until the member has all keys, which a linearizable read proves. */
async function serving(member: MemberProcess): Promise<void> {
  const read = async () => !member.isRunning || post(member, "kv/range", { key: btoa("key") });
  await eventually(`${member.name} serves a read`, read, { timeoutMs: STEP_MS_MAX });
  if (!member.isRunning) throw new Error(`${member.name} has exited`);
}

async function termOf({ members }: Cluster): Promise<number> {
  const running = members.filter(({ isRunning }) => isRunning);
  const statuses = await Promise.all(running.map((member) => post(member, "maintenance/status", {})));
  return Math.max(...statuses.map(({ raftTerm }) => Number(raftTerm)));
}

async function post({ clientUrl }: MemberProcess, route: string, request: object): Promise<Record<string, unknown>> {
  const response = await fetch(`${clientUrl}/v3/${route}`, { method: "POST", body: JSON.stringify(request) });
  if (!response.ok) throw new Error(`${route}: ${await response.text()}`);
  return (await response.json()) as Record<string, unknown>;
}
