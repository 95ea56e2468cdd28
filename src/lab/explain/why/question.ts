// The types of the questions that `why` takes, and of its answers.
import type { TraceNodeId } from "../../trace/index.ts";
import type { Phrase } from "../text/phrase.ts";

export type Question =
  /** Why does a replica have its role at this event? */
  | { readonly kind: "role"; readonly replica: TraceNodeId; readonly event: number }
  /** Why is the entry in this replica's log committed, not committed, or replaced, as things are at this event? */
  | { readonly kind: "entry"; readonly replica: TraceNodeId; readonly index: number; readonly event: number }
  /** Why did this happen: a message, its loss, a crash, an answer? */
  | { readonly kind: "event"; readonly event: number }
  /** Why this answer, or none? */
  | { readonly kind: "operation"; readonly operation: number };

/** A chain of causes, from the subject of the question back to its origin. */
export interface Explanation {
  /** "Why does n4 lead?" */
  readonly question: Phrase;
  readonly steps: readonly ExplanationStep[];
}

export interface ExplanationStep {
  readonly event: number;
  readonly at: number;
  readonly text: Phrase;
  /** The messages that show it: rows of `recording.messages`. */
  readonly messages?: readonly number[];
  /** The number of the client operation that it is about. */
  readonly operation?: number;
  /** The section of the paper: "Raft §5.4.2". */
  readonly rule?: string;
  /** Whether a rule was violated at this step. */
  readonly isBroken?: boolean;
}
