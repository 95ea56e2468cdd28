// Measures the members' memory and disk usage during the unattended operation test, and checks that neither keeps
// growing.
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { median } from "../../../src/base/index.ts";
import type { Pod } from "./pod.ts";

const MIB = 1024 * 1024;
/** The last third of a run may exceed the second by this much. The log alone varies by two segments. */
const GROWTH = { factor: 1.25, bytes: 32 * MIB };
/** With fewer samples, startup or a single event would outweigh any trend. */
const SAMPLES_MIN = 60;
/** The memory limit of the container that pod.ts simulates. */
const MEMORY_BYTES_MAX = 256 * MIB;
/** The disk allowance for the log, including the preallocated segment. */
const LOG_BYTES_MAX = 96 * MIB;
/** The disk allowance for the store during defragmentation or replacement, as a multiple of the quota. */
const STORE_FACTOR_MAX = 6;

/** The highest memory and disk usage of any member, in bytes. */
export interface Level {
  readonly memory: number;
  /** Excludes the directories that automatic repair has quarantined. */
  readonly disk: number;
}

export function measure(pods: readonly Pod[]): Level {
  return {
    memory: largestMemory(pods),
    disk: Math.max(...pods.map(({ dataDir }) => bytesBelow(path.join(dataDir, "member")))),
  };
}

/** The anonymous memory of the member that uses the most. */
export function largestMemory(pods: readonly Pod[]): number {
  return Math.max(...pods.map(({ pid }) => anonymousBytes(pid)));
}

/** Returns the total size of the quarantined directories on all volumes. */
export function quarantinedBytes(pods: readonly Pod[]): number {
  const directories = pods.flatMap(({ dataDir }) => globSync(path.join(dataDir, "member.*")));
  return directories.reduce((sum, directory) => sum + bytesBelow(directory), 0);
}

/** Returns the median of each third of a run, and the overall maximum. The first third is the warm-up. */
export function trendOf(samples: readonly number[]): { readonly thirds: readonly number[]; readonly max: number } {
  const thirds = thirdsOf(samples).map((third) => median(third) ?? 0);
  return { thirds, max: Math.max(0, ...samples) };
}

export function thirdsOf<Sample>(samples: readonly Sample[]): readonly (readonly Sample[])[] {
  const length = Math.ceil(samples.length / 3);
  return [0, 1, 2].map((index) => samples.slice(index * length, (index + 1) * length));
}

export function levelViolations(levels: readonly Level[], quotaBytes: number): readonly string[] {
  const limits = { memory: MEMORY_BYTES_MAX, disk: LOG_BYTES_MAX + STORE_FACTOR_MAX * quotaBytes };
  return (["memory", "disk"] as const).flatMap((kind) => {
    const { thirds, max } = trendOf(levels.map((level) => level[kind]));
    const [, second = 0, last = 0] = thirds;
    if (max > limits[kind]) return [`a member's ${kind} reached ${inMib(max)}, above ${inMib(limits[kind])}`];
    const hasGrown = levels.length >= SAMPLES_MIN && last > GROWTH.factor * second + GROWTH.bytes;
    return hasGrown ? [`the members' ${kind} grew from ${inMib(second)} to ${inMib(last)}`] : [];
  });
}

export function inMib(bytes: number): string {
  return `${Math.round(bytes / MIB)} MiB`;
}

/** Returns a process's anonymous resident memory, or 0 if the process has exited. */
function anonymousBytes(pid: number | undefined): number {
  try {
    return 1024 * Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

/** Returns the disk usage of a directory. Tolerates files that are deleted during the scan. */
function bytesBelow(directory: string): number {
  const files = existsSync(directory) ? globSync(path.join(directory, "**")) : [];
  return files.reduce((sum, file) => sum + 512 * (statSync(file, { throwIfNoEntry: false })?.blocks ?? 0), 0);
}
