// The input and output of the functions that draft the story of one kind of violation.

import type { Rule } from "../../rules/index.ts";
import type { TraceNodeId, ViolationEvent } from "../../trace/index.ts";
import type { Phrase } from "../text/phrase.ts";
import type { ExplanationStep } from "../why/question.ts";

/** A violation event and its context. */
export interface BrokenRule {
  readonly event: number;
  readonly violation: ViolationEvent;
  /** The replicas named in the violation's detail text, starting with the replica at fault. */
  readonly replicas: readonly TraceNodeId[];
  /** Undefined if the violation names no declared rule. */
  readonly rule: Rule | undefined;
}

/** The parts of a story that are specific to one violation. The rule's generic description supplies the rest. */
export interface StoryDraft {
  readonly badge?: string;
  readonly title?: Phrase;
  readonly detail?: Phrase;
  readonly question?: Phrase;
  readonly toChange?: Phrase;
  /** In order of time; the last one is where the rule broke. */
  readonly steps: readonly DraftStep[];
}

export interface DraftStep extends ExplanationStep {
  readonly name: string;
}

/** The step at which the rule broke. */
export function brokenStep({ event, violation: { at }, rule }: BrokenRule, text: Phrase): DraftStep {
  const paper = rule?.words?.paper;
  return { event, at, name: "Broken", text, isBroken: true, ...(paper !== undefined && { rule: paper }) };
}

/** Sorts steps chronologically and removes duplicates. */
export function inOrder(steps: readonly DraftStep[]): readonly DraftStep[] {
  const unique = steps.filter(
    ({ event, name }, index) => steps.findIndex((step) => step.event === event && step.name === name) === index,
  );
  return unique.toSorted((one, other) => one.event - other.event);
}
