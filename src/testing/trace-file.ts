// The trace of a replayed seed: the engine's events, and the program's steps as annotations.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { STEP_TOPICS, type TraceEvent, TraceWriter } from "../lab/trace/index.ts";
import type { Step } from "./calls/step.ts";
import { type Outcome, runProgram, type Test } from "./program-run.ts";
import { commandForSeed } from "./report.ts";
import { storyOf } from "./story.ts";

/**
 * Repeats a run with tracing, and returns the trace's path. The hash in the file name distinguishes different tests.
 */
export async function writeTrace(test: Test, { plan, hash }: Outcome): Promise<string> {
  const events: TraceEvent[] = [];
  const traced = await runProgram(test, plan, {
    replay: commandForSeed(plan.seed),
    trace: (event) => events.push(event),
  });
  const story = storyOf(traced);
  const reported = new Set(story.steps);
  const steps = traced.steps.map((step) => annotationOf(step, reported.has(step)));
  if (story.caveat !== undefined)
    steps.push({ type: "annotation", at: steps.at(-1)?.at ?? 0, topic: STEP_TOPICS.advice, text: story.caveat });
  const lines: string[] = [];
  const writer = new TraceWriter((line) => lines.push(`${line}\n`));
  for (const event of [...steps, ...events].sort((one, other) => one.at - other.at)) writer.write(event);
  const file = path.resolve(`keelson-seed-${plan.seed}-${hash.slice(0, 8)}.jsonl`);
  await writeFile(file, lines.join(""));
  return file;
}

function annotationOf(
  { kind, atMs, endMs, process, text, site, result, isFailed, lock }: Step,
  isReported: boolean,
): TraceEvent {
  const rounded = (ms: number): number => Math.round(ms * 1000) / 1000;
  const step = {
    kind,
    ...(site && { site }),
    ...(result && { result }),
    ...(isFailed && { isFailed }),
    ...(endMs !== undefined && { endedAt: rounded(endMs) }),
    ...(lock && { lock }),
    ...(isReported && { isReported }),
  };
  return { type: "annotation", at: rounded(atMs), replica: process, topic: "program", text, step };
}
