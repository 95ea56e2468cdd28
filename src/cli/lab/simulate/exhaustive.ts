// `keelson simulate --exhaustive`: its bounds flag, progress line, time limit and output.
import { setImmediate as nextTurn } from "node:timers/promises";
import { InvalidArgumentError } from "commander";
import {
  type ExhaustiveProgress,
  type ExhaustiveResult,
  type SearchBounds,
  searchExhaustively,
} from "../../../lab/simulator/index.ts";
import { StatusLines } from "../../../platform/terminal/index.ts";
import type { ValueParser } from "../../flags.ts";
import { formatElapsed } from "./progress.ts";
import { ruleMeaningLines } from "./rule-meaning.ts";

/** A search with these bounds takes a few minutes. */
export const DEFAULT_BOUNDS: SearchBounds = { timeouts: 2, proposals: 1, crashes: 1 };
const REDRAW_MS = 1000;

/** The result of a search. */
export interface ExhaustiveReport extends ExhaustiveResult {
  readonly bounds: SearchBounds;
  /** True if the search visited every state within the bounds, or found a violation. */
  readonly isComplete: boolean;
  readonly wallMs: number;
}

/** Parses "timeouts=2,proposals=1,crashes=1". Omitted bounds keep their defaults. */
export const parseBounds: ValueParser<SearchBounds> = (text) => {
  const pairs = text.split(",").map((part) => part.split("="));
  const isValid = ([name = "", value = ""]: readonly string[]) =>
    Object.hasOwn(DEFAULT_BOUNDS, name) && /^[0-9]$/.test(value);
  if (!pairs.every(isValid)) {
    throw new InvalidArgumentError(
      "Allowed: timeouts, proposals and crashes from 0 to 9, such as timeouts=3,crashes=0.",
    );
  }
  return { ...DEFAULT_BOUNDS, ...Object.fromEntries(pairs.map(([name, value]) => [name, Number(value)])) };
};

/** Searches until everything was visited, a rule is broken, or `limitMs` have passed. Yields for signal handlers. */
export async function runExhaustive(
  searchBounds: SearchBounds,
  { limitMs = Number.POSITIVE_INFINITY, signal }: { readonly limitMs?: number; readonly signal: AbortSignal },
): Promise<ExhaustiveReport> {
  const startMs = performance.now();
  const steps = searchExhaustively(searchBounds);
  const status = new StatusLines(process.stderr);
  let shownAt = startMs;
  try {
    for (;;) {
      const { done, value } = steps.next();
      const now = performance.now();
      const report = { bounds: searchBounds, wallMs: now - startMs };
      if (done === true) return { ...value, ...report, isComplete: true };
      if (signal.aborted || now - startMs >= limitMs) return { ...value, ...report, path: [], isComplete: false };
      if (now - shownAt >= REDRAW_MS) {
        shownAt = now;
        if (status.width !== undefined) status.show([formatStates(value)]);
        await nextTurn();
      }
    }
  } finally {
    status.close();
  }
}

/** Formats the result as text, without a final newline. */
export function formatExhaustive({
  bounds: searchBounds,
  states,
  steps,
  violation,
  path,
  isComplete,
  wallMs,
}: ExhaustiveReport): string {
  const { timeouts, proposals, crashes } = searchBounds;
  const outcome =
    violation === undefined
      ? isComplete
        ? "no rule is broken"
        : "stopped before the end; no rule was broken so far"
      : "a rule is BROKEN";
  return [
    `3 replicas, up to ${pluralize(timeouts, "timeout")}, ${pluralize(proposals, "proposal")} and ${pluralize(crashes, "crash", "crashes")}; messages lost, late and repeated`,
    `${states.toLocaleString("en-US")} states, ${steps.toLocaleString("en-US")} steps in ${formatElapsed(wallMs)}: ${outcome}`,
    ...(violation === undefined ? [] : [`${violation.oracle}: ${violation.rule}: ${violation.detail}`]),
    ...(violation === undefined ? [] : ruleMeaningLines(violation.rule)),
    ...path.map((step, at) => `${String(at + 1).padStart(4)}  ${step}`),
  ].join("\n");
}

function pluralize(count: number, singular: string, plural = `${singular}s`): string {
  return `${count} ${count === 1 ? singular : plural}`;
}

function formatStates({ states, open }: ExhaustiveProgress): string {
  return `${states.toLocaleString("en-US")} states, ${open.toLocaleString("en-US")} open`;
}
