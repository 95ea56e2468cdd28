// A worker's loop. It runs the tasks that its parent process sends, and exits with that process.

import { stackOf } from "../../base/index.ts";
import type { RunRule } from "../rules/index.ts";
import {
  failedReport,
  type Job,
  type NamedConfig,
  type RunTask,
  type Task,
  type TaskReport,
  type WorkerRequest,
  type WorkerResponse,
} from "./job.ts";

/** Serves tasks over the channel of a forked process; `prepare` makes a job ready to run its tasks. */
export function serve<Config extends NamedConfig>(prepare: (job: Job<Config>) => RunTask): void {
  let run: RunTask = () => {
    throw new Error("the worker received a task before the job's settings");
  };
  // The next task arrives while the previous task is still running, so tasks are chained.
  let previous = Promise.resolve();
  process.on("message", (message: unknown) => {
    const request = message as WorkerRequest<Config>; // sent by our own parent process
    if (request.type === "job") {
      run = prepare(request.job);
      answer({ type: "ready" });
    } else {
      previous = previous.then(async () => {
        const startedAt = performance.now();
        const report = await runSafely(run, request.task);
        answer({ type: "report", report, busyMs: performance.now() - startedAt });
      });
    }
  });
  // A terminal or a job scheduler signals the whole process group. If the signal killed a worker, its seed would be
  // reported as failed, so workers ignore signals and the parent stops them.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
  process.on("disconnect", () => process.exit());
}

/** An exception fails the seed, not the worker. */
async function runSafely(run: RunTask, task: Task): Promise<TaskReport> {
  try {
    return await run(task);
  } catch (error) {
    const detail = stackOf(error);
    return failedReport({ oracle: "exception", rule: "a run throws nothing" satisfies RunRule, detail });
  }
}

function answer(message: WorkerResponse): void {
  process.send?.(message);
}
