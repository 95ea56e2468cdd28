// One attempt at a step on real processes.
import { writeFileSync } from "node:fs";
import path from "node:path";
import { Exceptions } from "../../lab/explain/index.ts";
import type { TraceEvent, VerdictEvent } from "../../lab/trace/index.ts";
import { ProcessHost } from "../runner/processes/process-host.ts";
import type { ReplicaCommand } from "../runner/processes/replica-command.ts";
import { runCooperatively } from "../runner/processes/run-cooperatively.ts";
import { RESULT_FILE, wrapDirectoryErrors } from "../runner/processes/run-directory.ts";
import { runEventOf } from "../runner/run-event.ts";
import type { Attempt } from "./attempt.ts";
import { protocolOf } from "./protocols.ts";
import type { Step } from "./step.ts";
import { STEP_REPLICAS, type StepProtocol } from "./step-protocol.ts";
import type { RecordedAttempt } from "./step-result.ts";
import { StepWorld } from "./step-world.ts";

/** The options of `attemptOnProcesses`. */
export interface AttemptOptions {
  readonly command: ReplicaCommand;
  readonly seed: string;
  /** The number of the attempt, from 1. */
  readonly attempt: number;
  readonly directory: string;
  /** The directory of all runs. */
  readonly outDirectory: string;
  /** The command that runs the step again. */
  readonly replay: string;
  /** The program and its version, for traces. */
  readonly producer: string;
  /** Ends the attempt early, as not staged. */
  readonly signal: AbortSignal;
  /** Receives every event, the replicas' output included. */
  readonly observe: (event: TraceEvent) => void;
}

/** Starts five replicas, runs the step, and stops them. Throws RunDirectoryError if the directory can't be used. */
export async function attemptOnProcesses(step: Step, options: AttemptOptions): Promise<RecordedAttempt> {
  const { seed, directory, replay, producer, signal } = options;
  const exceptions = new Exceptions();
  const observe = (event: TraceEvent): void => {
    if (event.type === "replica-output") exceptions.observe(event);
    options.observe(event);
  };
  const isCancelled = () => signal.aborted;
  const protocol = protocolOf(step);
  const lines = protocol.newLines?.();
  const caveat = () => lines?.caveat();
  const trace: TraceEvent[] = [];
  const host = new ProcessHost(
    { ...options, observe, lines, traced: (event) => trace.push(event) },
    (observers) => new StepWorld<Buffer>(step, { seed, attempt: options.attempt, isCancelled, caveat, ...observers }),
  );
  const config = { name: step.name, step: step.name, replicas: STEP_REPLICAS };
  const { replicas, clients } = protocol;
  const durationMs = await host.run({ ...runEventOf(config, { seed, producer, replay }), replicas, clients });
  await host.stop();
  const exception = exceptions.describeFirst(durationMs);
  const attempt = await runCooperatively(host.world.review(trace, () => host.now(), exception));
  host.close(verdictEventOf(step, attempt, { at: host.now(), endedAt: durationMs }));
  const notes = [...attempt.notes, ...hostNotes(host.world, attempt)];
  const recorded = { ...rewordAttempt({ ...attempt, notes }, protocol), directory, durationMs };
  wrapDirectoryErrors(() => writeFileSync(path.join(directory, RESULT_FILE), `${JSON.stringify(recorded, null, 2)}\n`));
  return recorded;
}

function rewordAttempt(attempt: Attempt, { reword }: StepProtocol): Attempt {
  const { staged, observed, proof, otherAdvice, notes } = attempt;
  return {
    ...attempt,
    staged: staged.map(reword),
    notes: notes.map(reword).filter((note) => note !== ""),
    ...(observed !== undefined && { observed: reword(observed) }),
    ...(proof !== undefined && { proof: reword(proof) }),
    ...(otherAdvice !== undefined && { otherAdvice: reword(otherAdvice) }),
  };
}

/** An attempt that was not staged has no verdict. */
function verdictEventOf(
  { name, summary }: Step,
  { outcome }: Attempt,
  times: { readonly at: number; readonly endedAt: number },
): VerdictEvent | undefined {
  if (outcome === "not-staged") return undefined;
  const failed = outcome === "passed" ? [] : [{ name, detail: summary }];
  return { type: "verdict", ...times, passed: outcome === "passed", failed };
}

/**
 * Returns one host warning of each kind. Lost datagrams are reported only if the step did not pass, because the socket
 * buffer of a paused replica may overflow.
 */
function hostNotes({ verdicts }: StepWorld<Buffer>, { outcome }: Attempt): readonly string[] {
  const relevant = verdicts.list().filter(({ code }) => code !== "datagrams-lost" || outcome !== "passed");
  const firstOfEachCode = relevant.filter((verdict) => verdict === relevant.find(({ code }) => code === verdict.code));
  return firstOfEachCode.map(
    ({ replica = "The", code, text }) => `${replica}${code === "datagrams-lost" ? ":" : ""} ${text}.`,
  );
}
