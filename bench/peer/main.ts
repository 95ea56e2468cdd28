// `npm run bench`: three members of Keelson and three of a peer product on this machine, measured alternately with the same client.
import { writeFileSync } from "node:fs";
import os from "node:os";
import { parseArgs } from "node:util";
import { Cluster } from "../../test/support/cluster/cluster.ts";
import { PRODUCTS, type Product } from "../../test/support/cluster/member-process.ts";
import { etcdVersion, skipWithout } from "../../test/support/system-programs.ts";
import { fail, progress, wholeNumber } from "../command-line.ts";
import { buildLibrary, CLIENT_ROWS, measureClient, measureImport } from "./client-rows.ts";
import { measureLoad } from "./load-row.ts";
import { fillKeys, LOOP_ROWS, measureRow } from "./loop-rows.ts";
import { measureOutage } from "./outage-row.ts";
import { compare, type Figure, markdownOf, tableOf } from "./report.ts";
import { measureCommand, measureStart } from "./start-rows.ts";
import { TIMELINES, timelineOf } from "./timeline.ts";
import { measureFanOut, measureWatchLatency } from "./watch-rows.ts";

const HELP = `Usage: npm run bench -- --peer etcd [--quick] [options]
       npm run bench -- --timeline put

Compares a cluster of three with a peer's on this machine: the same client program, in turns, each with its defaults.

  --peer etcd       whom to compare with; for another version put its programs first on the PATH
  --quick           short rounds, 20,000 keys: a first impression in a few minutes
  --rounds N        rounds of every row (5; quick: 2)
  --seconds N       length of a round (5; quick: 2)
  --keys N,N,...    how many keys to load (10000,100000,1000000; quick: 20000; 0: none)
  --only WORD       only the rows whose name holds the word
  --tls             clients and members of both sides all show certificates
  --timeline CALL   instead: where the time of a lone client's call goes (put, linearizable get, serializable get, range of 10,000 keys)
  --json FILE       write everything as JSON
  --markdown        print the table as Markdown

Ratios above 1 mean that keelson is better. Whether a figure means anything depends on how idle the machine is.
`;

const { values } = parseArgs({
  options: {
    peer: { type: "string", default: "etcd" },
    quick: { type: "boolean", default: false },
    rounds: { type: "string" },
    seconds: { type: "string" },
    keys: { type: "string" },
    only: { type: "string", default: "" },
    tls: { type: "boolean", default: false },
    timeline: { type: "string" },
    json: { type: "string" },
    markdown: { type: "boolean", default: false },
    help: { type: "boolean", short: "h", default: false },
  },
});

const WARM_UP_SECONDS = 2;
const { quick, tls: secure } = values;
const rounds = wholeNumber("rounds", values.rounds ?? (quick ? "2" : "5"));
const seconds = wholeNumber("seconds", values.seconds ?? (quick ? "2" : "5"));
const keys = (values.keys ?? (quick ? "20000" : "10000,100000,1000000"))
  .split(",")
  .map((text) => wholeNumber("keys", text));
const figures: Figure[] = [];

if (values.help) {
  console.log(HELP);
} else if (values.timeline !== undefined) {
  const row = TIMELINES.get(values.timeline);
  if (row === undefined) fail(`--timeline ${values.timeline}: allowed is ${[...TIMELINES.keys()].join(", ")}`);
  console.log(await timelineOf(row, seconds));
} else {
  const peer = peerOf(values.peer);
  const missing = skipWithout(peer);
  if (missing !== false) fail(missing);
  await run(peer);
}

async function run(peer: Product): Promise<void> {
  const clusters = {
    keelson: await Cluster.start({ product: "keelson", size: 3, secure }),
    peer: await Cluster.start({ product: peer, size: 3, secure }),
  };
  try {
    await warmUp(clusters);
    await runLoops(clusters);
    await runClients(clusters);
    await runWatches(clusters);
    await runStarts(clusters);
    await runOutage(clusters);
  } finally {
    await Promise.all([clusters.keelson.stop(), clusters.peer.stop()]);
  }
  await runLoads(peer);
  const compared = figures.map(compare);
  const name = peer === "etcd" ? `etcd ${etcdVersion()}` : peer;
  console.log(values.markdown ? markdownOf(compared, name) : tableOf(compared, name));
  if (values.json === undefined) return;
  const machine = { cpu: os.cpus()[0]?.model, cores: os.cpus().length, kernel: os.release(), node: process.version };
  writeFileSync(
    values.json,
    `${JSON.stringify({ peer: name, rounds, seconds, machine, figures: compared }, undefined, 2)}\n`,
  );
}

interface Pair {
  readonly keelson: Cluster;
  readonly peer: Cluster;
}

/** Measures both sides in every round. They take turns going first. */
async function inTurns<Result>(
  name: string,
  { keelson, peer }: Pair,
  measure: (cluster: Cluster) => Promise<Result>,
): Promise<{ readonly keelson: readonly Result[]; readonly peer: readonly Result[] }> {
  const results: { readonly keelson: Result[]; readonly peer: Result[] } = { keelson: [], peer: [] };
  for (let round = 0; round < rounds; round++) {
    progress(`${name}: round ${round + 1} of ${rounds}`);
    const order = round % 2 === 0 ? (["keelson", "peer"] as const) : (["peer", "keelson"] as const);
    for (const side of order) results[side].push(await measure(side === "keelson" ? keelson : peer));
  }
  return results;
}

