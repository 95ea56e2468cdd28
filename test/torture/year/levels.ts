// The memory and the disk space of the members over a year, and the rule that they stay level.
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { median } from "../../../src/base/index.ts";
import type { Pod } from "./pod.ts";

const MIB = 1024 * 1024;
/** The last third of a run may exceed the second by this much. The log alone varies by two segments. */
const GROWTH = { factor: 1.25, bytes: 32 * MIB };
/** In fewer samples, a start or an event outweighs any trend. */
const SAMPLES_MIN = 60;
/** The container that pod.ts stands for. */
const MEMORY_BYTES_MAX = 256 * MIB;
/** The log in memory and on disk, with its spare segment. */
const LOG_BYTES_MAX = 96 * MIB;
/** The store's file while it is defragmented or replaced, in quotas. */
const STORE_FACTOR_MAX = 6;

/** The largest value among the members, in bytes. */
export interface Level {
  readonly memory: number;
  /** Without the directories that a repair has moved aside. */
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

/** The directories that repairs have moved aside, on all volumes. */
export function bytesAside(pods: readonly Pod[]): number {
  const directories = pods.flatMap(({ dataDir }) => globSync(path.join(dataDir, "member.*")));
  return directories.reduce((sum, directory) => sum + bytesBelow(directory), 0);
}

/** The medians of the three thirds of a run, and its maximum. The first third warms up. */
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

/** 0 for a process that has exited, which it may do at any moment. */
function anonymousBytes(pid: number | undefined): number {
  try {
    return 1024 * Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

/** Files may be deleted meanwhile. */
function bytesBelow(directory: string): number {
  const files = existsSync(directory) ? globSync(path.join(directory, "**")) : [];
  return files.reduce((sum, file) => sum + 512 * (statSync(file, { throwIfNoEntry: false })?.blocks ?? 0), 0);
}
