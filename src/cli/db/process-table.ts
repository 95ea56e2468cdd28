// The running processes of this machine: from /proc on Linux, and from `ps` elsewhere.
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { ownIdentity, procStatFields } from "../../embedded/run/index.ts";

export interface ProcessEntry {
  readonly pid: number;
  readonly parentPid: number;
  readonly groupId: number;
  /** An opaque start time, which distinguishes a process from a later one that reuses its pid. */
  readonly startedAt: string;
}

/** Positions in the result of `procStatFields`. */
const FIELD = { state: 0, parentPid: 1, groupId: 2, threads: 17, startedAt: 19 };
const PS_ARGUMENTS = ["-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=", "-o", "stat=", "-o", "lstart="];
const PS_OUTPUT_BYTES_MAX = 64 << 20;

/** Lists all processes except zombies, which have exited. Rejects if neither /proc nor `ps` is available. */
export async function listProcesses(): Promise<readonly ProcessEntry[]> {
  const hasProc = ownIdentity().startedAt !== "0";
  // A Ctrl-C also reaches `ps`, so one failure is retried.
  return hasProc ? listFromProc() : parsePs(await runPs().catch(runPs));
}

/** The process group of this process. Undefined without /proc. */
export function ownGroupId(): number | undefined {
  const fields = procStatFields(process.pid);
  return fields && Number(fields[FIELD.groupId]);
}

/** Whether a process was started with all these variables. False if its environment is unreadable, as on macOS. */
export async function hasEnvironment(pid: number, variables: Readonly<Record<string, string>>): Promise<boolean> {
  const text = await readFile(`/proc/${pid}/environ`, "utf8").catch(() => "");
  const entries = text.split("\0");
  return Object.entries(variables).every(([name, value]) => entries.includes(`${name}=${value}`));
}

function listFromProc(): readonly ProcessEntry[] {
  const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
  return pids.flatMap((pid) => {
    const fields = procStatFields(pid);
    if (fields === undefined) return [];
    // The state is that of the main thread, which may exit before the other threads.
    if (fields[FIELD.state] === "Z" && Number(fields[FIELD.threads]) <= 1) return [];
    return {
      pid,
      parentPid: Number(fields[FIELD.parentPid]),
      groupId: Number(fields[FIELD.groupId]),
      startedAt: fields[FIELD.startedAt] ?? "",
    };
  });
}

function runPs(): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile("ps", PS_ARGUMENTS, { maxBuffer: PS_OUTPUT_BYTES_MAX }, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(error);
    });
  });
}

function parsePs(output: string): readonly ProcessEntry[] {
  return output.split("\n").flatMap((line) => {
    const [pid, parentPid, groupId, state, ...start] = line.trim().split(/\s+/);
    if (state === undefined || state.startsWith("Z")) return [];
    return { pid: Number(pid), parentPid: Number(parentPid), groupId: Number(groupId), startedAt: start.join(" ") };
  });
}
