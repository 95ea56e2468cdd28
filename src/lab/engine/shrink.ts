// Shrinking: the search for the fewest faults with which a seed still fails in the same way.
import { inspect } from "node:util";

/** The part of a SeedResult that shrinking reads. */
interface Outcome {
  readonly failure: { readonly error: unknown } | undefined;
  readonly faults: readonly { readonly number: number }[];
  readonly faultsScheduled: number;
}

/** Limits the number of reruns, because a long test may have thousands of faults. */
const RUNS_MAX = 60;

/**
 * Returns a run with the same failure and fewer faults. As in delta debugging, it tries keeping or omitting halves,
 * then quarters, and finally single faults. Unless RUNS_MAX is reached, every remaining fault is necessary.
 */
export async function shrinkFaults<Result extends Outcome>(
  failed: Result,
  rerun: (skippedFaults: ReadonlySet<number>) => Promise<Result>,
): Promise<Result> {
  const tried = new Set<string>();
  const firstFailing = async (best: Result, candidates: Iterable<number[]>): Promise<Result | undefined> => {
    for (const kept of candidates) {
      if (tried.size >= RUNS_MAX) break;
      if (kept.length >= best.faults.length || tried.has(kept.join())) continue;
      tried.add(kept.join());
      const all = Array.from({ length: Math.max(failed.faultsScheduled, best.faultsScheduled) }, (_, number) => number);
      const result = await rerun(new Set(all.filter((number) => !kept.includes(number))));
      if (isSameFailure(result, failed) && result.faults.length < best.faults.length) return result;
    }
    return undefined;
  };
  for (let best = failed; ;) {
    const numbers = best.faults.map(({ number }) => number);
    const smaller = await firstFailing(best, subsetsOf(numbers));
    if (smaller === undefined) return best;
    best = smaller;
  }
}

function* subsetsOf(numbers: readonly number[]): Generator<number[]> {
  yield [];
  for (let size = numbers.length; size > 1;) {
    size = Math.ceil(size / 2);
    for (let from = 0; from < numbers.length; from += size) yield numbers.slice(from, from + size);
    for (let from = 0; from < numbers.length; from += size) yield numbers.toSpliced(from, size);
  }
}

/**
 * Returns whether both runs passed, or failed with the same error class, source location and first message line. Words
 * with digits may differ: with fewer faults, invoice 7 may be issued twice instead of invoice 4.
 */
export function isSameFailure(one: Pick<Outcome, "failure">, other: Pick<Outcome, "failure">): boolean {
  const signatureOf = ({ failure }: Pick<Outcome, "failure">): string | undefined => {
    if (failure === undefined) return undefined;
    const [firstLine = ""] = errorText(failure.error).split("\n");
    const frames = String(Object(failure.error).stack).match(/^\s+at .*:\d+:\d+\)?$/gm) ?? [];
    const location = frames.find((frame) => !/node:|node_modules/.test(frame));
    return `${firstLine.replaceAll(/[\w.-]+/g, (word) => (/\d/.test(word) ? "#" : word))} ${location}`;
  };
  return signatureOf(one) === signatureOf(other);
}

/** Formats an error as "Name: message". Avoids `instanceof`, which fails for Node's errors under Jest. */
export function errorText(error: unknown): string {
  const { name, message } = Object(error);
  return typeof name === "string" && typeof message === "string" ? `${name}: ${message}` : inspect(error);
}
