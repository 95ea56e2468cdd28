// Runs one config on real processes, re-reads any keys that returned wrong values, and grades and diagnoses the result.
import { type Cause, diagnoseInSteps, Recording, textWithStderr } from "../../../lab/explain/index.ts";
import type { CourseConfig } from "../config/config.ts";
import { gradeRun, type RunGrade, toVerdictEvent } from "../result/grade-run.ts";
import type { RunResult } from "../result/result.ts";
import { runEventOf } from "../run-event.ts";
import { CourseWorld, type RunProgress } from "../world/world.ts";
import { ProcessHost, type ProcessHostOptions } from "./process-host.ts";
import { runCooperatively } from "./run-cooperatively.ts";

/** The options of one run. */
export interface ProcessRunOptions extends Omit<ProcessHostOptions, "traced"> {
  readonly config: CourseConfig;
  readonly configPath: string;
  readonly strict?: boolean | undefined;
  /** The command that replays this run. */
  readonly replay: string;
  /** The command that shows the run's log, without its filters. */
  readonly logCommand: string;
  /** The program and its version, for traces. */
  readonly producer: string;
}

/** A run in progress. */
export class ProcessRun {
  readonly #options: ProcessRunOptions;
  readonly #host: ProcessHost<CourseWorld<Buffer>>;
  /** The same events as in the trace file, so that diagnosing the file later gives the same result. */
  readonly #recording = new Recording({ skipsRetries: true });

  /** Throws RunDirectoryError when the run's directory or its files are unavailable. */
  constructor(options: ProcessRunOptions) {
    const { config, seed, strict } = options;
    this.#options = options;
    this.#host = new ProcessHost(
      { ...options, traced: (event) => this.#recording.add(event) },
      (observers) => new CourseWorld<Buffer>({ config, seed, strict, ...observers }),
    );
  }

  /** The run's progress. */
  get progress(): RunProgress & { readonly now: number; readonly endsAt: number } {
    const { world } = this.#host;
    return { ...world.progress, now: this.#host.now(), endsAt: world.endsAt };
  }

  /** Executes the run. Finishes within seconds of the configured duration, even if the replicas misbehave. */
  async run(): Promise<RunResult> {
    const { config, seed, producer, replay } = this.#options;
    const host = this.#host;
    const endedAt = await host.run(runEventOf(config, { seed, producer, replay }));
    const probes = host.world.probe(host.now());
    if (probes !== undefined) await host.probe(probes);
    await host.stop();
    const judgement = gradeRun(config, host.world.outcome());
    host.close(toVerdictEvent(judgement, { at: host.now(), endedAt }));
    return this.#result({ ...judgement, verdicts: host.world.verdicts.list() }, endedAt);
  }

  async #result(judgement: RunGrade, durationMs: number): Promise<RunResult> {
    const { config, configPath, seed, command, directory, replay, logCommand } = this.#options;
    const { busyMachine, failures, causes } = await runCooperatively(diagnoseInSteps(this.#recording));
    return {
      config: config.name,
      configPath,
      seed,
      replica: command.text,
      ...(busyMachine && { busyMachine }),
      ...judgement,
      failures,
      causes: causes.map((cause) => toReportedCause(cause, logCommand)),
      durationMs,
      directory,
      replay,
    };
  }
}

/** Converts a cause to its report form, adding the command that shows the relevant part of the log. */
function toReportedCause(cause: Cause, logCommand: string): NonNullable<RunResult["causes"]>[number] {
  const { kind, certainty, show } = cause;
  const replicas = show.replicas.length === 0 ? "" : ` --replica ${show.replicas.join()}`;
  const range = `--from ${Math.floor(show.from / 100) / 10} --to ${Math.ceil(show.to / 100) / 10}`;
  return { kind, certainty, text: textWithStderr(cause), command: `${logCommand} ${range}${replicas}` };
}
