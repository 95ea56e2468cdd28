// The review of an attempt by its trace.
//
// Problem: a step's script judges only what clients get, and its advice is fixed. So a mistake that prevents the
// situation hides itself, and a failure by another mistake sends the student to correct code.
//
// Idea: the diagnosis of course runs reads the trace too. A rule that it proves broken fails the attempt, whatever the
// script saw. The step's advice is withheld if the trace proves another mistake, or shows the step's own rule at work.
import type { Steps } from "../../base/index.ts";
import {
  type Evidence,
  examiningStep,
  type MistakeKind,
  mistakeOf,
  Recording,
  type StepEvidence,
} from "../../lab/explain/index.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import { type Attempt, concernsRule } from "./attempt.ts";
import { STEPS } from "./catalogue/index.ts";
import type { Step } from "./step.ts";

/** The steps up to this one let a leader answer from its own map, without a log. */
const LAST_WITHOUT_LOG = "store";

const EVENTS_PER_TURN = 2000;

/** Returns the attempt with what its trace adds. The trace must begin with its run event. */
export function* reviewing(step: Step, attempt: Attempt, trace: readonly TraceEvent[]): Steps<Attempt> {
  const recording = new Recording();
  for (const [place, event] of trace.entries()) {
    recording.add(event);
    if (place % EVENTS_PER_TURN === 0) yield;
  }
  return reviewed(step, attempt, yield* examiningStep(recording));
}

function reviewed(step: Step, attempt: Attempt, evidence: StepEvidence): Attempt {
  const { election, earlyAnswer, wrongGet } = evidence;
  const breach = [election, ...(needsLog(step) ? [earlyAnswer, wrongGet] : [])].find((each) => each?.isCertain);
  if (breach !== undefined) return withBreach(step, attempt, breach);
  const doubt = election && `${election.text} That is a guess, because the messages' names leave their meaning open.`;
  const noted = doubt === undefined ? attempt : { ...attempt, notes: [...attempt.notes, doubt] };
  const facts = concernsRule(attempt) ? refutation(step, attempt, evidence) : undefined;
  if (facts === undefined) return noted;
  const suspects = facts.fitting
    .map(mistakeOf)
    .map(({ mistake, check }) => `Possible: ${mistake}. To check, ${check}.`);
  const otherAdvice = ["This step's rule doesn't explain these facts.", ...suspects].join("\n");
  return { ...noted, proof: facts.text, otherAdvice };
}

/** The facts that exclude the step's rule as the cause of a failure. No rule of the log applies without a leader. */
function refutation(step: Step, { outcome }: Attempt, { wrongGet, leaderless }: StepEvidence): Evidence | undefined {
  if (outcome === "stuck") return needsLog(step) ? leaderless : undefined;
  return wrongGet?.refuted.some((kind) => isTestedBy(step, kind)) ? wrongGet : undefined;
}

function withBreach(step: Step, attempt: Attempt, { text: proof, fitting }: Evidence): Attempt {
  const hasFailed = attempt.outcome !== "passed" && attempt.outcome !== "not-staged";
  const outcome = hasFailed && attempt.outcome !== "stuck" ? attempt.outcome : "wrong";
  const failed = { ...attempt, outcome, observed: hasFailed ? (attempt.observed ?? proof) : proof, proof };
  const isOwnRule = attempt.reachedTest && outcome === "wrong" && fitting.some((kind) => isTestedBy(step, kind));
  return isOwnRule ? failed : { ...failed, otherAdvice: fitting.map((kind) => mistakeOf(kind).advice).join(" ") };
}

function isTestedBy({ name }: Step, kind: MistakeKind): boolean {
  return mistakeOf(kind).step?.split(" ").includes(name) ?? false;
}

function needsLog({ name }: Step): boolean {
  const placeOf = (wanted: string) => STEPS.findIndex((step) => step.name === wanted);
  return placeOf(name) > placeOf(LAST_WITHOUT_LOG);
}
