// How the story of a broken rule looks.
import type { Phrase } from "./text/phrase.ts";
import type { ExplanationStep } from "./why/question.ts";

export interface Story {
  /** "Rule broken: fresh reads", "Wrong answer". */
  readonly badge: string;
  /** "n1 returned an old value: v1, 162 ms after v2 was written". */
  readonly title: Phrase;
  readonly detail?: Phrase;
  /** "Why did c1 read v1?" */
  readonly question: Phrase;
  /** What led to it, in order of time; at most five. */
  readonly steps: readonly StoryStep[];
  readonly toChange?: { readonly text: Phrase; readonly rule?: string };
  /** The operations in their only legal order, and the one that fits nowhere. */
  readonly order?: OrderSummary;
  /** Set when the replicas tell no state: how to see more. */
  readonly toSeeMore?: { readonly text: Phrase; readonly program: string };
}

export interface StoryStep extends ExplanationStep {
  /** One or two words for the panel's head: "Cut", "New leader". */
  readonly name: string;
  /** The time to show, in ms. */
  readonly from: number;
  readonly to: number;
}

export interface OrderSummary {
  readonly operations: readonly { readonly operation: number; readonly text: Phrase }[];
  /** It fits nowhere. */
  readonly misfit: { readonly operation: number; readonly text: Phrase };
  /** "v2 was read before". */
  readonly reason: Phrase;
}
