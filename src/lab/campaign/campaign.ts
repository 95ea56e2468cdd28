// Runs a campaign: a batch of seeds, spread over worker processes, whose reports are summed up. A simulator job runs
// each seed once, and a course job runs it once per config. There is a result even if workers crash or hang.
import { memberSituations, situations } from "../simulator/index.ts";
import type { Job, Task, TaskReport } from "./job.ts";
import type { RunSample } from "./sample.ts";
import { type SeedRange, SeedSet } from "./seed-ranges.ts";
import { type FailedSeed, NO_TOTALS, Tally, type Totals } from "./tally.ts";
import { WorkerPool } from "./worker-pool.ts";

export interface CampaignOptions {
  readonly job: Job;
  readonly seeds: SeedRange;
  /** The number of worker processes. */
  readonly jobs: number;
  /** The campaign's time limit, after which no further run starts. */
  readonly limitMs?: number;
  /** A run that takes longer counts as hung. */
  readonly taskLimitMs: number;
  /** End at the first failure; otherwise failures are collected. */
  readonly stopOnFailure: boolean;
  /** The state to resume from. */
  readonly earlier?: CampaignState;
  /** Called for each failing seed, as soon as it has failed. */
  readonly onFailure: (failed: FailedSeed) => void;
  /** Called periodically, so that the results so far survive a crash. */
  readonly checkpoint?: (state: CampaignState) => void;
  /** The path of the workers' program, which calls `serve` with the systems that it can run. */
  readonly program: string;
}

/** The results of a campaign so far. */
export interface CampaignState {
  readonly totals: Totals;
  /** The finished seeds. In a course job, a seed is finished when it has run with every config. */
  readonly done: SeedSet;
  /** The finished runs of a course job's seeds that have not yet run with every config. */
  readonly partlyDone: readonly Task[];
  readonly wallMs: number;
  /** Whether requested seeds were left out, for a reason other than the time limit. */
  readonly isInterrupted: boolean;
  /** The measurements of each run of a course job. */
  readonly samples: readonly RunSample[];
}

/** The progress of a campaign since it was started or resumed. */
export interface CampaignProgress {
  readonly runs: number;
  /** The number of runs to do, or undefined if the campaign runs until its time limit. */
  readonly total: number | undefined;
  readonly failing: number;
  readonly virtualMs: number;
  /** The wall-clock time since the campaign was started or resumed. */
  readonly elapsedMs: number;
  readonly limitMs: number | undefined;
}

const CHECKPOINT_MS = 20_000;
/** A range with more seeds than this is taken to mean "run until the time limit". */
const ENDLESS_SEEDS = 100_000_000;

/** The coverage counters to report even if they stay zero. Runs of these job kinds omit counters that are zero. */
const COUNTERS: Partial<Record<Job["kind"], readonly string[]>> = {
  cluster: situations,
  members: memberSituations,
};

/** Runs a campaign once; `interrupt` ends it early. */
export class Campaign {
  readonly #options: CampaignOptions;
  readonly #pool: WorkerPool;
  readonly #tally: Tally;
  readonly #done: SeedSet;
  /** The finished configs of each partly finished seed. */
  readonly #partlyDone = new Map<string, readonly number[]>();
  /** The number of runs to do; undefined if the time limit is likely to end the campaign. */
  readonly #total: number | undefined;
  readonly #earlierRuns: number;
  readonly #earlierVirtualMs: number;
  readonly #earlierMs: number;
  #startedAt = 0;
  /** The elapsed time at which the next checkpoint is due. It starts at 0, so the first run is followed by one. */
  #checkpointAt = 0;
  #isInterrupted = false;

