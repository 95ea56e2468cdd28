// `npm run bench:locks`: compares Keelson's lock with redlock on Redis, under the same load, pauses and crashes.

import { parseArgs } from "node:util";
import { median } from "../../src/base/index.ts";
import { RELEASES } from "../../test/releases/releases.ts";
import { skipWithout } from "../../test/support/system-programs.ts";
import { bundlePrograms } from "../bundles.ts";
import { fail, progress, wholeNumber } from "../command-line.ts";
import { short } from "../peer/report.ts";
import {
  crashServers,
  cycleLocks,
  killHolder,
  type Load,
  lockOccasionally,
  pauseHolder,
  SHORT_TTL_SECONDS,
  warmUp,
} from "./procedures.ts";
import { redisVersion, SERVER_COUNT } from "./servers.ts";
import { SETUPS, Side, setupOf } from "./side.ts";

const HELP = `Usage: npm run bench:locks -- [options]

Compares Keelson's lock with redlock, each on three servers on this machine, and prints a Markdown table.
Needs redis-server. With the defaults it takes about 6 minutes.

  --rounds N    rounds of every procedure (4)
  --seconds N   length of a round of load (2)
  --warm-up N   locks that each side acquires before the loads are measured (24000)
  --no-redlock  omits the redlock columns, and needs no redis-server
  --only PART   load, occasional, pause, kill or restart; may be repeated
  --beside REV  adds a column for this release, such as ${RELEASES.at(-1)}; needs the git history
`;

/** Most of the warm-up uses the fastest load. The shares add up to 1. */
const LOADS: Readonly<Record<string, Load & { readonly warmUpShare: number }>> = {
  "1 caller": { workers: 1, callersPerWorker: 1, isContended: false, warmUpShare: 0.02 },
  "32 callers, separate locks": { workers: 4, callersPerWorker: 8, isContended: false, warmUpShare: 0.84 },
  "8 callers, one lock": { workers: 4, callersPerWorker: 2, isContended: true, warmUpShare: 0.07 },
  "16 callers in one process, one lock": { workers: 1, callersPerWorker: 16, isContended: true, warmUpShare: 0.07 },
};

/** Restarts come last: a restarted member has to compile its code again. */
const PARTS = { load: runLoads, occasional: runOccasional, pause: runPauses, kill: runKills, restart: runRestarts };

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "4" },
    seconds: { type: "string", default: "2" },
    "warm-up": { type: "string", default: "24000" },
    "no-redlock": { type: "boolean", default: false },
    only: { type: "string", multiple: true, default: Object.keys(PARTS) },
    beside: { type: "string" },
    help: { type: "boolean", short: "h", default: false },
  },
});

const rounds = wholeNumber("rounds", values.rounds);
const seconds = wholeNumber("seconds", values.seconds);
const warmUpLocks = wholeNumber("warm-up", values["warm-up"]);
const sides: Side[] = [];

if (values.help) console.log(HELP);
else await run();

async function run(): Promise<void> {
  if (rounds === 0 || seconds === 0) fail("--rounds and --seconds must be at least 1");
  for (const part of values.only)
    if (!Object.hasOwn(PARTS, part)) fail(`--only ${part}: must be one of ${Object.keys(PARTS).join(", ")}`);
  const hasRedlock = !values["no-redlock"];
  const missing = hasRedlock && skipWithout("redis-server");
  if (missing !== false) fail(missing);
  const release = RELEASES.find((one) => one === values.beside);
  if (release !== values.beside) fail(`--beside ${values.beside}: must be one of ${RELEASES.join(", ")}`);
  const setups = SETUPS.filter(({ library }) => hasRedlock || library !== "redlock");
  if (release !== undefined) setups.splice(1, 0, setupOf(release));

  bundlePrograms();
  await using started = new AsyncDisposableStack();
  for (const setup of setups) sides.push(started.use(await Side.start(setup)));
  progress(`Redis ${hasRedlock ? redisVersion() : "not used"}, Node ${process.versions.node}, rounds: ${rounds}\n`);
  console.log(`| row | ${setups.map(({ name }) => name).join(" | ")} |`);
  console.log(`|---|${"---:|".repeat(setups.length)}`);
  for (const [part, runPart] of Object.entries(PARTS)) if (values.only.includes(part)) await runPart();
}

async function runLoads(): Promise<void> {
  for (const [name, load] of Object.entries(LOADS)) {
    progress(`warming up: ${name}`);
    for (const side of sides) await warmUp(side, load, warmUpLocks * load.warmUpShare);
  }
  for (const [name, load] of Object.entries(LOADS)) {
    const results = await inTurns(name, (side) => cycleLocks(side, load, seconds));
    addRow(`locks per second, ${name}`, results, (all) => formatMedian(all.map(({ perSecond }) => perSecond)));
    if (load.isContended)
      addRow(`longest wait, ${name}, ms`, results, (all) =>
        formatMedian(all.map(({ longestWaitMs }) => longestWaitMs)),
      );
  }
}

async function runOccasional(): Promise<void> {
  const results = await inTurns("an occasional lock", lockOccasionally);
  addRow("time to acquire a lock after a pause, median, ms", results, (all) => formatMedian(all.flat()));
}

async function runPauses(): Promise<void> {
  const results = await inTurns("a holder is paused", pauseHolder);
  addRow("stale writes accepted, guarded", results, (all) => formatCount(all.map(({ guarded }) => guarded)));
  addRow("stale writes accepted, unguarded", results, (all) => formatCount(all.map(({ plain }) => plain)));
}

async function runKills(): Promise<void> {
  const results = await inTurns("a holder is killed", killHolder);
  const row = `takeover time after the holder is killed (TTL ${SHORT_TTL_SECONDS} s)`;
  addRow(`${row}, median, s`, results, (all) => formatMedian(all.flat()));
  addRow(`${row}, maximum, s`, results, (all) => short(Math.max(...all.flat())));
}

async function runRestarts(): Promise<void> {
  for (const count of [1, SERVER_COUNT]) {
    const name = `${count} of ${SERVER_COUNT} servers restarted`;
    addRow(`two holders, ${name}`, await inTurns(name, (side) => crashServers(side, count)), formatCount);
  }
}

/** Returns the results of all rounds for each product. The order of the products rotates between rounds. */
async function inTurns<Result>(name: string, measure: (side: Side) => Promise<Result>): Promise<Result[][]> {
  const turns = sides.map((side) => ({ side, results: [] as Result[] }));
  for (let round = 0; round < rounds; round++) {
    progress(`${name}: round ${round + 1} of ${rounds}`);
    const first = round % turns.length;
    for (const { side, results } of [...turns.slice(first), ...turns.slice(0, first)])
      results.push(await measure(side));
  }
  return turns.map(({ results }) => results);
}

function addRow<Result>(name: string, results: readonly Result[][], cellOf: (all: Result[]) => string): void {
  console.log(`| ${[name, ...results.map(cellOf)].join(" | ")} |`);
}

function formatMedian(samples: readonly number[]): string {
  return short(median(samples) ?? Number.NaN);
}

function formatCount(outcomes: readonly boolean[]): string {
  return `${outcomes.filter(Boolean).length} of ${outcomes.length}`;
}
