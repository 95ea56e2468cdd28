// The progress display of `keelson course`.
import { count } from "../../lab/explain/index.ts";
import { type DisplayStream, progressBar, StatusLines } from "../../platform/terminal/index.ts";
import { NO_LEADER } from "../protocol.ts";
import type { CourseDisplay, PlannedRun } from "./campaign.ts";
import type { ProcessRun } from "./processes/process-run.ts";
import type { RunResult } from "./result/result.ts";

const BAR_WIDTH = 20;

/**
 * Shows a status line for each active run, and a permanent line when a run starts or finishes. Call `close` at the end.
 */
export class ProgressDisplay implements CourseDisplay {
  readonly #status: StatusLines;
  readonly #total: number;
  readonly #running = new Map<PlannedRun, ProcessRun>();
  #done = 0;

  /** `total` is the number of planned runs. */
  constructor(stream: DisplayStream, { total }: { total: number }) {
    this.#status = new StatusLines(stream);
    this.#total = total;
    this.#status.showPeriodically(() => [...this.#running].map(([run, live]) => describe(run, live)));
  }

  started(run: PlannedRun, live: ProcessRun): void {
    this.#running.set(run, live);
    this.#status.print(`${this.#counter(this.#done + this.#running.size)}${run.config.name} seed ${run.seed}: started`);
  }

  finished(run: PlannedRun, result: RunResult): void {
    this.#running.delete(run);
    this.#done++;
    const { totalMessages, duplicates, endToEndLatency } = result.statistics;
    const median = endToEndLatency.median?.toFixed(2) ?? "-";
    const outcome = result.passed ? "passed" : "FAILED";
    const metrics = `${count(totalMessages, "message")}, ${count(duplicates, "duplicate")}, end to end median ${median} ms`;
    this.#status.print(`${run.config.name} seed ${run.seed}: ${outcome}, ${metrics}`);
  }

  close(): void {
    this.#status.close();
  }

  #counter(number: number): string {
    return this.#total === 1 ? "" : `[${number}/${this.#total}] `;
  }
}

function describe({ config, seed }: PlannedRun, live: ProcessRun): string {
  const { now, endsAt, answered, messages, leader, living } = live.progress;
  const time = `${(now / 1000).toFixed(1).padStart(4)}/${(endsAt / 1000).toFixed(0)} s`;
  return [
    `${config.name} seed ${seed} ${progressBar(now / endsAt, BAR_WIDTH)} ${time}`,
    `${answered}/${config.requests} answered`,
    `${messages} messages`,
    leader === NO_LEADER ? "no leader" : `leader ${leader}`,
    `${living}/${config.replicas} alive`,
  ].join("  ");
}
