// Runs a sequence of course steps (short tests) on real replica processes, and retries inconclusive attempts.
//
// A step spends most of its time waiting, mainly for the first election. So the first attempts of later steps run in
// parallel with the current step. A retry runs alone, because the load of the other steps may have caused it.
import { rm } from "node:fs/promises";
import path from "node:path";
import type { TraceEvent } from "../../lab/trace/index.ts";
import type { ReplicaCommand } from "../runner/processes/replica-command.ts";
import { attemptOnProcesses } from "./process-attempt.ts";
import type { Step } from "./step.ts";
import type { CompletedStep, InapplicableStep, RecordedAttempt, StepResult } from "./step-result.ts";
import { decideVerdict } from "./step-verdict.ts";

/** The options of `runSteps`. */
export interface StepsOptions {
  readonly command: ReplicaCommand;
  /** The random seed, which determines the keys and the followers that the steps choose. */
  readonly seed: string;
  /** The output directory. Each attempt writes to its own directory in `<outDirectory>/steps-<seed>`. */
  readonly outDirectory: string;
  /** The number of steps that run at once. */
  readonly jobs: number;
  /** Whether to run the steps after a failed one. */
  readonly continues: boolean;
  /** The program and its version, for traces. */
  readonly producer: string;
  /** The command that runs a step again. */
  replayOf(step: Step): string;
  /** Receives every event of every attempt. Attempts count from 1. */
  observe(event: TraceEvent, source: { readonly step: Step; readonly attempt: number }): void;
  /** Receives the results in the order of the steps. */
  onResult(result: StepResult): void;
}

/** Runs the steps, and returns their results in order, after all replicas have exited. Throws RunDirectoryError. */
export function runSteps(steps: readonly Step[], options: StepsOptions): Promise<readonly StepResult[]> {
  return new StepSequence(steps, options).run();
}

function inapplicable({ name, summary, notApplicable: reason }: Step): InapplicableStep | undefined {
  return reason === undefined ? undefined : { name, summary, verdict: "not-applicable", reason };
}

class StepSequence {
  readonly #steps: readonly Step[];
  readonly #options: StepsOptions;
  readonly #abort = new AbortController();
  /** The first attempts that have been started, in the order of the steps. */
  readonly #firstAttempts = new Map<Step, Promise<RecordedAttempt>>();
  #running = 0;
  /**
   * The steps whose first attempt did not pass, and that have no verdict yet. No new step starts while there are any.
   */
  readonly #undecidedSteps = new Set<Step>();

  constructor(steps: readonly Step[], options: StepsOptions) {
    this.#steps = steps;
    this.#options = options;
  }

  async run(): Promise<readonly StepResult[]> {
    const results: StepResult[] = [];
    try {
      for (const step of this.#steps) {
        let result: StepResult | undefined = inapplicable(step);
        if (result === undefined) result = await this.#runUntilVerdict(step);
        results.push(result);
        this.#options.onResult(result);
        if (result.verdict === "failed" && !this.#options.continues) break;
      }
    } finally {
      await this.#discard(this.#steps.slice(results.length));
    }
    const skipped = this.#steps.slice(results.length);
    const notRun = ({ name, summary }: Step) => ({ name, summary, verdict: "not-run" }) as const;
    return [...results, ...skipped.map((step) => inapplicable(step) ?? notRun(step))];
  }

  /** Runs attempts of a step until they yield a verdict. */
  async #runUntilVerdict(step: Step): Promise<CompletedStep> {
    const first = this.#firstAttempts.get(step) ?? this.#startFirst(step);
    this.#startAhead();
    const attempts = [await first];
    let decision = decideVerdict(attempts, step.attemptsMax);
    while (decision === undefined) {
      await Promise.allSettled(this.#firstAttempts.values());
      attempts.push(await this.#attempt(step, attempts.length + 1));
      decision = decideVerdict(attempts, step.attemptsMax);
    }
    this.#undecidedSteps.delete(step);
    const { run: _, ...texts } = step;
    const { verdict, decidingAttempt: attempt } = decision;
    const otherAttempts = attempts.filter((other) => other !== attempt);
    return { ...texts, verdict, attempt, otherAttempts, replay: this.#options.replayOf(step) };
  }

  #startAhead(): void {
    if (this.#undecidedSteps.size > 0 || this.#abort.signal.aborted) return;
    const waiting = this.#steps.filter((step) => !this.#firstAttempts.has(step) && !inapplicable(step));
    // Ignore errors here: `#runUntilVerdict` awaits the same promise when it reaches the step, and throws then.
    for (const step of waiting.slice(0, this.#options.jobs - this.#running)) this.#startFirst(step).catch(() => {});
  }

  #startFirst(step: Step): Promise<RecordedAttempt> {
    this.#running++;
    const first = this.#attempt(step, 1).then((attempt) => {
      this.#running--;
      if (attempt.outcome !== "passed") this.#undecidedSteps.add(step);
      this.#startAhead();
      return attempt;
    });
    this.#firstAttempts.set(step, first);
    return first;
  }

  #attempt(step: Step, attempt: number): Promise<RecordedAttempt> {
    const { command, producer, seed, outDirectory, replayOf, observe } = this.#options;
    const name = attempt === 1 ? step.name : `${step.name}-${attempt}`;
    return attemptOnProcesses(step, {
      command,
      producer,
      attempt,
      seed: `${seed}/${name}`,
      outDirectory,
      directory: path.join(outDirectory, `steps-${seed}`, name),
      replay: replayOf(step),
      signal: this.#abort.signal,
      observe: (event) => observe(event, { step, attempt }),
    });
  }

  /** Aborts the attempts that were started early for `steps`, and deletes their files, which no result refers to. */
  async #discard(steps: readonly Step[]): Promise<void> {
    this.#abort.abort();
    for (const ended of await Promise.allSettled(steps.flatMap((step) => this.#firstAttempts.get(step) ?? []))) {
      if (ended.status === "fulfilled") await rm(ended.value.directory, { recursive: true, force: true });
    }
  }
}
