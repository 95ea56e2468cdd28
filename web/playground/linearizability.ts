// The playground's linearizability verdict on the responses that clients have got so far.

import { readTraceHistory } from "../../src/lab/checker/formats/index.ts";
import { checkRecorded } from "../../src/lab/checker/index.ts";
import type { Recording } from "../../src/lab/explain/index.ts";
import { TRACE_FORMAT, TRACE_VERSION } from "../../src/lab/trace/index.ts";

/** The checker's budget, worth a few milliseconds. If it runs out, the page shows no verdict. */
const STEPS_MAX = 50_000;
/** Longer histories aren't checked, because the check repeats after each response. */
const ANSWERS_MAX = 500;

/** The number of operations that have completed successfully up to an event. */
export function countAnswers(recording: Recording, event: number): number {
  return recording.operations.all.filter(
    ({ returned, returnedEvent = Number.POSITIVE_INFINITY }) => returned?.outcome === "ok" && returnedEvent <= event,
  ).length;
}

/** Checks the history up to an event. Returns undefined if it is empty or too expensive to check. */
export function verdictAt(recording: Recording, event: number): "linearizable" | "not linearizable" | undefined {
  const lines = recording.operations.all
    .flatMap(({ event: begun, invoked, returned, returnedEvent = Number.POSITIVE_INFINITY }) => [
      { number: begun, line: invoked },
      { number: returnedEvent, line: returned },
    ])
    .filter(({ number }) => number <= event)
    .toSorted((one, other) => one.number - other.number)
    .map(({ line }) => line);
  if (lines.length === 0 || lines.length > 2 * ANSWERS_MAX) return undefined;
  const run = { type: "run", at: 0, format: TRACE_FORMAT, version: TRACE_VERSION };
  const parsed = readTraceHistory([run, ...lines].map((line) => JSON.stringify(line)).join("\n"));
  if (parsed.kind !== "history") return undefined;
  const { verdict } = checkRecorded(parsed.history, { stepsMax: STEPS_MAX });
  if (verdict === "linearizable") return "linearizable";
  return verdict === "not-linearizable" ? "not linearizable" : undefined;
}