/** The warm-up. Servers run for months, so the first seconds, which compile code and fill caches, count on neither side. */
async function warmUp({ keelson, peer }: Pair): Promise<void> {
  for (const cluster of [keelson, peer]) await fillKeys(cluster);
  for (const row of LOOP_ROWS.filter(({ name }) => name.includes(values.only))) {
    progress(`warming up: ${row.name}`);
    for (const cluster of [keelson, peer]) await measureRow(cluster, row, WARM_UP_SECONDS);
  }
}

async function runLoops(clusters: Pair): Promise<void> {
  for (const row of LOOP_ROWS.filter(({ name }) => name.includes(values.only))) {
    const results = await inTurns(row.name, clusters, (cluster) => measureRow(cluster, row, seconds));
    note(row.name, "throughput", "/s", results, ({ perSecond }) => perSecond);
    note(row.name, "p50", "ms", results, ({ p50 }) => p50);
    note(row.name, "p99", "ms", results, ({ p99 }) => p99);
    note(row.name, "members' CPU", "us/op", results, ({ serverCpu }) => serverCpu);
    note(row.name, "load generator's CPU", "us/op", results, ({ clientCpu }) => clientCpu);
    note(row.name, "failures", "", results, ({ failures }) => failures);
  }
}

async function runClients(clusters: Pair): Promise<void> {
  for (const { name, method } of CLIENT_ROWS.filter((row) => row.name.includes(values.only))) {
    const results = await inTurns(name, clusters, (cluster) => measureClient(cluster, { method, seconds }));
    note(name, "throughput", "/s", results, ({ perSecond }) => perSecond);
    note(name, "the program's CPU", "us/call", results, ({ cpu }) => cpu);
  }
  const name = "one Node program: import of the client";
  if (!name.includes(values.only)) return;
  await buildLibrary();
  note(name, "time", "ms", await inTurns(name, clusters, measureImport), (ms) => ms);
}

async function runWatches(clusters: Pair): Promise<void> {
  const rows = [
    ...[10, 100, 1000].map((watchers) => ({
      name: `watch, ${watchers.toLocaleString("en-US")} watchers of a key`,
      measure: (cluster: Cluster) => measureFanOut(cluster, { watchers, seconds }),
    })),
    {
      name: "watch, one watcher at 500 puts/s",
      measure: (cluster: Cluster) => measureWatchLatency(cluster, { rate: 500, seconds }),
    },
  ];
  for (const { name, measure } of rows.filter((row) => row.name.includes(values.only))) {
    for (const cluster of [clusters.keelson, clusters.peer]) await measure(cluster); // the warm-up
    const results = await inTurns(name, clusters, measure);
    note(name, "events", "/s", results, ({ perSecond }) => perSecond);
    note(name, "p50", "ms", results, ({ p50 }) => p50);
    note(name, "p99", "ms", results, ({ p99 }) => p99);
    note(name, "members' CPU", "us/event", results, ({ serverCpu }) => serverCpu);
  }
}

async function runStarts(clusters: Pair): Promise<void> {
  const command = "start: a command that reads a key";
  // With TLS it would need the flags for certificates.
  if (command.includes(values.only) && !secure)
    note(command, "time", "ms", await inTurns(command, clusters, measureCommand), (ms) => ms);
  const start = "start: a new member";
  if (!start.includes(values.only)) return;
  const results = await inTurns(start, clusters, ({ product }) => measureStart(product));
  note(start, "ready after", "s", results, (seconds) => seconds);
}

async function runOutage(clusters: Pair): Promise<void> {
  const name = "kill -9 of the leader";
  if (!name.includes(values.only)) return;
  const results = await inTurns(name, clusters, measureOutage);
  note(name, "no write for", "s", results, (outage) => outage);
}

async function runLoads(peer: Product): Promise<void> {
  for (const count of keys.filter((each) => each > 0)) {
    const name = `${count.toLocaleString("en-US")} keys loaded`;
    if (!name.includes(values.only)) continue;
    const load = (product: Product) =>
      measureLoad({ product, secure }, count, (done) => progress(`${name}: ${product} ${done}`));
    const results = { keelson: [await load("keelson")], peer: [await load(peer)] };
    note(name, "throughput", "/s", results, ({ perSecond }) => perSecond);
    note(name, "memory of a member", "MiB", results, ({ residentBytes }) => residentBytes / 2 ** 20, "less");
    note(name, "disk of a member", "MiB", results, ({ diskBytes }) => diskBytes / 2 ** 20, "less");
    note(name, "restart", "s", results, ({ restartSeconds }) => restartSeconds, "less");
  }
}

function note<Result>(
  row: string,
  figure: string,
  unit: string,
  results: { readonly keelson: readonly Result[]; readonly peer: readonly Result[] },
  value: (result: Result) => number,
  better: "more" | "less" = unit === "/s" ? "more" : "less",
): void {
  const [keelson, peer] = [results.keelson.map(value), results.peer.map(value)];
  figures.push({ row, figure, unit, higherIsBetter: better === "more", keelson, peer });
}

function peerOf(name: string): Product {
  const peer = PRODUCTS.find((product) => product === name);
  return peer ?? fail(`--peer ${name}: allowed is ${PRODUCTS.join(" or ")}`);
}