  constructor(options: CampaignOptions) {
    this.#options = options;
    const { job, earlier, jobs, taskLimitMs, program } = options;
    const { runs, virtualMs } = earlier?.totals ?? NO_TOTALS;
    this.#earlierRuns = runs;
    this.#earlierVirtualMs = virtualMs;
    this.#earlierMs = earlier?.wallMs ?? 0;
    this.#done = new SeedSet(earlier?.done.ranges);
    for (const task of earlier?.partlyDone ?? []) this.#markDone(task);
    this.#total = this.#remainingRuns();
    const counters = COUNTERS[job.kind] ?? [];
    this.#tally = new Tally({ counters, ...(earlier && { earlier: earlier.totals }) });
    for (const sample of earlier?.samples ?? []) this.#tally.samples.push(sample);
    this.#pool = new WorkerPool({
      job,
      jobs,
      taskLimitMs,
      tasks: this.#tasks(),
      onReport: (task, report, busyMs) => this.#add(task, { report, busyMs }),
      program,
    });
  }

  get progress(): CampaignProgress {
    const { runs, virtualMs, failing } = this.#tally.totals;
    return {
      runs: runs - this.#earlierRuns,
      total: this.#total,
      failing,
      virtualMs: virtualMs - this.#earlierVirtualMs,
      elapsedMs: this.#elapsedMs(),
      limitMs: this.#options.limitMs,
    };
  }

  /** Runs all seeds, or as many as time and interruptions allow. */
  async run(): Promise<CampaignState> {
    this.#startedAt = performance.now();
    await this.#pool.run();
    return this.#state();
  }

  /** Stops the campaign immediately. `run` then returns the results so far. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#pool.stop();
  }

  /** Returns the number of remaining runs, or undefined if the seed range is practically endless. */
  #remainingRuns(): number | undefined {
    const { seeds, earlier } = this.#options;
    const seedCount = seeds.to - seeds.from + 1;
    if (seedCount > ENDLESS_SEEDS) return undefined;
    return (seedCount - this.#done.countIn(seeds)) * this.#configCount - (earlier?.partlyDone.length ?? 0);
  }

  get #configCount(): number {
    const { job } = this.#options;
    return job.kind === "course" ? job.configs.length : 1;
  }

  *#tasks(): Generator<Task, undefined> {
    const { seeds, limitMs = Infinity } = this.#options;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      if (this.#done.has(seed)) continue;
      const finished = this.#partlyDone.get(String(seed)) ?? [];
      for (let config = 0; config < this.#configCount; config++) {
        if (this.#elapsedMs() >= limitMs) return;
        if (!finished.includes(config)) yield { seed: String(seed), config };
      }
    }
  }

  #add(task: Task, { report, busyMs }: { readonly report: TaskReport; readonly busyMs: number }): void {
    const { job, onFailure, stopOnFailure, checkpoint } = this.#options;
    const config = job.kind === "course" ? job.configs[task.config]?.path : undefined;
    const failed = this.#tally.add(task, { report, busyMs, ...(config !== undefined && { config }) });
    this.#markDone(task);
    if (failed !== undefined) {
      onFailure(failed);
      if (stopOnFailure) this.interrupt();
    }
    if (this.#elapsedMs() < this.#checkpointAt) return;
    this.#checkpointAt = this.#elapsedMs() + CHECKPOINT_MS;
    checkpoint?.({ ...this.#state(), isInterrupted: true });
  }

  #markDone({ seed, config }: Task): void {
    const finished = [...(this.#partlyDone.get(seed) ?? []), config];
    if (finished.length < this.#configCount) {
      this.#partlyDone.set(seed, finished);
    } else {
      this.#partlyDone.delete(seed);
      this.#done.add(Number(seed));
    }
  }

  #state(): CampaignState {
    return {
      totals: this.#tally.totals,
      done: this.#done,
      partlyDone: [...this.#partlyDone].flatMap(([seed, configs]) => configs.map((config) => ({ seed, config }))),
      wallMs: this.#earlierMs + this.#elapsedMs(),
      isInterrupted: this.#isInterrupted,
      samples: this.#tally.samples,
    };
  }

  #elapsedMs(): number {
    return performance.now() - this.#startedAt;
  }
}
