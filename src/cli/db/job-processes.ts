// Finds and stops the processes of a job of `keelson lock`.
//
// The job stays in keelson's process group so that it keeps its terminal. That group may also contain keelson's caller,
// so the job's processes are signalled one by one. They are collected first, because the children of a process that has
// exited get a new parent. For example, after SIGTERM to `sh backup.sh`, nothing links its `pg_dump` to the job.
//
// Ctrl-C signals the whole group, so the shell may be gone before we look. On Linux, its children are still
// recognized: they are in the process group, and have inherited the lock's environment variables.
import { setTimeout as delay } from "node:timers/promises";
import { isSystemError, messageOf } from "../../base/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { hasEnvironment, listProcesses, type ProcessEntry } from "./process-table.ts";
import { formatDuration } from "./units.ts";

const POLL_INTERVAL_MS = 50;

/** What identifies a process of the job after its parent has exited. */
export interface JobMarks {
  /** Additional environment variables, which must be unique to this job. */
  readonly environment: Readonly<Record<string, string>>;
  readonly groupId: number | undefined;
}

export interface StopOptions {
  /** How long the program has to stop its own descendants. */
  readonly gracePeriodMs: number;
  /** Signals all of the job's processes without waiting for their parents or for the grace period. */
  readonly lockLost: AbortSignal;
}

type Selector = (entry: ProcessEntry) => boolean;

/**
 * Sends SIGTERM to the job's processes, at most once each, and yields the remaining processes until there are none.
 *
 * A process is signalled when its parent has exited, so that a parent that handles SIGTERM can let its children finish.
 * That alone would never stop `trap cleanup TERM; server`, because a shell runs a trap only after its foreground
 * command has exited. So the original descendants are also signalled when the grace period expires. Newer processes
 * are not, because they may be the trap's cleanup commands. Losing the lock signals those too, but only in one round,
 * so that a trap that runs as a result can still clean up.
 */
export async function* terminate(
  marks: JobMarks,
  isKnown: Selector,
  { gracePeriodMs, lockLost }: StopOptions,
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
    let processes = await findProcesses(marks, isKnown);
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
      const previous = new Set(processes.map(identityOf));
      const wasFound: Selector = (entry) => previous.has(identityOf(entry));
      processes = await findProcesses(marks, wasFound);
      // A listing is not atomic: it misses both a parent that exits meanwhile and the child that it has just forked.
      if (processes.length === 0) processes = await findProcesses(marks, wasFound);
    }
  } catch (error) {
    writeStderr(
      `keelson: warning: cannot find the program's descendants, which may keep running: ${messageOf(error)}\n`,
    );
  }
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

export function formatPids(processes: readonly ProcessEntry[]): string {
  return processes.map(({ pid }) => pid).join(" ");
}

/** The job's running processes: the known ones, those that have its marks, and their descendants. */
export async function findProcesses(
  { environment, groupId }: JobMarks,
  isKnown: Selector,
): Promise<readonly ProcessEntry[]> {
  const table = await listProcesses();
  const found: ProcessEntry[] = [];
  for (const entry of table)
    if (isKnown(entry) || (entry.groupId === groupId && (await hasEnvironment(entry.pid, environment))))
      found.push(entry);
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
