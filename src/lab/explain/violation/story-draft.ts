// What the tellers of broken rules are given, and what they give.
import type { TraceNodeId, ViolationEvent } from "../../trace/index.ts";
import type { Phrase } from "../text/phrase.ts";
import type { Step } from "../why/question.ts";
import type { RuleWords } from "./rules.ts";

/** A broken rule with what is known about it. */
export interface Broken {
  readonly event: number;
  readonly violation: ViolationEvent;
  /** The replicas that its detail names, the culprit first. */
  readonly replicas: readonly TraceNodeId[];
  readonly words: RuleWords | undefined;
}

/** What a teller adds to the words of the rule. */
export interface Told {
  readonly title?: Phrase;
  readonly detail?: Phrase;
  readonly question?: Phrase;
  readonly toChange?: Phrase;
  /** In order of time; the last one is where the rule broke. */
  readonly steps: readonly ToldStep[];
}

export interface ToldStep extends Step {
  readonly name: string;
}

/** The moment itself. */
export function brokenStep({ event, violation: { at }, words }: Broken, text: Phrase): ToldStep {
  return { event, at, name: "Broken", text, isBroken: true, ...(words?.paper !== undefined && { rule: words.paper }) };
}

/** In order of time, each event once. */
export function inOrder(steps: readonly ToldStep[]): readonly ToldStep[] {
  const unique = steps.filter(
    ({ event, name }, place) => steps.findIndex((step) => step.event === event && step.name === name) === place,
  );
  return unique.toSorted((one, other) => one.event - other.event);
}
