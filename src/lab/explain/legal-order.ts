// A linearization of the clients' operations, up to the first one that doesn't fit.

import { readTraceHistory } from "../checker/formats/index.ts";
import { checkRecorded } from "../checker/index.ts";
import { TRACE_FORMAT, TRACE_VERSION } from "../trace/index.ts";
import { courseNameOf, type TracedOperation } from "./recording/operations.ts";
import type { Recording } from "./recording/recording.ts";
import type { OrderSummary, Story } from "./story-parts.ts";
import { say } from "./text/phrase.ts";
import { shortened, valueText } from "./text/words.ts";

/** The checker's budget in model steps, about one second. */
const STEPS_MAX = 1_000_000;

const SHOWN_MAX = 5;

/** The result of checking the responses. It is empty if they are linearizable. */
export type ResponseCheck = Pick<Story, "order" | "checkLimit">;

/**
 * Finds a legal order up to the first operation that cannot be linearized, or says that the budget ran out. The
 * operations on `key` are checked first.
 */
export function checkResponses(recording: Recording, key?: string): ResponseCheck {
  const { all } = recording.operations;
  const ofKey = key === undefined ? {} : checkOperations(all.filter(({ invoked }) => invoked.key === key));
  return ofKey.order === undefined && ofKey.checkLimit !== "not located" ? checkOperations(all) : ofKey;
}

function checkOperations(operations: readonly TracedOperation[]): ResponseCheck {
  // The operation that each line of the history invokes.
  const operationsByLine = new Map<number, TracedOperation>();
  const history = readTraceHistory(historyText(operations, operationsByLine));
  if (history.kind !== "history") return {};
  const result = checkRecorded(history.history, { stepsMax: STEPS_MAX });
  if (result.verdict === "unknown") return { checkLimit: "no verdict" };
  if (result.verdict !== "not-linearizable") return {};
  const located = result.violations.filter(({ isLocated }) => isLocated);
  const [violation] = located.toSorted((one, other) => one.blocked.line - other.blocked.line);
  const blocked = violation === undefined ? undefined : operationsByLine.get(violation.blocked.line);
  if (violation === undefined || blocked === undefined) return { checkLimit: "not located" };
  const before = violation.prefix
    .flatMap(({ operation }) => operationsByLine.get(operation.line) ?? [])
    .slice(-SHOWN_MAX);
  const reason = whyBlocked(operations, blocked);
  return { order: { operations: before.map(labelOperation), misfit: labelOperation(blocked), reason } };
}

/**
 * Serializes the operations as a trace for the checker, and records the line of each invocation in `operationsByLine`.
 */
function historyText(operations: readonly TracedOperation[], operationsByLine: Map<number, TracedOperation>): string {
  const events = operations
    .flatMap((operation) => [
      { event: operation.event, operation, line: operation.invoked },
      ...(operation.returned === undefined || operation.returnedEvent === undefined
        ? []
        : [{ event: operation.returnedEvent, operation: undefined, line: operation.returned }]),
    ])
    .toSorted((one, other) => one.event - other.event);
  for (const [index, { operation }] of events.entries())
    if (operation !== undefined) operationsByLine.set(index + 2, operation);
  const run = { type: "run", at: 0, format: TRACE_FORMAT, version: TRACE_VERSION };
  return [run, ...events.map(({ line }) => line)].map((line) => JSON.stringify(line)).join("\n");
}

/** "c1 get v1", with the value that was written or read. */
function labelOperation({ invoked, returned }: TracedOperation): OrderSummary["misfit"] {
  const { client, name, value, operation } = invoked;
  const result = value ?? returned?.value;
  return { operation, text: say`${client} ${name} ${shortened(valueText(result))}` };
}

/** A short proof, if there is one: a newer value had been written before the read began. */
function whyBlocked(operations: readonly TracedOperation[], blocked: TracedOperation): OrderSummary["reason"] {
  const { invoked, returned } = blocked;
  const earlier = operations.filter(
    (each) =>
      each.invoked.key === invoked.key &&
      each.returned?.outcome === "ok" &&
      each.returned.at < invoked.at &&
      each !== blocked,
  );
  const source = operations.find(
    (each) =>
      courseNameOf(each) === "put" && each.invoked.value === returned?.value && each.invoked.key === invoked.key,
  );
  const newer = earlier
    .filter(
      (each) =>
        courseNameOf(each) === "put" && (source?.returned === undefined || each.invoked.at > source.returned.at),
    )
    .at(-1);
  if (courseNameOf(blocked) !== "get" || newer === undefined)
    return say`cannot be placed between its call and its return`;
  return say`cannot be placed: ${valueText(newer.invoked.value)} was written before`;
}
