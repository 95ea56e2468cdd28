// Explanations of src/lab/explain as text for terminals and logs.
import { diagnosisLines } from "../../../course/report/index.ts";
import {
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

/** Around a moment, so much is told. */
const BEFORE_MS = 1000;
const AFTER_MS = 100;
const LINES_MAX = 20;

/** What a broken rule comes down to, from its badge to what to change. */
function storyText(found: Story): string {
  const { badge, title, detail, question, steps, toChange, order } = found;
  const paper = toChange?.rule === undefined ? "" : ` (${toChange.rule})`;
  return [
    `${badge}. ${plainText(title)}`,
    ...(detail === undefined ? [] : [plainText(detail)]),
    "",
    plainText(question),
    ...steps.map(stepText),
    ...(toChange === undefined ? [] : ["", `What to change: ${plainText(toChange.text)}${paper}`]),
    ...(order === undefined ? [] : ["", orderText(order)]),
  ].join("\n");
}

/**
 * What is going on at an event, what happens around it, and why. `replica`: whom to ask about; else the leader. `withEvent`: say why the
 * event itself happened, too.
 */
export function momentText(
  recording: Recording,
  { event, replica, withEvent }: { event: number; replica?: string | undefined; withEvent: boolean },
): string {
  const { title, detail } = headline(recording, event);
  const { at } = recording.event(event);
  const range = { from: recording.eventAt(at - BEFORE_MS), to: recording.eventAt(at + AFTER_MS) };
  const lines = narrate(recording, range).filter(({ isMinor }) => isMinor !== true);
  const view = recording.stateAfter(event);
  const asked = replica ?? recording.replicas.find((id) => view.replicas[id]?.role === "leader");
  const reason = asked === undefined ? undefined : why(recording, { kind: "role", replica: asked, event });
  const own = withEvent ? why(recording, { kind: "event", event }) : undefined;
  return [
    plainText(title),
    ...(detail === undefined ? [] : [plainText(detail)]),
    ...section("What happens", lines.slice(-LINES_MAX)),
    ...(reason === undefined ? [] : ["", ...explanationLines(reason)]),
    ...(own === undefined || plainText(own.question) === plainText(reason?.question ?? [])
      ? []
      : ["", ...explanationLines(own)]),
  ].join("\n");
}

/** A whole run: its name and verdict, then its diagnosis, or the story of its broken rule, or how it ends. */
export function runText(recording: Recording): string {
  const { verdict, failures, causes } = diagnose(recording);
  const heading = `${recording.run?.name}, seed ${recording.run?.seed}: ${VERDICTS[verdict]}`;
  const diagnosed = { passed: verdict === "passed", failures, causes };
  const lines = [heading, ...diagnosisLines(diagnosed, paintFor({ colors: false }))];
  const found = story(recording);
  const [cause] = causes;
  if (cause === undefined) {
    if (found !== undefined) return [heading, storyText(found)].join("\n");
    return [...lines, endText(recording)].join("\n");
  }
  return [
    ...lines,
    ...(cause.steps.length === 0 ? [] : ["", cause.title, ...cause.steps.map(stepText)]),
    ...(found?.order === undefined ? [] : ["", orderText(found.order)]),
  ].join("\n");
}

const VERDICTS = { passed: "passed", failed: "FAILED", "not recorded": "the trace has no verdict" } as const;

/** How a run ends, and times worth a look. */
function endText(recording: Recording): string {
  const { title, detail } = headline(recording, recording.eventCount);
  return [
    `At its end: ${plainText(title)}${detail === undefined ? "" : ` ${plainText(detail)}`}`,
    ...section("Worth a look", notableMoments(recording)),
  ].join("\n");
}

/** The story of a run that is done once more for it: runs are the same each time. Undefined when nothing is broken. */
export function storyOfRun(run: (observe: (event: TraceEvent) => void) => void): string | undefined {
  const recording = new Recording();
  run((event) => recording.add(event));
  const found = story(recording);
  return found === undefined ? undefined : storyText(found);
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
