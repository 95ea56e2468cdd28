// Collects a run's failures and warnings ("verdicts"), deduplicated by code and replica.
import type { CourseAddress } from "../../protocol.ts";
import type { RunVerdict, VerdictCode } from "../result/result.ts";

/** A single occurrence of a failure or warning. */
export interface VerdictOccurrence {
  readonly severity: "failure" | "warning";
  readonly code: VerdictCode;
  readonly replica?: CourseAddress;
  readonly at: number;
  readonly text: string;
}

/** The verdicts of one run, in order of first occurrence. */
export class Verdicts {
  readonly #byKind = new Map<string, RunVerdict>();

  /**
   * Records an occurrence, and returns whether it is the first for its code and replica. Repeats only increment a
   * count.
   */
  add(occurrence: VerdictOccurrence): boolean {
    const kind = `${occurrence.code}/${occurrence.replica ?? ""}`;
    const earlier = this.#byKind.get(kind);
    this.#byKind.set(
      kind,
      earlier === undefined ? { ...occurrence, times: 1 } : { ...earlier, times: earlier.times + 1 },
    );
    return earlier === undefined;
  }

  /** All verdicts so far. */
  list(): RunVerdict[] {
    return [...this.#byKind.values()];
  }
}
