// The outcome of one run of a cell, and the rules that decide whether outcomes are worse than earlier ones.
import { median, messageOf } from "../../../src/base/index.ts";

/** The kinds of problem, from the least to the most severe. */
const KINDS = [
  "error",
  "hang",
  "exit",
  "wrong result",
  "reordered",
  "missing file",
  "missing data",
  "cannot run",
] as const;

export interface Problem {
  readonly kind: (typeof KINDS)[number];
  /** Distinguishes problems of one kind, such as error classes. It must be the same in every run. */
  readonly subject?: string;
  /** For the reader only. It is never compared. */
  readonly detail?: string;
}

/** An outcome without problems is a success. */
export interface Outcome {
  readonly problems: readonly Problem[];
  readonly durationMs: number;
}

/** One outcome for each seed, or the reason why the cell could not run. */
export type CellResult = { readonly outcomes: readonly Outcome[] } | { readonly notRun: string };

/** A cell is slower if it takes more than `factor` times the earlier duration, plus `marginMs`. */
export interface Tolerance {
  readonly factor: number;
  readonly marginMs: number;
}

export class ProblemError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(labelOf(problem));
    this.problem = problem;
  }
}

/** Ends the operation with a problem of this kind, unless `condition` is true. */
export function check(condition: boolean, kind: Problem["kind"], subject?: string): void {
  if (!condition) throw new ProblemError(subject === undefined ? { kind } : { kind, subject });
}

/** Classifies an error by its name and code, because each build has its own error classes and wording. */
export function problemOf(error: unknown): Problem {
  if (error instanceof ProblemError) return error.problem;
  const { name, code } = Object(error);
  const detail = messageOf(error);
  if (name === "AssertionError") return { kind: "wrong result", detail };
  return { kind: "error", subject: typeof code === "string" ? `${name} ${code}` : String(name), detail };
}

/** Runs `action`, and returns the problem that it throws, if any. */
export async function problemsOf(action: () => unknown): Promise<Problem[]> {
  try {
    await action();
    return [];
  } catch (error) {
    return [problemOf(error)];
  }
}

export function labelOf({ kind, subject }: Problem): string {
  return subject === undefined ? kind : `${kind} (${subject})`;
}

/** Lists the ways in which the later outcomes are worse: the labels of their new problems, and "slower". */
export function regressions(
  { earlier, later }: Record<"earlier" | "later", readonly Outcome[]>,
  { factor, marginMs }: Tolerance,
): readonly string[] {
  // A problem that replaces a more severe one is an improvement, such as a rejected write instead of an exit.
  const fixed = problemsIn(earlier).filter((problem) => shareWith(problem, later) === 0);
  const isImprovement = ({ kind }: Problem) => fixed.some((old) => KINDS.indexOf(old.kind) > KINDS.indexOf(kind));
  const isNew = (problem: Problem) => {
    const before = shareWith(problem, earlier);
    return before === 0 || shareWith(problem, later) - before > 0.5;
  };
  const added = problemsIn(later).filter((problem) => isNew(problem) && !isImprovement(problem));
  const labels = [...new Set(added.map(labelOf))];

  // Only equal outcomes have comparable durations: a success may take longer than an immediate error.
  const slower = later.filter((outcome) => {
    const earlierMs = medianMs(earlier.filter((other) => summaryOf(other) === summaryOf(outcome)));
    return earlierMs !== undefined && outcome.durationMs > factor * earlierMs + marginMs;
  });
  return slower.length > later.length / 2 ? [...labels, "slower"] : labels;
}

/** Describes outcomes in one line, such as "success in 12 ms or exit in 3 ms". */
export function describe(outcomes: readonly Outcome[]): string {
  const groups = [...Map.groupBy(outcomes, summaryOf)];
  return groups.map(([summary, same]) => `${summary} in ${medianMs(same)?.toFixed(0)} ms`).join(" or ");
}

export function problemsIn(outcomes: readonly Outcome[]): readonly Problem[] {
  return outcomes.flatMap(({ problems }) => problems);
}

function summaryOf({ problems }: Outcome): string {
  return problems.length === 0 ? "success" : [...new Set(problems.map(labelOf))].sort().join(" and ");
}

function shareWith(problem: Problem, outcomes: readonly Outcome[]): number {
  return outcomes.filter(({ problems }) => problems.map(labelOf).includes(labelOf(problem))).length / outcomes.length;
}

function medianMs(outcomes: readonly Outcome[]): number | undefined {
  return median(outcomes.map(({ durationMs }) => durationMs));
}
