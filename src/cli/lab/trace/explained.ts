// The explanations of lab/explain, formatted as plain text.

import { printable } from "../../../base/index.ts";
import { diagnosisLines } from "../../../course/report/index.ts";
import {
  checkUnjudgedResponses,
  diagnose,
  type Explanation,
  type ExplanationStep,
  headline,
  type NarrationLine,
  narrate,
  notableMoments,
  type Phrase,
  plainText,
  Recording,
  type Story,
  story,
  why,
} from "../../../lab/explain/index.ts";
import type { TraceEvent } from "../../../lab/trace/index.ts";
import { paintFor } from "../../../platform/terminal/index.ts";

/** The time range and the maximum length of the narration around a moment. */
const BEFORE_MS = 1000;
const AFTER_MS = 100;
const LINES_MAX = 20;

/** Formats the explanation of a violation: its title, the steps that led to it, and the suggested fix. */
function storyText(violationStory: Story): string {
  const { badge, title, detail, question, steps, toChange, order } = violationStory;
  const ruleReference = toChange?.rule === undefined ? "" : ` (${toChange.rule})`;
  return [
    `${badge}. ${plainText(title)}`,
    ...(detail === undefined ? [] : [plainText(detail)]),
    "",
    plainText(question),
    ...steps.map(stepText),
    ...(toChange === undefined ? [] : ["", `What to change: ${plainText(toChange.text)}${ruleReference}`]),
    ...(order === undefined ? [] : ["", orderText(order)]),
  ]
    .map(printable)
    .join("\n");
}

/**
 * The headline, the narration and the causes at an event. `replica` is the member whose role is explained, by default
 * the leader. `withEvent` also explains the event itself.
 */
export function momentText(
  recording: Recording,
  { event, replica, withEvent }: { event: number; replica?: string | undefined; withEvent: boolean },
): string {
  recording.complete();
  const { title, detail } = headline(recording, event);
  const { at } = recording.event(event);
  const range = { from: recording.eventAt(at - BEFORE_MS), to: recording.eventAt(at + AFTER_MS) };
  const lines = narrate(recording, range).filter(({ isMinor }) => isMinor !== true);
  const replicaId =
    replica ?? recording.replicas.find((id) => recording.transitions.roleStateAfter(id, event).role === "leader");
  const roleExplanation =
    replicaId === undefined ? undefined : why(recording, { kind: "role", replica: replicaId, event });
  const eventExplanation = withEvent ? why(recording, { kind: "event", event }) : undefined;
  return [
    plainText(title),
    ...(detail === undefined ? [] : [plainText(detail)]),
    ...section("What happens", lines.slice(-LINES_MAX)),
    ...(roleExplanation === undefined ? [] : ["", ...explanationLines(roleExplanation)]),
    ...(eventExplanation === undefined ||
    plainText(eventExplanation.question) === plainText(roleExplanation?.question ?? [])
      ? []
      : ["", ...explanationLines(eventExplanation)]),
  ]
    .map(printable)
    .join("\n");
}

/** Formats a run's name and verdict, followed by its diagnosis, an explanation of the violation, or its final state. */
export function explainRun(recording: Recording): { readonly text: string; readonly isComplete: boolean } {
  const violationStory = story(recording);
  const { checkLimit } = violationStory ?? checkUnjudgedResponses(recording);
  const text = runText(recording, violationStory);
  if (checkLimit === undefined) return { text, isComplete: true };
  return { text: `${text}\n\n${CHECK_LIMITS[checkLimit]} Run keelson check on the trace.`, isComplete: false };
}

const CHECK_LIMITS = {
  "no verdict": "This command's checking budget is too small to decide whether the responses are linearizable.",
  "not located":
    "The responses are not linearizable, but the faulty operation was not located within this command's budget.",
} as const;

function runText(recording: Recording, violationStory: Story | undefined): string {
  const diagnosis = diagnose(recording);
  const { verdict, causes } = diagnosis;
  const heading = printable(`${recording.run?.name}, seed ${recording.run?.seed}: ${VERDICTS[verdict]}`);
  const diagnosed = { ...diagnosis, passed: verdict === "passed" };
  const lines = [heading, ...diagnosisLines(diagnosed, paintFor({ colors: false }))];
  const [cause] = causes;
  if (cause === undefined) {
    if (violationStory !== undefined) return [heading, storyText(violationStory)].join("\n");
    return [...lines, endText(recording)].join("\n");
  }
  const details = [
    ...(cause.steps.length === 0 ? [] : ["", cause.title, ...cause.steps.map(stepText)]),
    ...(violationStory?.order === undefined ? [] : ["", orderText(violationStory.order)]),
  ];
  return [...lines, ...details.map(printable)].join("\n");
}

const VERDICTS = { passed: "passed", failed: "FAILED", "not recorded": "the trace has no verdict" } as const;

/** The final headline of a run, and its notable moments. */
function endText(recording: Recording): string {
  const { title, detail } = headline(recording, recording.eventCount);
  return [
    `At its end: ${plainText(title)}${detail === undefined ? "" : ` ${plainText(detail)}`}`,
    ...section("Worth a look", notableMoments(recording)),
  ]
    .map(printable)
    .join("\n");
}

/** Repeats a deterministic run to record it, and explains its violation. Returns undefined if there is none. */
export function explainViolation(run: (observe: (event: TraceEvent) => void) => void): string | undefined {
  const recording = new Recording();
  run((event) => recording.add(event));
  const violationStory = story(recording);
  return violationStory === undefined ? undefined : storyText(violationStory);
}

function section(title: string, lines: readonly NarrationLine[]): readonly string[] {
  return lines.length === 0 ? [] : ["", title, ...lines.map(stepText)];
}

function explanationLines({ question, steps }: Explanation): readonly string[] {
  return [plainText(question), ...steps.map(stepText)];
}

function stepText({
  at,
  text,
  rule,
  isBroken,
}: { readonly at: number; readonly text: Phrase } & Partial<ExplanationStep>): string {
  const time = `${(at / 1000).toFixed(3)} s`.padStart(11);
  return `${isBroken === true ? "✗" : " "}${time}  ${plainText(text)}${rule === undefined ? "" : ` (${rule})`}`;
}

function orderText({ operations, misfit, reason }: NonNullable<Story["order"]>): string {
  const order = operations.map(({ text }) => plainText(text));
  return `Legal order: ${[...order, `✗ ${plainText(misfit.text)}`].join(" → ")} (${plainText(reason)})`;
}
