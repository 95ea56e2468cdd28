// The job of `keelson lock`: a program and its descendants, which must all exit before an interrupted lock is released.
//
// The job stays in our process group so that it keeps its terminal. That group may also contain our caller, so the
// job's processes are signalled one by one. They are collected first, because the children of a process that has
// exited get a new parent. For example, after SIGTERM to `sh backup.sh`, nothing links its `pg_dump` to the job.
//
// Ctrl-C signals the whole group, so the shell may be gone before we look. On Linux, its children are still
// recognized: they are in our process group, and have inherited the lock's environment variables.
import type { ChildProcess } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { isSystemError, messageOf } from "../../base/index.ts";
import { within } from "../../client/internal/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { hasEnvironment, listProcesses, type ProcessEntry } from "./process-table.ts";
import { startProgram } from "./run-program.ts";
import { TERMINATING_SIGNALS, whenAborted } from "./session.ts";
import { formatDuration } from "./units.ts";

const POLL_INTERVAL_MS = 50;
/**
 * A Ctrl-C may reach the event loop after the exit that it caused, because different threads can receive SIGINT and
 * SIGCHLD. So if the program leaves processes behind, we wait this long for a signal before we treat them as daemons.
 */
const LATE_SIGNAL_MS = 500;

type Environment = Readonly<Record<string, string>>;

interface JobOptions {
  /** Additional environment variables, which must be unique to this job. */
  readonly environment: Environment;
  /** Stops the job. */
  readonly signal: AbortSignal;
  /** How long the program has to stop its own descendants. */
  readonly gracePeriodMs: number;
  /** Signals all of the job's processes without waiting for their parents or for the grace period. */
  readonly lockLost: AbortSignal;
}

/**
 * Like `runProgram`, but aborting `signal` also stops the program's descendants, and waits without a time limit until
 * they have exited.
 */
export async function runJob(program: readonly string[], options: JobOptions): Promise<number> {
  const { environment, signal } = options;
  let remaining: readonly ProcessEntry[] = [];
  // Without a listener, a second signal would kill this process, and the lock would expire under the running job.
  const reportRemaining = (): void => {
    if (remaining.length === 0) return;
    writeStderr(`keelson: waiting for these processes to exit: ${formatPids(remaining)}\n`);
  };
  for (const name of TERMINATING_SIGNALS) process.on(name, reportRemaining);
  try {
    const { child, exited } = startProgram(program, environment);
    await Promise.race([exited, whenAborted(signal)]);
    if (!signal.aborted && (await hasLeftProcesses(child, environment))) {
      await within(undefined, { timeMs: performance.now() + LATE_SIGNAL_MS, signals: [signal] });
    }
    if (signal.aborted) {
      for await (const processes of terminate(child, options)) remaining = processes;
    }
    return await exited;
  } finally {
    for (const name of TERMINATING_SIGNALS) process.off(name, reportRemaining);
  }
}

/**
 * Sends SIGTERM to the job's processes, at most once each, and yields the remaining processes until there are none.
 *
 * A process is signalled when its parent has exited, so that a parent that handles SIGTERM can let its children finish.
 * That alone would never stop `trap cleanup TERM; server`, because a shell runs a trap only after its foreground
 * command has exited. So the original descendants are also signalled when the grace period expires. Newer processes
 * are not, because they may be the trap's cleanup commands. Losing the lock signals those too, but only in one round,
 * so that a trap that runs as a result can still clean up.
 */
