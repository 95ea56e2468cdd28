// Identifies a process, so that another process can reliably tell whether it has exited, even if its pid is reused.
import { createHash } from "node:crypto";
import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { isSystemError } from "../../base/index.ts";

export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in clock ticks since boot, which distinguishes processes with the same pid, or UNKNOWN_START. */
  readonly startedAt: string;
  /**
   * Identifies where `pid` and `startedAt` are valid. On Linux it is a hash of the boot id and the pid and time
   * namespaces. Elsewhere it is a hash of the host name.
   */
  readonly scope: string;
}

/** The value of `startedAt` if /proc is not available. */
const UNKNOWN_START = "0";

/** Indexes into the result of `procStatFields`. */
const STATE_FIELD = 0;
const START_FIELD = 19;

export function ownIdentity(): ProcessIdentity {
  const { pid } = process;
  const links = ["pid", "time"].map((kind) => orNone(() => readlinkSync(`/proc/self/ns/${kind}`)));
  const boot = orNone(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8")) ?? hostname();
  const scope = createHash("sha256")
    .update([boot, ...links].join())
    .digest("hex")
    .slice(0, 16);
  // The mounted /proc may belong to another pid namespace, in which this pid means a different process.
  const isOwnProc = orNone(() => readlinkSync("/proc/self")) === String(pid);
  const status = isOwnProc ? procStatFields(pid) : undefined;
  return { pid, startedAt: status?.[START_FIELD] || UNKNOWN_START, scope };
}

/** Formats an identity for use in file names and messages. All threads of a process get the same name. */
export function nameOf({ pid, startedAt, scope }: ProcessIdentity): string {
  return `${pid}-${startedAt}-${scope}`;
}

/**
 * Determines whether a process is still running. `own` is the caller's identity. Returns "ended" only if that is
 * certain, and "unknown" if the process ran in another container, on another machine, or before a reboot.
 */
export function stateOf(
  { pid, startedAt, scope }: ProcessIdentity,
  own: ProcessIdentity,
): "running" | "ended" | "unknown" {
  if (scope !== own.scope) return "unknown";
  try {
    process.kill(pid, 0); // signal 0 only checks that the process exists
  } catch (error) {
    if (isSystemError(error) && error.code === "ESRCH") return "ended";
  }
  if (startedAt === UNKNOWN_START || own.startedAt === UNKNOWN_START) return "running";
  const status = procStatFields(pid);
  if (status === undefined) return "running";
  const isZombie = status[STATE_FIELD] === "Z"; // it has exited, but its parent hasn't reaped it yet
  const isPidReused = status[START_FIELD] !== startedAt;
  return isZombie || isPidReused ? "ended" : "running";
}

/**
 * Returns the fields of /proc/PID/stat that follow the parenthesized command name, or undefined if it is unreadable.
 */
export function procStatFields(pid: number): readonly string[] | undefined {
  const text = orNone(() => readFileSync(`/proc/${pid}/stat`, "utf8"));
  return text ? text.slice(text.lastIndexOf(")") + 2).split(" ") : undefined;
}

function orNone(read: () => string): string | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
