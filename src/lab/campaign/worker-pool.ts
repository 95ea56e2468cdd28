// The pool of worker processes. A worker that crashes or hangs is replaced, and only its current task fails.
import { type ChildProcess, fork } from "node:child_process";
import { asError } from "../../base/index.ts";
import type { RunRule } from "../rules/index.ts";
import { failedReport, type Job, type Task, type TaskReport, type WorkerRequest, type WorkerResponse } from "./job.ts";

/** A worker has one task queued behind the current one, so that it is never idle. */
const TASKS_PER_WORKER = 2;

/** The timeout for a worker's start. It allows for a busy machine. */
const START_LIMIT_MS = 60_000;

const STDERR_KEPT = 2_000;

/** Options of a pool. */
export interface PoolOptions {
  readonly job: Job;
  /** Worker processes. */
  readonly jobs: number;
  /** Consumed as workers become free. */
  readonly tasks: Iterator<Task>;
  /**
   * The timeout per task. It is counted in timer ticks of this process, so suspending both processes doesn't cause a
   * timeout.
   */
  readonly taskLimitMs: number;
  /** Called once per task, in order of completion. */
  readonly onReport: (task: Task, report: TaskReport, busyMs: number) => void;
  /** The path of the workers' program. */
  readonly program: string;
}

/** Runs all tasks. Use it once. */
export class WorkerPool {
  readonly #options: PoolOptions;
  readonly #workers = new Set<Worker>();
  /** The queued tasks of workers that died. */
  readonly #requeuedTasks: Task[] = [];
  #isStopped = false;
  #error: Error | undefined;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  /**
   * Resolves when all tasks are done, or after `stop`. Rejects when workers cannot be started, or with what `onReport`
   * throws.
   */
  async run(): Promise<void> {
    const { jobs, taskLimitMs } = this.#options;
    const ended = new Promise<void>((resolve, reject) => {
      this.#onEnd = () => (this.#error === undefined ? resolve() : reject(this.#error));
    });
    const tickMs = Math.min(1_000, taskLimitMs / 4);
    const watchdog = setInterval(() => this.#killHungWorkers(tickMs), tickMs);
    try {
      for (let number = 0; number < jobs && !this.#isStopped; number++) this.#start();
      if (this.#workers.size > 0) await ended;
    } finally {
      clearInterval(watchdog);
    }
  }

  /** Kills all workers. Their current tasks get no report. */
  stop(): void {
    this.#isStopped = true;
    for (const worker of this.#workers) worker.kill();
  }

  #onEnd = (): void => {};

  #start(): void {
    const first = this.#nextTask();
    if (first === undefined) return;
    const { program, job } = this.#options;
    const worker = new Worker(program, {
      onResponse: (response) => this.#stopOnError(() => this.#onResponse(worker, response)),
      onExit: (exitReason) => this.#onWorkerExit(worker, exitReason),
    });
    this.#workers.add(worker);
    worker.send({ type: "job", job });
    worker.assign(first);
  }

  #nextTask(): Task | undefined {
    if (this.#isStopped) return undefined;
    const returned = this.#requeuedTasks.shift();
    if (returned !== undefined) return returned;
    const next = this.#options.tasks.next();
    return next.done === true ? undefined : next.value;
  }

  /** An exception from `onReport` or the task iterator stops the pool, and `run` rethrows it. */
  #stopOnError(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#error ??= asError(error);
      this.stop();
    }
  }

  #onResponse(worker: Worker, response: WorkerResponse): void {
    worker.silentMs = 0;
    if (response.type === "ready") {
      worker.isReady = true;
    } else {
      const task = worker.tasks.shift();
      if (task !== undefined && !this.#isStopped) this.#options.onReport(task, response.report, response.busyMs);
    }
    this.#assignTasks(worker);
  }

  #assignTasks(worker: Worker): void {
    while (worker.tasks.length < TASKS_PER_WORKER) {
      const task = this.#nextTask();
      if (task === undefined) break;
      worker.assign(task);
    }
    if (worker.tasks.length === 0) worker.disconnect();
  }

  #onWorkerExit(worker: Worker, exitReason: string): void {
    this.#workers.delete(worker);
    if (!this.#isStopped) this.#stopOnError(() => this.#replace(worker, exitReason));
    if (this.#workers.size === 0) this.#onEnd();
  }

  #replace(worker: Worker, exitReason: string): void {
    const [lost, ...waiting] = worker.tasks;
    if (lost === undefined) return;
    if (!worker.isReady) throw new Error(`a worker process cannot start: ${exitReason}\n${worker.stderr}`);
    this.#reportLostTask(lost, worker, exitReason);
    this.#requeuedTasks.push(...waiting);
    this.#start();
  }

  #reportLostTask(task: Task, worker: Worker, exitReason: string): void {
    const { taskLimitMs, onReport } = this.#options;
    const stderrTail = worker.stderr.trim();
    const failure = worker.isHung
      ? {
          oracle: "hung",
          rule: "a run ends" satisfies RunRule,
          detail: `the run timed out after ${taskLimitMs / 1000} s; the worker was killed`,
        }
      : {
          oracle: "died",
          rule: "a run ends" satisfies RunRule,
          detail: `the worker exited: ${exitReason}${stderrTail === "" ? "" : `\n${stderrTail}`}`,
        };
    onReport(task, failedReport(failure), worker.silentMs);
  }

  #killHungWorkers(tickMs: number): void {
    for (const worker of this.#workers) {
      worker.silentMs += tickMs;
      const limitMs = worker.isReady ? this.#options.taskLimitMs : START_LIMIT_MS;
      if (worker.silentMs < limitMs || worker.tasks.length === 0) continue;
      worker.isHung = true;
      worker.kill();
    }
  }
}

interface WorkerListener {
  readonly onResponse: (response: WorkerResponse) => void;
  readonly onExit: (exitReason: string) => void;
}

class Worker {
  /** The assigned tasks that have no report yet, starting with the running task. */
  readonly tasks: Task[] = [];
  isReady = false;
  isHung = false;
  /** The time since its last message. */
  silentMs = 0;
  /** The tail of its standard error. */
  stderr = "";
  readonly #child: ChildProcess;

  constructor(program: string, { onResponse, onExit }: WorkerListener) {
    this.#child = fork(program, { stdio: ["ignore", "ignore", "pipe", "ipc"] });
    this.#child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.stderr = (this.stderr + text).slice(-STDERR_KEPT);
    });
    this.#child.on("message", (message: unknown) => onResponse(message as WorkerResponse)); // sent by our own worker
    this.#child.on("error", (error) => {
      if (this.#child.pid === undefined) onExit(error.message);
    });
    // Node doesn't emit "close" after `disconnect`. Standard error may still deliver data after "exit".
    this.#child.on("exit", (status, signal) => {
      const exitReason = signal ?? `exit status ${status}`;
      if (this.#child.stderr?.closed === false) this.#child.stderr.once("close", () => onExit(exitReason));
      else onExit(exitReason);
    });
  }

  assign(task: Task): void {
    this.tasks.push(task);
    this.send({ type: "task", task });
  }

  /** Ignores send errors: they occur only if the worker has died, which the exit handler reports. */
  send(request: WorkerRequest): void {
    this.#child.send(request, () => {});
  }

  disconnect(): void {
    if (this.#child.connected) this.#child.disconnect();
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}
