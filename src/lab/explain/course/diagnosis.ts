// The diagnosis of a course run. It keeps three things separate: the failed checks, the facts that the trace proves,
// and guesses about the cause.
import type { StoryStep } from "../story-parts.ts";
import type { BusyMachine } from "./busy-machine.ts";
import type { CauseKind } from "./mistakes.ts";

export interface Diagnosis {
  /** "not recorded" means that the trace contains neither a verdict nor a violation. */
  readonly verdict: "passed" | "failed" | "not recorded";
  /** Present if machine load delayed the runner. */
  readonly busyMachine?: BusyMachine;
  /** The reasons why the run failed, one sentence each. Empty unless it failed. */
  readonly failures: readonly string[];
  /** The most important first. A failed run has at least one; a passed run has no guesses. */
  readonly causes: readonly Cause[];
}

export interface Cause {
  /** A stable, machine-readable identifier. */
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
  /** If true, `title`, `proof` and `steps` hold only if a guess about a message field is right, as `proof` says. */
  readonly reliesOnGuessedFields?: boolean;
  /** Present when `certainty` is "guess". */
  readonly guess?: { readonly mistake: string; readonly evidence: string; readonly check: string };
  /** Other mistakes that fit the same facts, each with a way to check for it. */
  readonly candidates: readonly { readonly kind: CauseKind; readonly mistake: string; readonly check: string }[];
  /** The suggested fix. If the cause is a guess, so is the advice. */
  readonly advice?: { readonly text: string; readonly rule?: string };
  /** All of the above as plain text, with the facts, guesses and advice on separate lines. */
  readonly text: string;
  /** The last lines that a crashed replica wrote to stderr, if it wrote any. */
  readonly stderr?: readonly string[];
  /** The relevant part of the run's log. Times are in ms, and an empty list means all replicas. */
  readonly show: { readonly from: number; readonly to: number; readonly replicas: readonly string[] };
}
