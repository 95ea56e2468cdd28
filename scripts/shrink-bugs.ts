// Shrinks the failure of each injected bug, from the first seed that finds it, and prints the result: decisions,
// replicas, CPU time.
//
//   node scripts/shrink-bugs.ts [NAME...]               all bugs, or these
//     --limit SECONDS   time limit per bug (60)             --jobs N          parallel workers (2)
//     --report FILE     the results as JSON                 --keep DIRECTORY  the scenarios, as regression tests that expect "passes"
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";
import { messageOf } from "../src/base/index.ts";
import { packageVersion } from "../src/cli/package.ts";
import type { SystemName } from "../src/lab/simulator/index.ts";
import { formatScenarioFile } from "../src/lab/simulator/scenario-file/index.ts";
import { hasScenarios } from "../src/lab/systems/index.ts";
import type { ShrinkTask, ShrinkWorkerResult } from "../test/lab/simulator/replay/shrink-worker.ts";
import { plantedBugs } from "../test/mutations/catalogue/index.ts";
import type { PlantedBug } from "../test/mutations/planted-bug.ts";
import { seedsOf } from "../test/mutations/seed-block.ts";
import { inParallel } from "../test/support/in-parallel.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    limit: { type: "string", default: "60" },
    jobs: { type: "string", default: "2" },
    report: { type: "string" },
    keep: { type: "string" },
  },
});

/** The result for one bug. */
interface Row {
  readonly bug: string;
  readonly seed?: string;
  readonly rule?: string;
  readonly recorded?: number;
  readonly decisions?: number;
  readonly replicas?: number;
  readonly replays?: number;
  readonly seconds?: number;
  readonly complete?: boolean;
  /** The reason why there is no result. */
  readonly problem?: string;
}

/** The seeds to try, unless the bug's ceiling is higher. */
const SEEDS_TRIED = 200;
/** A scenario with more decisions is hard to read, so further seeds are shrunk, up to a limit. */
const MANY = 30;
const FINDS_MAX = 4;

/** The system `full` has no scenarios. */
type ShrinkableBug = PlantedBug & { readonly system?: SystemName };

const rows: Row[] = [];
const shrinkable = plantedBugs.filter((bug): bug is ShrinkableBug => hasScenarios(bug.system ?? "core"));
const bugs = shrinkable.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
await inParallel(Number(values.jobs), bugs, async (bug) => {
  const row = await measure(bug);
  rows.push(row);
  const { rule, recorded, decisions, replicas, replays, seconds, complete, problem } = row;
  const summary = `${recorded} -> ${decisions} decisions, ${replicas} replicas, ${replays} replays, ${seconds} s`;
  console.log(`${bug.name}: ${problem ?? `${rule}: ${summary}${complete ? "" : ", cut short"}`}`);
});
const sizes = rows.flatMap(({ decisions }) => (decisions === undefined ? [] : [decisions])).sort((a, b) => a - b);
const slow = rows.filter(({ complete }) => complete === false).length;
console.log(
  `${sizes.length} of ${bugs.length} shrunk: median ${sizes[sizes.length >> 1]}, most ${sizes.at(-1)}; ${slow} cut short`,
);
if (values.report !== undefined) writeFileSync(values.report, `${JSON.stringify(rows, null, 2)}\n`);

/** The smallest scenario of several seeds. Further seeds are tried only if the first scenario is long. */
async function measure(bug: ShrinkableBug): Promise<Row> {
  let seeds = seedsOf({ from: 1, count: Math.max(SEEDS_TRIED, bug.ceiling) });
  let best: Row | undefined;
  try {
    for (let found = 0; found < FINDS_MAX && (best?.decisions ?? MANY + 1) > MANY; found++) {
      const { shrunk, seeds: ran } = await inWorker({
        patches: bug.patches,
        seeds,
        system: bug.system,
        limitMs: Number(values.limit) * 1000,
      });
      if (shrunk === undefined) break;
      const row = resultRow(bug, `${seeds[ran - 1]}`, shrunk);
      seeds = seeds.slice(ran);
      if ((row.decisions ?? 0) >= (best?.decisions ?? Number.POSITIVE_INFINITY)) continue;
      best = row;
      if (values.keep !== undefined) keep(values.keep, bug, shrunk);
    }
  } catch (error) {
    return best ?? { bug: bug.name, problem: messageOf(error) };
  }
  return best ?? { bug: bug.name, problem: `not found with ${seeds.length} seeds` };
}

function resultRow({ name }: PlantedBug, seed: string, shrunk: NonNullable<ShrinkWorkerResult["shrunk"]>): Row {
  const { scenario, violation, recorded, replays, cpuMs, complete } = shrunk;
  return {
    bug: name,
    seed,
    rule: `${violation.oracle}: ${violation.rule}`,
    recorded,
    decisions: scenario.decisions.length,
    replicas: scenario.settings.nodes.length,
    replays,
    seconds: Math.round(cpuMs / 100) / 10,
    complete,
  };
}

function keep(
  directory: string,
  bug: PlantedBug,
  { scenario, violation }: NonNullable<ShrinkWorkerResult["shrunk"]>,
): void {
  mkdirSync(directory, { recursive: true });
  const remarks = [
    `This scenario violated "${violation.rule}" with an injected bug: ${bug.does}.`,
    "It must pass with the unmodified code.",
  ];
  const text = formatScenarioFile({ scenario, expect: "passes" }, { keelson: packageVersion(), remarks });
  writeFileSync(path.join(directory, `${bug.name}.scenario`), text);
}

/** A run that hangs is abandoned, and its worker is terminated. */
function inWorker(workerData: ShrinkTask): Promise<ShrinkWorkerResult> {
  const worker = new Worker(new URL("../test/lab/simulator/replay/shrink-worker.ts", import.meta.url), { workerData });
  return new Promise((resolve, reject) => {
    const deadline = setTimeout(() => end(() => reject(new Error("timed out"))), workerData.limitMs * 20);
    const end = (settle: () => void) => {
      clearTimeout(deadline);
      void worker.terminate();
      settle();
    };
    worker.on("message", (news: ShrinkWorkerResult) => end(() => resolve(news)));
    worker.on("error", (error) => end(() => reject(error)));
  });
}
