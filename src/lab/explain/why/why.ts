// The entry point for explanations: a question in, a chain of causes out.
import { unreachable } from "../../../base/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { Explanation, Question } from "./question.ts";
import { whyEntry } from "./why-entry.ts";
import { whyEvent } from "./why-event.ts";
import { whyOperation } from "./why-operation.ts";
import { whyRole } from "./why-role.ts";

/** Undefined when the trace shows no cause. */
export function why(recording: Recording, question: Question): Explanation | undefined {
  const explanation = explain(recording, question);
  if (explanation === undefined || explanation.steps.length === 0) return undefined;
  return { ...explanation, steps: explanation.steps.toSorted((one, other) => other.event - one.event) };
}

function explain(recording: Recording, question: Question): Explanation | undefined {
  const isInRange = !("event" in question) || (question.event >= 1 && question.event <= recording.eventCount);
  if (!isInRange) return undefined;
  switch (question.kind) {
    case "role":
      return whyRole(recording, question);
    case "entry":
      return whyEntry(recording, question);
    case "event":
      return whyEvent(recording, question.event);
    case "operation":
      return whyOperation(recording, question.operation);
    default:
      return unreachable(question);
  }
}
