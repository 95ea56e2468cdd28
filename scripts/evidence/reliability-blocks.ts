// The tables of docs/evidence/reliability.md.
import assert from "node:assert/strict";
import type { JoinCounterName } from "../../src/lab/join/coverage-counters.ts";
import { grouped, markdownTable, type Page } from "./blocks.ts";
import type { Campaign } from "./campaign-part.ts";
import type { Printed } from "./part.ts";
import { cellOf, formatTable, numberIn } from "./printed-table.ts";
import type { ReliabilityResults } from "./reliability-parts.ts";

const CAMPAIGNS = ["members", "full", "join", "core", "twice"] as const;
const RUNS = ["exhaustive", "kills", "network", "soak", "unattended", "differential"] as const;
const ANY_EXCLUSION = "runs with an exclusion" satisfies JoinCounterName;

export const RELIABILITY_PAGE: Page<ReliabilityResults> = {
  name: "reliability",
  blocks: [
    { name: "summary", needs: [...CAMPAIGNS, ...RUNS], write: summary },
    { name: "simulation", needs: CAMPAIGNS, write: simulation },
    { name: "exclusions", needs: ["join"], write: exclusions },
    {
      name: "coverage",
      needs: ["coverage"],
      write: ({ coverage }) => [formatTable(coverage, ["code lines", "reached"])],
    },
    { name: "faults", needs: ["kills", "network", "soak"], write: faults },
    { name: "unattended", needs: ["unattended"], write: unattendedOperation },
    { name: "endurance", needs: ["endurance"], write: enduranceRun },
    { name: "engine", needs: ["engine"], write: storageEngine },
    { name: "pm2", needs: ["pm2"], write: ({ pm2 }) => [markdownTable(["metric", "value"], pm2.rows)] },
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
  const ifMeasured = (run: Printed | undefined, cells: (run: Printed) => string[]): string[] =>
    run === undefined ? ["not measured yet", ""] : cells(run);
  const rows = [
    ["deterministic simulation", `${total(({ totals }) => totals.runs)} runs`, total(({ totals }) => totals.failing)],
    [
      "exhaustive search of the Raft core",
      `${find(exhaustive, /([\d,]+) states/)} states, with up to ${find(exhaustive, /up to ([^;]+);/)}`,
      exhaustive.hasFailed ? "1" : "0",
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
      ...ifMeasured(results.engine, (run) => [`${count(run, /^commits: (\d+)/)} commits`, run.hasFailed ? "1" : "0"]),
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
  const rows = CAMPAIGNS.map((name) => {
    const { totals, figures, gaps } = results[name];
    const { runs, failing, answered, operations } = totals;
    const completed = answered === undefined ? grouped(operations) : `${grouped(answered)} of ${grouped(operations)}`;
    return [name, grouped(runs), grouped(failing), figures.virtualHours.toFixed(1), completed, grouped(gaps.length)];
  });
  const failures = CAMPAIGNS.flatMap((name) =>
    [...Map.groupBy(results[name].totals.failures, ({ rule }) => rule)].map(
      ([rule, [first]]) => `- \`${name}\` violates the rule "${rule}", first with seed ${first?.seed}.`,
    ),
  );
  return [
    markdownTable(["part", "seeds", "violations", "simulated hours", "operations completed", "coverage gaps"], rows),
    ...(failures.length === 0 ? [] : [failures.join("\n")]),
  ];
}

function exclusions({ join: { totals } }: ReliabilityResults): string[] {
  const excluded = totals.coverage[ANY_EXCLUSION] ?? assert.fail(`join has no counter "${ANY_EXCLUSION}"`);
  return [`Of the ${grouped(totals.runs)} \`join\` runs, ${grouped(excluded)} had at least one exclusion.`];
}

function faults(results: ReliabilityResults): string[] {
  const rows = (["kills", "network", "soak"] as const).map((name) => {
    const counts = find(results[name], /^faults: (.*)$/).split(", ");
    return [name, counts.filter((count) => !count.startsWith("0 ")).join(", ")];
  });
  return [markdownTable(["part", "injected faults"], rows)];
}

function unattendedOperation({ unattended: run }: ReliabilityResults): string[] {
  const rows = [
    ["data written", find(run, /^acknowledged: (.*)$/)],
    ["manual commands needed", find(run, /^commands of a person: (\d+)/)],
    ["memory in each third of the run", find(run, /^memory of the largest member: (.*) by thirds/)],
    ["disk space in each third of the run", find(run, /^disk of the largest member: (.*) by thirds/)],
  ];
  return [markdownTable(["metric", "value"], rows)];
}

function enduranceRun({ endurance: run }: ReliabilityResults): string[] {
  const metrics = ["written", "CPU time per put", "peak memory", "peak disk use", "peak disk use between events"];
  const rows = metrics.map((name) => [name, ...find(run, new RegExp(`^  ${name}: (.*)$`)).split(", ")]);
  const outcomes = [...run.stdout.matchAll(/^ {2}(.+): (.+) \((\d+)\)$/gm)].map(([, ...cells]) => cells);
  return [
    markdownTable(["metric", "first third", "second third", "last third"], rows),
    `Growth was ${find(run, /^growth was (.*)$/)}.`,
    markdownTable(["event", "outcome", "count"], outcomes),
  ];
}

function storageEngine({ engine }: ReliabilityResults): string[] {
  const head = ["seeds passed", "commits", "kills", "defragmentations"];
  return [markdownTable(head, [head.map((name) => grouped(find(engine, new RegExp(`^${name}: (\\d+)`))))])];
}

function applicationBugs({ programs }: ReliabilityResults): string[] {
  const firstSeeds = programs.rows.map((row) => numberIn(cellOf(programs, row, "first"))).filter(Number.isFinite);
  const found = `The simulator found the bug in ${firstSeeds.length} of ${programs.rows.length} applications`;
  return [
    firstSeeds.length === 0 ? `${found}.` : `${found}, and needed at most ${Math.max(...firstSeeds)} seeds for those.`,
  ];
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
