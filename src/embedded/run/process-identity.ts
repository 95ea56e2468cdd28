// The identity of a process, by which another one can find out that it has certainly ended.
import { createHash } from "node:crypto";
import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { isSystemError } from "../../base/index.ts";

export interface ProcessIdentity {
  readonly pid: number;
  /** Its start in clock ticks since the boot, which distinguishes processes with one id. "0": there is no /proc. */
  readonly startedAt: string;
  /** A hash of the boot and the namespaces in which those two have a meaning; outside Linux, of the host's name. */
  readonly scope: string;
}

/** In /proc/PID/stat, counted from the field after the program's name. */
const START_FIELD = 19;

export function ownIdentity(): ProcessIdentity {
  const { pid } = process;
  const links = ["pid", "time"].map((kind) => orNone(() => readlinkSync(`/proc/self/ns/${kind}`)));
  const boot = orNone(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8")) ?? hostname();
  const scope = createHash("sha256")
    .update([boot, ...links].join())
    .digest("hex")
    .slice(0, 16);
  const isOwnProc = orNone(() => readlinkSync("/proc/self")) === String(pid); // it may be another namespace's
  return { pid, startedAt: (isOwnProc && procStatFields(pid)?.[START_FIELD]) || "0", scope };
}

/** One word, which is the same in all threads of the process. */
export function nameOf({ pid, startedAt, scope }: ProcessIdentity): string {
  return `${pid}-${startedAt}-${scope}`;
}

/** "unknown": it ran in another container, on another machine, or before a reboot. */
export function stateOf(
  { pid, startedAt, scope }: ProcessIdentity,
  own: ProcessIdentity,
): "running" | "ended" | "unknown" {
  if (scope !== own.scope) return "unknown";
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (isSystemError(error) && error.code === "ESRCH") return "ended";
  }
  const status = startedAt === "0" || own.startedAt === "0" ? undefined : procStatFields(pid);
  // A zombie has ended, but its parent hasn't noticed yet.
  return status !== undefined && (status[0] === "Z" || status[START_FIELD] !== startedAt) ? "ended" : "running";
}

/** The fields of /proc/PID/stat after the program's name, which may contain any character. Undefined if unreadable. */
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
