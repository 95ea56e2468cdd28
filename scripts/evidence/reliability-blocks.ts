// The tables of docs/evidence/reliability.md.
import assert from "node:assert/strict";
import { median } from "../../src/base/index.ts";
import type { JoinSituation } from "../../src/lab/join/situations.ts";
import { grouped, markdownTable, type Page } from "./blocks.ts";
import type { Campaign } from "./campaign-part.ts";
import type { Printed } from "./part.ts";
import type { ReliabilityResults } from "./reliability-parts.ts";

const CAMPAIGNS = ["members", "full", "join", "core", "twice"] as const;
const HUNTS = ["bugs-core", "bugs-members", "bugs-full", "bugs-join"] as const;
/** A counter of `join`. The results of release 0.3.0 lack it. */
const ANY_EXCLUSION = "runs with an exclusion" satisfies JoinSituation;

type Coverage = Campaign["totals"]["coverage"];

export const RELIABILITY_PAGE: Page<ReliabilityResults> = {
  name: "reliability",
  isTimed: false,
  blocks: [
    { name: "campaigns", needs: CAMPAIGNS, write: campaigns },
    { name: "exclusions", needs: ["join"], write: exclusions },
    { name: "runs", needs: ["exhaustive", "kills", "network", "soak", "differential"], write: otherRuns },
    { name: "year", needs: ["year"], write: year },
    { name: "pm2", needs: ["pm2"], write: ({ pm2 }) => [`\`${pm2.command}\`:`, pm2.stdout.trim()] },
    {
      name: "programs",
      needs: ["programs"],
      write: ({ programs }) => [`\`${programs.command}\`:`, programs.stdout.trim()],
    },
    { name: "bugs", needs: HUNTS, write: bugs },
  ],
};

function campaigns(results: ReliabilityResults): string[] {
  const all = CAMPAIGNS.map((name) => results[name]);
  const rows = all.map(({ flags, totals: { failing, answered, operations, coverage }, figures, gaps }) => [
    `\`${flags}\``,
    grouped(failing),
    excludedRuns(coverage),
    grouped(figures.virtualHours),
    answered === undefined ? grouped(operations) : `${grouped(answered)} of ${grouped(operations)}`,
    gaps.join("; ") || "-",
  ]);
  const failures = all.flatMap(({ flags, totals }) =>
    [...Map.groupBy(totals.failures, ({ rule }) => rule)].map(
      ([rule, [first]]) => `- \`${flags}\` breaks the rule "${rule}", first with seed ${first?.seed}.`,
    ),
  );
  return [
    markdownTable(
      [
        "`keelson simulate`",
        "violations",
        "runs with an exclusion",
        "virtual hours",
        "operations answered",
        "not checked",
      ],
      rows,
    ),
    ...(failures.length === 0 ? [] : [failures.join("\n")]),
  ];
}

function excludedRuns(coverage: Coverage): string {
  const counts = exclusionCounts(coverage).map(([, runs]) => runs);
  if (counts.length === 0) return "0";
  const any = coverage[ANY_EXCLUSION];
  return any === undefined ? `at least ${grouped(Math.max(...counts))}` : grouped(any);
}

function exclusions({ join: { totals } }: ReliabilityResults): string[] {
  const counts = exclusionCounts(totals.coverage).toSorted(([, one], [, other]) => other - one);
  const table = markdownTable(
    ["exclusion", `runs of ${grouped(totals.runs)}`],
    counts.map(([name, runs]) => [name, grouped(runs)]),
  );
  const sum = `The rows add up to ${grouped(counts.reduce((total, [, runs]) => total + runs, 0))}, but a run can meet several exclusions.`;
  if (totals.coverage[ANY_EXCLUSION] !== undefined) return [table, sum];
  return [
    table,
    `${sum} This release didn't count how many runs met any. Nor did it count the exclusion "a moved member that is its own only seed".`,
  ];
}

function exclusionCounts(coverage: Coverage): (readonly [name: string, runs: number])[] {
  return Object.entries(coverage).flatMap(([counter, runs]) => {
    const name = /^excluded: (.+)/.exec(counter)?.[1];
    return name === undefined ? [] : [[name, runs] as const];
  });
}

function otherRuns({ exhaustive, kills, network, soak, differential }: ReliabilityResults): string[] {
  const rows = [
    summaryRow(exhaustive, (find) => [
      `every order of ${find(/up to ([^;]+);/)}`,
      `${find(/([\d,]+) states/)} states`,
      exhaustive.hasFailed ? "1" : "0",
    ]),
    ...[kills, network].map((run) =>
      summaryRow(run, (find) => [
        `real members on hosts of their own: ${find(/^faults: (.*)$/m)
          .split(", ")
          .filter((count) => !count.startsWith("0 "))
          .join(", ")}`,
        `${grouped(find(/^operations: (\d+)/m))} operations`,
        find(/^violations: (\d+)/m),
      ]),
    ),
    summaryRow(soak, (find) => [
      `${find(/(\d+) programs, /)} typed clients, ${find(/(\d+) kills/)} kills`,
      `${grouped(find(/^writes: (\d+)/m))} writes and ${grouped(find(/^locks: (\d+)/m))} locks`,
      find(/^violations: (\d+)/m),
    ]),
    summaryRow(differential, (find) => [
      `the same requests to etcd ${differential.etcd}`,
      `${grouped(find(/(\d+) answers compared in /))} responses`,
      find(/(\d+) differences$/m),
    ]),
  ];
  return [markdownTable(["run", "checked", "violations", "command"], rows)];
}

function year({ year: run }: ReliabilityResults): string[] {
  const row = summaryRow(run, (find) => [
    find(/: (\d+) events in /),
    find(/^acknowledged: (.*)$/m),
    find(/^memory of the largest member: (.*) by thirds/m),
    find(/^disk of the largest member: (.*) by thirds/m),
    find(/^violations: (\d+)/m),
  ]);
  return [markdownTable(["events", "written", "memory", "disk", "violations", "command"], [row])];
}

/** `find` gives the first group of a pattern. The pattern must match once: lines of progress resemble the summary. */
function summaryRow({ command, stdout }: Printed, cellsOf: (find: (pattern: RegExp) => string) => string[]): string[] {
  const find = (pattern: RegExp): string => {
    const [match, ...others] = stdout.matchAll(new RegExp(pattern, "gm"));
    assert(others.length === 0, `${command} printed ${pattern} more than once`);
    return match?.[1] ?? assert.fail(`${command} printed no ${pattern}`);
  };
  return [...cellsOf(find), `\`${command}\``];
}

function bugs(results: ReliabilityResults): string[] {
  const all = HUNTS.flatMap((name) => results[name]);
  const groups = Map.groupBy(all, ({ system, isBlind }) => `\`${system}\`${isBlind ? ", written blind" : ""}`);
  const rows = [...groups].map(([group, own]) => {
    const seeds = own.filter(({ rule }) => rule !== undefined).map((bug) => bug.seeds);
    const survivors = own.filter(({ rule }) => rule === undefined).map(({ name }) => name);
    const needed = seeds.length === 0 ? ["", ""] : [median(seeds) ?? 0, Math.max(...seeds)].map(grouped);
    return [group, `${seeds.length} of ${own.length}`, ...needed, survivors.join(", ") || "-"];
  });
  return [
    markdownTable(
      ["system", "found", "seeds needed, median", "maximum", "not found within their limit of seeds"],
      rows,
    ),
    "Some faults and rules have since been modelled on the bugs that were written blind, so their rows are no longer a blind test.",
  ];
}
