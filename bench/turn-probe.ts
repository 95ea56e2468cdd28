// Preloaded into a member by turns.ts. Measures the CPU time of the member's longest event loop iteration, which,
// unlike wall time, barely depends on other processes.
import { renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { isMainThread } from "node:worker_threads";

/** On SIGUSR2, the longest iteration since the last signal is written to DIRECTORY/PID, in ms. */
export const DIRECTORY_VARIABLE = "KEELSON_TURNS_DIRECTORY";

const directory = process.env[DIRECTORY_VARIABLE];
if (directory !== undefined && isMainThread) measure(path.join(directory, String(process.pid)));

function measure(file: string): void {
  let lastMs = cpuMs();
  let longestMs = 0;
  setInterval(() => {
    const nowMs = cpuMs();
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
  }, 1).unref();
  process.on("SIGUSR2", () => {
    writeFileSync(`${file}.new`, String(longestMs));
    renameSync(`${file}.new`, file);
    longestMs = 0;
  });
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
