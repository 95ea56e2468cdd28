// Explains a trace in English. `Recording` indexes the events of a whole run, and the other modules use it to describe
// what happened and why.
export { changesAt } from "./changes.ts";
export { AMBIGUITY_CAVEAT } from "./course/ambiguous-messages.ts";
export type { BusyMachine } from "./course/busy-machine.ts";
export type { Cause, Diagnosis } from "./course/diagnosis.ts";
export { Exceptions } from "./course/exceptions.ts";
export { diagnose, diagnoseInSteps } from "./course/index.ts";
export { type CauseKind, type MistakeKind, mistakeOf } from "./course/mistakes.ts";
export { textWithStderr } from "./course/stderr-tail.ts";
export { type Evidence, examineStepTrace, type StepEvidence } from "./course/step-evidence.ts";
export { type Headline, headline } from "./headline.ts";
export { type NarrationLine, narrate } from "./narration.ts";
export { notableMoments } from "./notable-moments.ts";
export type { EntryCommit, EntryOrigin } from "./recording/entries.ts";
export type { Lane, LaneSpan } from "./recording/lanes.ts";
export { classifyMessage, type MessageMeaning } from "./recording/message-meaning.ts";
export { type Messages, OUTCOME } from "./recording/messages.ts";
export type { Operations, TracedOperation } from "./recording/operations.ts";
export type { PartitionSpan } from "./recording/partition-spans.ts";
export { cutOffAmong, isCut } from "./recording/reach.ts";
export { Recording } from "./recording/recording.ts";
export type { RoleState, RoleTransition } from "./recording/role-transitions.ts";
export { isRoutine } from "./recording/routine.ts";
export { checkUnjudgedResponses, story } from "./story.ts";
export type { OrderSummary, Story, StoryStep } from "./story-parts.ts";
export { eventText } from "./text/event-text.ts";
export { code, type Phrase, type PhrasePart, plainText, say } from "./text/phrase.ts";
export {
  commandText,
  count,
  durationText,
  guessSuffix,
  listText,
  requestText,
  seconds,
  valueText,
} from "./text/words.ts";
export { violationStory } from "./violation/violation-story.ts";
export type { Explanation, ExplanationStep, Question } from "./why/question.ts";
export { why } from "./why/why.ts";
