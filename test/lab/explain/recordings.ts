// Recordings of real runs, and explanations as plain text, for tests.
import path from "node:path";
import { readTrace } from "../../../src/cli/lab/trace/open-trace.ts";
import {
  type Explanation,
  type NarrationLine,
  type Phrase,
  plainText,
  Recording,
} from "../../../src/lab/explain/index.ts";
import { simulateSeed } from "../../../src/lab/simulator/index.ts";
import type { TraceEvent } from "../../../src/lab/trace/index.ts";

export function recordingOf(events: readonly TraceEvent[]): Recording {
  const recording = new Recording();
  for (const event of events) recording.add(event);
  return recording;
}

/** The events of a simulated run. */
export function eventsOfSeed(seed: string, system: "core" | "members" = "core"): readonly TraceEvent[] {
  const events: TraceEvent[] = [];
  simulateSeed(seed, { system, trace: (event) => events.push(event) });
  return events;
}

/** The events of a trace in traces/. */
export async function storedEvents(name: string): Promise<readonly TraceEvent[]> {
  const events: TraceEvent[] = [];
  for await (const items of readTrace(path.join(import.meta.dirname, "traces", `${name}.jsonl.gz`))) {
    for (const item of items) if (item.kind === "event") events.push(item.event);
  }
  return events;
}

/** "8.158 n1 and n2 voted for it": time and text of each step. */
export function stepsOf(explanation: Explanation | undefined): readonly string[] {
  return (explanation?.steps ?? []).map(({ at, text }) => lineOf({ at, text }));
}

export function lineOf({ at, text }: Pick<NarrationLine, "at"> & { readonly text: Phrase }): string {
  return `${(at / 1000).toFixed(3)} ${plainText(text)}`;
}
