// The web worker that runs the simulator, so that the page never blocks.

import "./zod-without-eval.ts";
import { messageOf } from "../../src/base/index.ts";
import { type GaugeReading, runScenarioWithoutModel, SteppedRun } from "../../src/lab/simulator/index.ts";
import { formatScenarioFile, parseScenarioFile } from "../../src/lab/simulator/scenario-file/index.ts";
import type { TraceEvent } from "../../src/lab/trace/index.ts";
import { switchOn } from "./bugs/planted-bugs.ts";
import type { WorkerCommand, WorkerEvent } from "./worker-messages.ts";

/** After this much virtual time, the worker sends its events and checks for new commands. */
const CHUNK_MS = 500;

interface ActiveRun {
  readonly run: number;
  readonly simulated: SteppedRun;
  readonly bug: string | undefined;
  reachedMs: number;
  untilMs: number;
}

let current: ActiveRun | undefined;
let events: TraceEvent[] = [];
let readings: GaugeReading[] = [];
let isScheduled = false;

function post(update: WorkerEvent): void {
  postMessage(update);
}

function scheduleChunk(): void {
  if (isScheduled) return;
  isScheduled = true;
  setTimeout(() => {
    isScheduled = false;
    if (current !== undefined) advance(current);
  });
}

function advance(active: ActiveRun): void {
  if (active.reachedMs >= active.untilMs) return;
  active.reachedMs = Math.min(active.untilMs, active.reachedMs + CHUNK_MS);
  switchOn(active.bug, (error) => active.simulated.tolerate(error));
  active.simulated.runTo(active.reachedMs);
  const { violation, rejections } = active.simulated;
  post({
    type: "events",
    run: active.run,
    events,
    readings,
    rejections,
    reachedMs: active.reachedMs,
    ...(violation && { violation }),
  });
  events = [];
  readings = [];
  if (violation === undefined) scheduleChunk();
  else current = undefined;
}

function startRun({ run, scenario, untilMs, bug }: Extract<WorkerCommand, { type: "run" }>): void {
  events = [];
  readings = [];
  current = undefined;
  try {
    const simulated = new SteppedRun(
      scenario,
      (event) => events.push(event),
      (reading) => readings.push(reading),
    );
    current = { run, simulated, bug, reachedMs: 0, untilMs };
    scheduleChunk();
  } catch (error) {
    post({ type: "failed", run, reason: messageOf(error) });
  }
}

function continueRun({ run, untilMs }: Extract<WorkerCommand, { type: "continue" }>): void {
  if (current?.run !== run) return;
  current.untilMs = Math.max(current.untilMs, untilMs);
  scheduleChunk();
}

function write({ scenario, remark }: Extract<WorkerCommand, { type: "write" }>): void {
  // Disable the injected bug, so that the trace hash matches that of `keelson replay`.
  switchOn(undefined);
  const { traceHash, violation } = runScenarioWithoutModel(scenario);
  const expect = violation === undefined ? "passes" : { oracle: violation.oracle, rule: violation.rule };
  const remarks = [remark, `Trace hash ${traceHash}`];
  const text = formatScenarioFile({ scenario, expect }, { keelson: KEELSON_VERSION, remarks });
  post({ type: "written", text, traceHash });
}

function read({ text, file }: Extract<WorkerCommand, { type: "read" }>): void {
  try {
    const { scenario } = parseScenarioFile(text, file);
    post({ type: "read", scenario, remark: /^\/\/ (.*)/.exec(text)?.[1] ?? "" });
  } catch (error) {
    post({ type: "unreadable", reason: messageOf(error) });
  }
}

addEventListener("message", ({ data: command }: MessageEvent<WorkerCommand>) => {
  switch (command.type) {
    case "run":
      return startRun(command);
    case "continue":
      return continueRun(command);
    case "write":
      return write(command);
    case "read":
      return read(command);
  }
});
