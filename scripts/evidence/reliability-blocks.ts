// The generated parts of docs/evidence/reliability.md. Further figures are only in results.json.
import assert from "node:assert/strict";
import type { JoinCounterName } from "../../src/lab/join/coverage-counters.ts";
import { grouped, markdownTable, type Page } from "./blocks.ts";
import type { Campaign } from "./campaign-part.ts";
import type { Printed } from "./part.ts";
import { cellOf, numberIn, type Tabulated } from "./printed-table.ts";
import type { ReliabilityResults } from "./reliability-parts.ts";

const CAMPAIGNS = ["members", "full", "join", "core", "twice"] as const;
const RUNS = ["exhaustive", "kills", "network", "soak", "unattended", "differential"] as const;
const ANY_EXCLUSION = "runs with an exclusion" satisfies JoinCounterName;

export const RELIABILITY_PAGE: Page<ReliabilityResults> = {
  name: "reliability",
  blocks: [
    { name: "summary", needs: [...CAMPAIGNS, ...RUNS], write: summary },
    { name: "simulation", needs: CAMPAIGNS, write: simulation },
    { name: "coverage", needs: ["coverage"], write: codeCoverage },
    { name: "endurance", needs: ["endurance"], write: enduranceRun },
    { name: "programs", needs: ["programs"], write: applicationBugs },
  ],
};

function summary(results: ReliabilityResults): string[] {
  const { exhaustive, kills, network, soak, unattended, differential } = results;
  const total = (of: (campaign: Campaign) => number): string =>
    grouped(CAMPAIGNS.reduce((sum, name) => sum + of(results[name]), 0));
  const count = (run: Printed, pattern: RegExp): string => grouped(find(run, pattern));
  const violations = (run: Printed): string => count(run, /^violations: (\d+)/);
  const operations = (run: Printed): string => `${count(run, /^operations: (\d+)/)} operations`;
  const failed = ({ hasFailed }: Printed | Tabulated): string => (hasFailed ? "1" : "0");
  const ifMeasured = <Result>(run: Result | undefined, cells: (run: Result) => string[]): string[] =>
    run === undefined ? ["not measured yet", ""] : cells(run);
  const rows = [
    ["deterministic simulation", `${total(({ totals }) => totals.runs)} runs`, total(({ totals }) => totals.failing)],
    [
      "exhaustive search of the Raft core",
      `${find(exhaustive, /([\d,]+) states/)} states, with up to ${find(exhaustive, /up to ([^;]+);/)}`,
      failed(exhaustive),
    ],
    ["real cluster with crashes", operations(kills), violations(kills)],
    ["real cluster with network faults", operations(network), violations(network)],
    [
      "client soak test",
      `${count(soak, /^writes: (\d+)/)} writes and ${count(soak, /^locks: (\d+)/)} locks from ${count(soak, /(\d+) programs, /)} clients`,
      violations(soak),
    ],
    [
      "unattended operation test",
      `${count(unattended, /: (\d+) events in /)} incidents in ${count(unattended, / events in (\d+) s/)} s`,
      violations(unattended),
    ],
    [
      "endurance test",
      ...ifMeasured(results.endurance, (run) => [
        `${count(run, /^acknowledged: (\d+) MiB/)} MiB written in ${count(run, / events in (\d+) s/)} s`,
        violations(run),
      ]),
    ],
    [
      "storage engine test",
      ...ifMeasured(results.engine, (run) => [`${count(run, /^commits: (\d+)/)} commits`, failed(run)]),
    ],
    [
      "workers under pm2",
      ...ifMeasured(results.pm2, (run) => [`${rowOf(run, "acknowledged writes")[1]} writes`, failed(run)]),
    ],
    [
      `differential test against ${differential.peer}`,
      `${count(differential, /(\d+) answers compared in /)} responses`,
      count(differential, /(\d+) differences$/),
    ],
  ];
  return [markdownTable(["test", "checked", "violations"], rows)];
}

function simulation(results: ReliabilityResults): string[] {
  const gaps = CAMPAIGNS.map((name) => `${results[name].gaps.length} in \`${name}\``);
  const { runs, coverage } = results.join.totals;
  const excluded = coverage[ANY_EXCLUSION] ?? assert.fail(`join has no counter "${ANY_EXCLUSION}"`);
  const failures = CAMPAIGNS.flatMap((name) =>
    [...Map.groupBy(results[name].totals.failures, ({ rule }) => rule)].map(
      ([rule, [first]]) => `- \`${name}\` violates the rule "${rule}", first with seed ${first?.seed}.`,
    ),
  );
  const lines = [
    `- Coverage gaps: ${gaps.join(", ")}.`,
    `- Of the ${grouped(runs)} \`join\` runs, ${grouped(excluded)} had at least one exclusion.`,
    ...failures,
  ];
  return [lines.join("\n")];
}

function codeCoverage({ coverage }: ReliabilityResults): string[] {
  const reached = (folder: string): string => cellOf(coverage, rowOf(coverage, folder), "reached").replace(" ", "");
  const total = `The seeds reached ${reached("all")} of the measured lines`;
  return [`${total}, and ${reached("db/adapters")} of the adapters for the real disk and storage engine.`];
}

function enduranceRun({ endurance: run }: ReliabilityResults): string[] {
  const metrics = ["peak memory", "peak disk use"];
  const rows = metrics.map((name) => [name, ...find(run, new RegExp(`^  ${name}: (.*)$`)).split(", ")]);
  const outcomes = [...run.stdout.matchAll(/^ {2}(.+): (.+) \((\d+)\)$/gm)].map(([, ...cells]) => cells);
  return [
    markdownTable(["metric", "first third", "second third", "last third"], rows),
    `Growth was ${find(run, /^growth was (.*)$/)}.`,
    markdownTable(["event", "outcome", "count"], outcomes),
  ];
}

function applicationBugs({ programs }: ReliabilityResults): string[] {
  const firstSeeds = programs.rows.map((row) => numberIn(cellOf(programs, row, "first"))).filter(Number.isFinite);
  const found = `The simulator found the bug in ${firstSeeds.length} of ${programs.rows.length} applications`;
  return [
    firstSeeds.length === 0 ? `${found}.` : `${found}, and needed at most ${Math.max(...firstSeeds)} seeds for those.`,
  ];
}

/** Returns the row whose first cell is `name`. Throws if the table has no such row. */
function rowOf({ command, rows }: Tabulated, name: string): readonly string[] {
  return rows.find(([first]) => first === name) ?? assert.fail(`${command} printed no row "${name}"`);
}

/**
 * Returns the first group of a pattern. The pattern must match exactly once, because progress lines resemble the
 * summary.
 */
function find({ command, stdout }: Printed, pattern: RegExp): string {
  const [match, ...others] = stdout.matchAll(new RegExp(pattern, "gm"));
  assert(others.length === 0, `${command} printed ${pattern} more than once`);
  return match?.[1] ?? assert.fail(`${command} printed no ${pattern}`);
}
