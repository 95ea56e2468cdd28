// Creates a run's directory, clears earlier state, and locks the directory so that two runs never share files.
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { messageOf, UsageError } from "../../../base/index.ts";
import { GZIPPED_TRACE_FILE, LOG_FILE, REPLICA_LOG, TRACE_FILE } from "../../log/index.ts";

/** The directory for persistent replica state, with one subdirectory per replica. */
export const STATE_FOLDER = "state";

/** The file that holds the finished run's result. */
export const RESULT_FILE = "result.json";

/**
 * Lists the files that the replicas and the project copy left behind, so that the next run can delete them. The user's
 * own files are never listed.
 */
const LEFTOVERS_FILE = ".replica-files";

/** Identifies the process that uses the directory, by its id and start time. Removed when the run is over. */
const CLAIM_FILE = "running.pid";

/** A user-facing error for a run directory that cannot be used. */
class RunDirectoryError extends UsageError {
  override readonly name = "RunDirectoryError";
}

/** Whether the runner writes a file of this name in a run's directory. */
export function isRunnersFile(name: string): boolean {
  const names = [LOG_FILE, TRACE_FILE, GZIPPED_TRACE_FILE, RESULT_FILE, CLAIM_FILE, LEFTOVERS_FILE];
  return names.includes(name) || REPLICA_LOG.test(name);
}

/** Whether a run has used the directory, or is using it. */
export function isRunDirectory(directory: string): boolean {
  const has = (name: string): boolean => existsSync(path.join(directory, name));
  return has(CLAIM_FILE) || (has(LOG_FILE) && has(RESULT_FILE));
}

/**
 * Records `names` for the next run to delete. Skips the runner's own files and those that existed `before` the replicas
 * started.
 */
export function recordLeftovers(
  directory: string,
  { names, before }: Record<"names" | "before", readonly string[]>,
): void {
  const leftovers = names.filter((name) => !before.includes(name) && !isRunnersFile(name));
  const list = path.join(directory, LEFTOVERS_FILE);
  if (leftovers.length > 0) writeFileSync(list, leftovers.join("\n"));
  else rmSync(list, { force: true });
}

/**
 * Creates and claims the directory, and deletes the files of earlier replicas. Throws RunDirectoryError if it can't be
 * created, or an active run holds it.
 */
export function claimRunDirectory(directory: string): void {
  const holder = liveOwnerPid(directory);
  if (holder !== undefined) {
    throw new RunDirectoryError(`${directory} is in use by another run (PID ${holder}); use a different --out`);
  }
  wrapDirectoryErrors(() => {
    mkdirSync(directory, { recursive: true });
    writeFileSync(path.join(directory, CLAIM_FILE), `${process.pid} ${startTimeOf(process.pid)}\n`);
    const list = path.join(directory, LEFTOVERS_FILE);
    const stale = new Set([STATE_FOLDER, ...(existsSync(list) ? readFileSync(list, "utf8").split("\n") : [])]);
    for (const name of readdirSync(directory)) {
      if (stale.has(name)) rmSync(path.join(directory, name), { recursive: true, force: true });
    }
  });
}

/** Runs `action`, and rethrows its errors as RunDirectoryError. */
export function wrapDirectoryErrors<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    return throwAsDirectoryError(error);
  }
}

/** Throws an error of the file system as RunDirectoryError. */
export function throwAsDirectoryError(error: unknown): never {
  throw new RunDirectoryError(messageOf(error), { cause: error });
}

/** Releases a claimed directory. */
export function releaseDirectory(directory: string): void {
  rmSync(path.join(directory, CLAIM_FILE), { force: true });
}

/** The process that holds the claim, if it still runs. The start time detects a reused process id. */
function liveOwnerPid(directory: string): number | undefined {
  let claim: string;
  try {
    claim = readFileSync(path.join(directory, CLAIM_FILE), "utf8");
  } catch {
    return undefined;
  }
  const [, id, startTime] = /^(\d+) (.+)$/m.exec(claim) ?? [];
  return id !== undefined && startTime === startTimeOf(Number(id)) ? Number(id) : undefined;
}

/**
 * Returns a process's start time in a platform-specific format: clock ticks since boot, or a date. Returns undefined if
 * the process does not exist.
 */
function startTimeOf(pid: number): string | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8");
    // Field 2 is the program name in parentheses, which may contain any character. Field 22 is the start time.
    return fields.slice(fields.lastIndexOf(")") + 2).split(" ")[22 - 3];
  } catch {
    const { stdout } = spawnSync("ps", ["-o", "lstart=", "-p", String(pid)], { encoding: "utf8" });
    return stdout?.trim() || undefined;
  }
}
