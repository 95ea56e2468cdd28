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
  /** Other resources that the operation used, by unit, such as "messages". */
  readonly costs?: Readonly<Record<string, number>>;
}

/** One outcome for each seed, or the reason why the cell could not run. */
export type CellResult = { readonly outcomes: readonly Outcome[] } | { readonly notRun: string };

/** A duration may grow to `factor` times the earlier one, plus `marginMs`. Other costs have no margin. */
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

/** Lists the ways in which the later outcomes are worse: the labels of their new problems, and their higher costs. */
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

  // Only equal outcomes have comparable costs: a success may take longer than an immediate error.
  const exceeds = (costOf: (outcome: Outcome) => number | undefined, margin: number): boolean => {
    const exceeding = later.filter((outcome) => {
      const equal = earlier.filter((other) => summaryOf(other) === summaryOf(outcome));
      const before = median(equal.flatMap((other) => costOf(other) ?? []));
      return before !== undefined && (costOf(outcome) ?? 0) > factor * before + margin;
    });
    return exceeding.length > later.length / 2;
  };
  if (exceeds(({ durationMs }) => durationMs, marginMs)) labels.push("slower");
  for (const unit of Object.keys(later[0]?.costs ?? {}))
    if (exceeds(({ costs }) => costs?.[unit], 0)) labels.push(`more ${unit}`);
  return labels;
}

/** Describes outcomes in one line, such as "success in 12 ms or exit in 3 ms". */
export function describe(outcomes: readonly Outcome[]): string {
  const groups = [...Map.groupBy(outcomes, summaryOf)];
  const descriptions = groups.map(([summary, same]) => {
    const costs = Object.entries(same[0]?.costs ?? {}).map(([unit, amount]) => ` with ${amount.toFixed(0)} ${unit}`);
    return `${summary} in ${medianMs(same)?.toFixed(0)} ms${costs.join("")}`;
  });
  return descriptions.join(" or ");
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
