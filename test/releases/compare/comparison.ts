// Compares a build with earlier ones, and repeats each difference before it counts.
//
// The first round runs whole rows, and may come from the cache, so it only finds suspects. Each repetition runs both
// builds at the same time. The earlier build is thus a control: a busy machine slows down both sides.
import { inParallel } from "../../support/in-parallel.ts";
import { type CellResult, type Outcome, regressions } from "./outcome.ts";
import type { Row, RowResults } from "./row.ts";

export interface Build {
  readonly name: string;
  readonly version: string;
  run(row: Row, operations: readonly string[], round: number): Promise<RowResults>;
}

/** Some operations of a row. */
export interface Selection {
  readonly row: Row;
  readonly operations: readonly string[];
}

/** The outcomes of one cell on two builds. */
export interface Compared extends Record<"earlier" | "later", readonly Outcome[]> {
  /** The ways in which `later` is worse. Empty if the cell is not worse. */
  readonly regressions: readonly string[];
  /** The operations that must run to get these outcomes. */
  readonly operations: readonly string[];
  /** Whether the first round showed a difference that the repetitions did not confirm. */
  readonly isUnconfirmed?: true;
}

type Verdict = Compared | { readonly notRun: string };

interface Cell {
  readonly row: Row;
  readonly operation: string;
  readonly baseline: Build;
}

export type Finding = Cell & Verdict;

interface ComparisonOptions {
  readonly candidate: Build;
  readonly baselines: readonly Build[];
  /** The number of rows that run at a time. A repetition counts as two. */
  readonly jobs: number;
  readonly onProgress?: (text: string) => void;
}

/** Returns a finding for each selected cell and each baseline. */
export async function compareBuilds(
  selections: readonly Selection[],
  { candidate, baselines, jobs, onProgress }: ComparisonOptions,
): Promise<readonly Finding[]> {
  const builds = [candidate, ...baselines];
  const runs = new Map<string, Promise<RowResults>>();

  /** Shares a run among all cells and baselines that need it. */
  function runOnce(build: Build, selection: Selection, round: number): Promise<RowResults> {
    const { row } = selection;
    const { operations } = row.isSimulated ? row : selection;
    const key = [builds.indexOf(build), round, row.name, ...operations].join();
    let run = runs.get(key);
    if (run === undefined) {
      const name = operations.length === 1 ? `${row.name}/${operations[0]}` : row.name;
      onProgress?.(`${round === 0 ? "running" : "repeating"} ${name} on ${build.name}`);
      run = build.run(row, operations, round);
      runs.set(key, run);
    }
    return run;
  }

  async function compare(
    { row, operation, baseline }: Cell,
    operations: readonly string[],
    round: number,
  ): Promise<Verdict> {
    const resultOn = async (build: Build) =>
      (await runOnce(build, { row, operations }, round))[operation] ?? { notRun: "the row returned no result" };
    const [earlier, later] = await Promise.all([resultOn(baseline), resultOn(candidate)]);
    if ("notRun" in earlier) return { notRun: `${baseline.name}: ${earlier.notRun}` };
    const outcomes = { earlier: earlier.outcomes, later: outcomesOf(later) };
    return { ...outcomes, regressions: regressions(outcomes, row.tolerance), operations };
  }

  /** Repeats a cell twice, unless it is no longer worse. Keeps the regressions that have occurred more than once. */
  async function repeat(cell: Cell, operations: readonly string[], suspected: readonly string[]): Promise<Verdict> {
    const second = await compare(cell, operations, 1);
    if ("notRun" in second || second.regressions.length === 0) return second;
    const third = await compare(cell, operations, 2);
    if ("notRun" in third) return third;
    const seen = [...suspected, ...second.regressions];
    return { ...third, regressions: third.regressions.filter((label) => seen.includes(label)) };
  }

  async function verdictOf(cell: Cell, selected: readonly string[]): Promise<Verdict> {
    const first = await compare(cell, selected, 0);
    if ("notRun" in first) return await repeat(cell, [cell.operation], []);
    if (first.regressions.length === 0) return first;
    // If the cell alone shows no problem, the cause may be an earlier operation on the same cluster. A duration is not
    // worth a whole row, because on a busy machine most rows have one that differs by chance.
    const hasProblem = first.regressions.some((label) => label !== "slower");
    for (const operations of hasProblem ? [[cell.operation], selected] : [[cell.operation]]) {
      const verdict = await repeat(cell, operations, first.regressions);
      if ("notRun" in verdict || verdict.regressions.length > 0) return verdict;
    }
    return { ...first, regressions: [], isUnconfirmed: true };
  }

  const firstRuns = selections.flatMap((selection) => builds.map((build) => ({ build, selection })));
  await inParallel(jobs, firstRuns, async ({ build, selection }) => {
    await runOnce(build, selection, 0);
  });

  const findings: Finding[] = [];
  await inParallel(Math.ceil(jobs / 2), selections, async ({ row, operations }) => {
    for (const operation of operations) {
      const cells = baselines.map((baseline) => ({ row, operation, baseline }));
      findings.push(
        ...(await Promise.all(cells.map(async (cell) => ({ ...cell, ...(await verdictOf(cell, operations)) })))),
      );
    }
  });
  return findings.sort((one, other) => one.row.name.localeCompare(other.row.name));
}

/** If a cell runs on the earlier build but not on the later one, for example because no member starts, it is worse. */
function outcomesOf(later: CellResult): readonly Outcome[] {
  if ("outcomes" in later) return later.outcomes;
  return [{ problems: [{ kind: "cannot run", detail: later.notRun }], durationMs: 0 }];
}
