// The measured durations of the slow test files. scripts/save-durations.ts writes them.
import { readFileSync } from "node:fs";
import path from "node:path";

export const DURATIONS_FILE = path.join(import.meta.dirname, "..", "test", "durations.json");

const SECONDS: Readonly<Record<string, number>> = JSON.parse(readFileSync(DURATIONS_FILE, "utf8"));

/** Returns 0 for a file that is fast or has not been measured yet. */
export function secondsOf(file: string): number {
  return SECONDS[file] ?? 0;
}
