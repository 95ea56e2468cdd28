// One run of a config on real processes: its world, its probes, its judgement and its diagnosis.
import { type Cause, diagnosing, Recording, textWithStderr } from "../../../lab/explain/index.ts";
import type { CourseConfig } from "../config/config.ts";
import { judgeRun, type RunJudgement, verdictEventOf } from "../result/judgement.ts";
import type { RunResult } from "../result/result.ts";
import { runEventOf } from "../run-event.ts";
import { CourseWorld, type RunProgress } from "../world/world.ts";
import { finishInTurns } from "./in-turns.ts";
import { ProcessHost, type ProcessHostOptions } from "./process-host.ts";

/** One run to be made. */
export interface ProcessRunOptions extends Omit<ProcessHostOptions, "traced"> {
  readonly config: CourseConfig;
  readonly configPath: string;
  readonly strict?: boolean | undefined;
  /** The command that makes this run again. */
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
  /** The events of the trace file, so that a reader of the file comes to the same diagnosis. */
  readonly #recording = new Recording({ skipsRetries: true });

  /** Throws RunDirectoryError when the run's directory or its files cannot be had. */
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

  /** Runs from start to end. Ends whatever the replicas do, at most some seconds after the config's time. */
  async run(): Promise<RunResult> {
    const { config, seed, producer, replay } = this.#options;
    const host = this.#host;
    const endedAt = await host.run(runEventOf(config, { seed, producer, replay }));
    const probes = host.world.probe(host.now());
    if (probes !== undefined) await host.probe(probes);
    await host.stop();
    const judgement = judgeRun(config, host.world.outcome());
    host.close(verdictEventOf(judgement, { at: host.now(), endedAt }));
    return this.#result({ ...judgement, verdicts: host.world.verdicts.list() }, endedAt);
  }

  async #result(judgement: RunJudgement, durationMs: number): Promise<RunResult> {
    const { config, configPath, seed, command, directory, replay, logCommand } = this.#options;
    const { busyMachine, failures, causes } = await finishInTurns(diagnosing(this.#recording));
    return {
      config: config.name,
      configPath,
      seed,
      replica: command.text,
      ...(busyMachine && { busyMachine }),
      ...judgement,
      failures,
      causes: causes.map((cause) => reported(cause, logCommand)),
      durationMs,
      directory,
      replay,
    };
  }
}

/** A cause as results hold it, with the command that shows it in the run's log. */
function reported(cause: Cause, logCommand: string): NonNullable<RunResult["causes"]>[number] {
  const { kind, certainty, show } = cause;
  const replicas = show.replicas.length === 0 ? "" : ` --replica ${show.replicas.join()}`;
  const range = `--from ${Math.floor(show.from / 100) / 10} --to ${Math.ceil(show.to / 100) / 10}`;
  return { kind, certainty, text: textWithStderr(cause), command: `${logCommand} ${range}${replicas}` };
}
