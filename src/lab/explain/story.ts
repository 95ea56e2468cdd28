// The story of a failed run: the steps that led to a broken rule or a wrong answer.
import { diagnose } from "./course/index.ts";
import { wrongGetsOf } from "./course/wrong-gets.ts";
import { checkResponses, type ResponseCheck } from "./legal-order.ts";
import type { Recording } from "./recording/recording.ts";
import type { Story } from "./story-parts.ts";
import { code, say } from "./text/phrase.ts";
import { violationStory } from "./violation/violation-story.ts";

/** Explains a failed run. Returns undefined if no failure was found. */
export function story(recording: Recording): Story | undefined {
  const found = recording.isCourseRun
    ? courseStory(recording)
    : (violationStory(recording) ?? wrongAnswerStory(recording));
  if (found === undefined || recording.transitions.all.some(({ after }) => after.term !== undefined)) return found;
  return { ...found, toSeeMore: STATE_REPORTING_HINT };
}

/** Checks the responses in a trace whose producer does not check them itself. */
export function checkUnjudgedResponses(recording: Recording): ResponseCheck {
  if (recording.isCourseRun || UNCHECKED_PRODUCERS.test(recording.run?.producer ?? "")) return {};
  if (recording.operations.all.length > CHECKED_OPERATIONS_MAX) return { checkLimit: "no verdict" };
  return checkResponses(recording);
}

/** Explains the first non-linearizable response. */
function wrongAnswerStory(recording: Recording): Story | undefined {
  const { operations } = recording;
  const blocked = checkUnjudgedResponses(recording).order?.misfit;
  const { returned, returnedEvent } = (blocked && operations.of(blocked.operation)) ?? {};
  if (returned === undefined || returnedEvent === undefined) return undefined;
  const { at, operation } = returned;
  const detail = "no order of the operations explains all responses";
  const violation = { type: "violation", at, rule: "linearizable", detail, operations: [operation] } as const;
  return violationStory(recording, { event: returnedEvent, violation });
}

/**
 * Explains the first diagnosed cause of a course run that did not pass. Advice that is based on a guess is labelled.
 */
function courseStory(recording: Recording): Story | undefined {
  const { verdict, causes } = diagnose(recording);
  const [cause] = causes;
  if (verdict === "passed" || cause === undefined) return undefined;
  const { title, proof, steps, guess, advice } = cause;
  const wrong = wrongGetsOf(recording).find(({ get }) => steps.some(({ event }) => event === get.ok.event));
  const condition = guess === undefined ? "" : `A guess: ${guess.mistake}. If so: `;
  return {
    badge: verdict === "failed" ? "Failed" : "No verdict",
    title: say`${title}`,
    detail: say`${proof}`,
    question: say`What does the trace show?`,
    steps,
    ...(advice && { toChange: { ...advice, text: say`${condition}${advice.text}` } }),
    ...(wrong && checkResponses(recording, wrong.get.invoked.key)),
  };
}

/** The simulator checks linearizability itself, and a live cluster's trace has no values to check. */
const UNCHECKED_PRODUCERS = /^keelson(?: simulator$|-member )/;

/** Histories with more operations than this aren't checked: it would take too long. */
const CHECKED_OPERATIONS_MAX = 5000;

const STATE_REPORTING_HINT: NonNullable<Story["toSeeMore"]> = {
  text: say`This trace has only messages. Print a line when the state changes to see logs and commit indexes, too: ${code("docs/reference/trace-format.md")}.`,
  program: 'print(json.dumps({"keelson": "state", "role": role, "term": term}), file=sys.stderr, flush=True)',
};
