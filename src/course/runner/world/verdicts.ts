// The verdicts on a run's replicas: one per kind and replica, with a count.
import type { CourseAddress } from "../../protocol.ts";
import type { RunVerdict, VerdictCode } from "../result/result.ts";

/** A verdict that is about to be recorded. */
export interface Remark {
  readonly severity: "failure" | "warning";
  readonly code: VerdictCode;
  readonly replica?: CourseAddress;
  readonly at: number;
  readonly text: string;
}

/** The verdicts of one run, in the order of their first times. */
export class Verdicts {
  readonly #byKind = new Map<string, RunVerdict>();

  /** Records a remark; a further one of the same kind about the same replica only counts. Returns whether it is new. */
  add(remark: Remark): boolean {
    const kind = `${remark.code}/${remark.replica ?? ""}`;
    const earlier = this.#byKind.get(kind);
    this.#byKind.set(kind, earlier === undefined ? { ...remark, times: 1 } : { ...earlier, times: earlier.times + 1 });
    return earlier === undefined;
  }

  /** All verdicts so far. */
  list(): RunVerdict[] {
    return [...this.#byKind.values()];
  }
}
