// Kills processes that replicas started in separate sessions. Such processes do not receive signals sent to the
// replica's process group, and would keep its port open. We find them in /proc by a marker in their inherited
// environment. On systems without /proc (macOS), they survive.
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";

/** The environment variable that holds the marker. */
export const MARKER_VARIABLE = "KEELSON_RUN";

/** The marker prefix shared by all descendants of this process. */
export const MARKER_PREFIX = `${randomUUID()}:`;

/** Returns the marker for the processes of the run in `directory`, an absolute path. */
export function runMarker(directory: string): string {
  return `${MARKER_PREFIX}${directory}:`;
}

/** Kills all processes whose marker starts with `prefix`. */
export function killMarked(prefix: string): void {
  for (const pid of processIds()) {
    if (!readEnvironment(pid).some((variable) => variable.startsWith(`${MARKER_VARIABLE}=${prefix}`))) continue;
    try {
      process.kill(pid, "SIGKILL");
    } catch {
      // The process has already exited.
    }
  }
}

function processIds(): number[] {
  try {
    return readdirSync("/proc").map(Number).filter(Number.isInteger);
  } catch {
    return [];
  }
}

/** Returns a process's environment, or an empty list if the process has exited or belongs to another user. */
function readEnvironment(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, "utf8").split("\0");
  } catch {
    return [];
  }
}
