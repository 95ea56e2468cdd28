// The job of `keelson lock`: a program and its descendants, which must all exit before an interrupted lock is released.
import { spawn } from "node:child_process";
import path from "node:path";
import { within } from "../../client/internal/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { findProcesses, formatPids, type JobMarks, type StopOptions, terminate } from "./job-processes.ts";
import { ownGroupId, type ProcessEntry } from "./process-table.ts";
import { startProgram } from "./run-program.ts";
import { TERMINATING_SIGNALS, whenAborted } from "./session.ts";

/**
 * A Ctrl-C may reach the event loop after the exit that it caused, because different threads can receive SIGINT and
 * SIGCHLD. So if the program leaves processes behind, we wait this long for a signal before we treat them as daemons.
 */
const LATE_SIGNAL_MS = 500;

interface JobOptions extends StopOptions, Pick<JobMarks, "environment"> {
  /** Stops the job. */
  readonly signal: AbortSignal;
}

/**
 * Like `runProgram`, but aborting `signal` also stops the program's descendants, and waits without a time limit until
 * they have exited.
 */
export async function runJob(program: readonly string[], options: JobOptions): Promise<number> {
  const { environment, signal } = options;
  const marks = { environment, groupId: ownGroupId() };
  let remaining: readonly ProcessEntry[] = [];
  // Without a listener, a second signal would kill this process, and the lock would expire under the running job.
  const reportRemaining = (): void => {
    if (remaining.length === 0) return;
    writeStderr(`keelson: waiting for these processes to exit: ${formatPids(remaining)}\n`);
  };
  for (const name of TERMINATING_SIGNALS) process.on(name, reportRemaining);
  try {
    using watchdog = startWatchdog(marks);
    const { child, exited } = startProgram(program, environment);
    if (child.pid !== undefined) watchdog.track([child.pid]);
    await Promise.race([exited, whenAborted(signal)]);
    if (!signal.aborted && (await hasLeftProcesses(marks))) {
      await within(undefined, { timeMs: performance.now() + LATE_SIGNAL_MS, signals: [signal] });
    }
    if (signal.aborted) {
      const isProgram = ({ pid, parentPid }: ProcessEntry): boolean => pid === child.pid && parentPid === process.pid;
      for await (const processes of terminate(marks, isProgram, options)) {
        remaining = processes;
        watchdog.track(processes.map(({ pid }) => pid));
      }
      if (remaining.length === 0) child.kill("SIGTERM"); // the processes could not be listed
    }
    return await exited;
  } finally {
    for (const name of TERMINATING_SIGNALS) process.off(name, reportRemaining);
  }
}

/** Whether the exited program has left processes behind. Only Linux can recognize them. */
async function hasLeftProcesses(marks: JobMarks): Promise<boolean> {
  if (process.platform !== "linux") return false;
  const processes = await findProcesses(marks, () => false).catch(() => []);
  return processes.length > 0;
}

/** Starts job-watchdog.ts, which stops the job if this process dies before the result is disposed. */
function startWatchdog(marks: JobMarks): Disposable & { track(pids: readonly number[]): void } {
  const file = path.join(import.meta.dirname, `job-watchdog${path.extname(import.meta.filename)}`);
  // `detached` protects the watchdog from signals to our process group.
  const watchdog = spawn(process.execPath, [file, JSON.stringify(marks)], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  }).on("error", (error) => writeStderr(`keelson: warning: cannot start the job's watchdog: ${error.message}\n`));
  watchdog.stdin?.on("error", () => undefined);
  return {
    track(pids) {
      // A watchdog that has stopped reading must not fill our memory.
      if (!watchdog.stdin?.writableNeedDrain) watchdog.stdin?.write(`${JSON.stringify(pids)}\n`);
    },
    [Symbol.dispose]: () => void watchdog.kill("SIGKILL"),
  };
}
