// The structure of a story, which explains a failed run in a few steps.
import type { Phrase } from "./text/phrase.ts";
import type { ExplanationStep } from "./why/question.ts";

export interface Story {
  /** A short label, such as "Rule broken: fresh reads". */
  readonly badge: string;
  /** "n1 returned an old value: v1, 162 ms after v2 was written". */
  readonly title: Phrase;
  readonly detail?: Phrase;
  /** "Why did c1 read v1?" */
  readonly question: Phrase;
  /** The steps that led to it, in order of time; at most five. */
  readonly steps: readonly StoryStep[];
  readonly toChange?: { readonly text: Phrase; readonly rule?: string };
  /** A legal order of the operations, up to the operation that cannot be linearized. */
  readonly order?: OrderSummary;
  /** Set instead of `order` if the checker's budget ran out, either before its verdict or after finding a violation. */
  readonly checkLimit?: "no verdict" | "not located";
  /** Instructions for reporting state; set when the replicas report none. */
  readonly toSeeMore?: { readonly text: Phrase; readonly program: string };
}

export interface StoryStep extends ExplanationStep {
  /** One or two words for the panel's heading: "Partition", "New leader". */
  readonly name: string;
  /** The time to show, in ms. */
  readonly from: number;
  readonly to: number;
}

export interface OrderSummary {
  readonly operations: readonly { readonly operation: number; readonly text: Phrase }[];
  /** The operation that cannot be linearized. */
  readonly misfit: { readonly operation: number; readonly text: Phrase };
  /** The reason, such as "cannot be placed: v2 was written before". */
  readonly reason: Phrase;
}
