// The diagnosis of a course run. It has three levels that are never mixed: the failed checks, the facts that the trace
// proves, and a guess.
import type { StoryStep } from "../story-parts.ts";
import type { BusyMachine } from "./busy-machine.ts";
import type { CauseKind } from "./mistakes.ts";

export interface Diagnosis {
  /** "not recorded": the trace has no verdict, and nothing in it fails a run by itself. */
  readonly verdict: "passed" | "failed" | "not recorded";
  /** Present if the runner could not keep time. */
  readonly busyMachine?: BusyMachine;
  /** The facts that failed the run, one sentence each. Empty unless it failed. */
  readonly failures: readonly string[];
  /** The most important first. A failed run has at least one; a passed run has no guesses. */
  readonly causes: readonly Cause[];
}

export interface Cause {
  /** Stable, for programs. */
  readonly kind: CauseKind;
  /**
   * Whether the trace proves the mistake that `kind` names, suggests it, or has too little evidence (kind "unknown").
   */
  readonly certainty: "proven" | "guess" | "unknown";
  /** A proven fact in a few words: "0003 returned an old value". */
  readonly title: string;
  /** What the trace proves, in full sentences. */
  readonly proof: string;
  /** The proven events in order of time; at most five. */
  readonly steps: readonly StoryStep[];
  /** Present when `certainty` is "guess". */
  readonly guess?: { readonly mistake: string; readonly evidence: string; readonly check: string };
  /** Other mistakes that fit the same facts, each with a way to check for it. */
  readonly candidates: readonly { readonly kind: CauseKind; readonly mistake: string; readonly check: string }[];
  /** What to change. It is as certain as the cause. */
  readonly advice?: { readonly text: string; readonly rule?: string };
  /** All of the above as plain text, each level marked and on a line of its own. */
  readonly text: string;
  /** The last lines that a crashed replica wrote to stderr, if it wrote any. */
  readonly stderr?: readonly string[];
  /** The part of the run's log that shows it: times in ms; no replicas means all. */
  readonly show: { readonly from: number; readonly to: number; readonly replicas: readonly string[] };
}