async function* terminate(
  child: ChildProcess,
  { environment, gracePeriodMs, lockLost }: JobOptions,
): AsyncGenerator<readonly ProcessEntry[]> {
  const signalled = new Set<string>();
  const isUnsignalled = (entry: ProcessEntry): boolean => !signalled.has(identityOf(entry));
  const signalOnce = (targets: readonly ProcessEntry[]): void => {
    for (const target of targets.filter(isUnsignalled)) {
      sendTerm(target.pid);
      signalled.add(identityOf(target));
    }
  };
  try {
    let processes = await findProcesses(child, environment, []);
    const original = new Set(processes.map(identityOf));
    const deadlineMs = performance.now() + gracePeriodMs;
    let hasSignalledAll = false;
    let isOverdue = false;
    while (processes.length > 0) {
      signalOnce(rootsOf(processes));
      if (!hasSignalledAll && (lockLost.aborted || gracePeriodMs === 0)) {
        hasSignalledAll = true;
        signalOnce(processes);
      } else if (!hasSignalledAll && !isOverdue && performance.now() >= deadlineMs) {
        isOverdue = true;
        const overdue = processes.filter((entry) => original.has(identityOf(entry)) && isUnsignalled(entry));
        reportOverdue({ overdue, processes }, gracePeriodMs);
        signalOnce(overdue);
      }
      yield processes;
      await delay(POLL_INTERVAL_MS);
      const known = processes;
      processes = await findProcesses(child, environment, known);
      // A listing is not atomic: it misses both a parent that exits meanwhile and the child that it has just forked.
      if (processes.length === 0) processes = await findProcesses(child, environment, known);
    }
  } catch (error) {
    writeStderr(
      `keelson: warning: cannot find the program's descendants, which may keep running: ${messageOf(error)}\n`,
    );
  }
  if (signalled.size === 0) child.kill("SIGTERM");
}

function reportOverdue(
  { overdue, processes }: Record<"overdue" | "processes", readonly ProcessEntry[]>,
  gracePeriodMs: number,
): void {
  const reason = `the job is still running after the grace period of ${formatDuration(gracePeriodMs)}`;
  const action =
    overdue.length > 0
      ? `sending SIGTERM to its descendants: ${formatPids(overdue)}`
      : `waiting for these processes to exit: ${formatPids(processes)}`;
  writeStderr(`keelson: ${reason}; ${action}\n`);
}

function formatPids(processes: readonly ProcessEntry[]): string {
  return processes.map(({ pid }) => pid).join(" ");
}

/** Whether the exited program has left processes behind. Only Linux can recognize them. */
async function hasLeftProcesses(child: ChildProcess, environment: Environment): Promise<boolean> {
  if (process.platform !== "linux") return false;
  const processes = await findProcesses(child, environment, []).catch(() => []);
  return processes.length > 0;
}

/** The job's running processes. `known` is the previous result. */
async function findProcesses(
  child: ChildProcess,
  environment: Environment,
  known: readonly ProcessEntry[],
): Promise<readonly ProcessEntry[]> {
  const table = await listProcesses();
  const ownGroupId = table.find(({ pid }) => pid === process.pid)?.groupId;
  const identities = new Set(known.map(identityOf));
  const found: ProcessEntry[] = [];
  for (const entry of table) {
    const isProgram = entry.pid === child.pid && entry.parentPid === process.pid;
    if (isProgram || identities.has(identityOf(entry))) found.push(entry);
    else if (entry.groupId === ownGroupId && (await hasEnvironment(entry.pid, environment))) found.push(entry);
  }
  return withDescendants(rootsOf(found), table);
}

/** Parents come before their children: a shell that saw its command die first would start the next command. */
function withDescendants(roots: readonly ProcessEntry[], table: readonly ProcessEntry[]): readonly ProcessEntry[] {
  const childrenByPid = Map.groupBy(table, ({ parentPid }) => parentPid);
  const tree = new Set(roots);
  for (const parent of tree) {
    for (const child of childrenByPid.get(parent.pid) ?? []) tree.add(child);
  }
  return [...tree];
}

/** The processes whose parent is not in the list. */
function rootsOf(processes: readonly ProcessEntry[]): readonly ProcessEntry[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  return processes.filter(({ parentPid }) => !pids.has(parentPid));
}

function identityOf({ pid, startedAt }: ProcessEntry): string {
  return `${pid} ${startedAt}`;
}

function sendTerm(pid: number): void {
  try {
    process.kill(pid, "SIGTERM");
    process.kill(pid, "SIGCONT"); // a suspended process would never act on the signal
  } catch (error) {
    if (isSystemError(error) && error.code === "ESRCH") return;
    writeStderr(`keelson: warning: cannot signal process ${pid} (${messageOf(error)}); waiting for it to exit\n`);
  }
}
