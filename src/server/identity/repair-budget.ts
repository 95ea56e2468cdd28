// Limits the rate of automatic repairs. Repeated corruption indicates a bad disk or a buggy release, which another
// replacement would only hide.
//
// The history file has one line per recent repair, with its time and the ID of the replaced member.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { writeDurably } from "./durable-file.ts";
import type { DataLayout } from "./layout.ts";

export const REPAIRS_PER_DAY_MAX = 3;
const DAY_MS = 24 * 60 * 60 * 1000;

type Layout = Pick<DataLayout, "repairs">;

interface Repair {
  /** In ms since 1970. */
  readonly atMs: number;
  /** The ID of the replaced member in hexadecimal, or undefined if its identity file is corrupt. */
  readonly formerId: string | undefined;
}

/** Returns the history lines from the 24 hours before `nowMs`, including unreadable and future-dated lines. */
export function recentRepairs(
  layout: Layout,
  nowMs: number,
  files: Pick<FileSystem, "exists" | "read">,
): readonly string[] {
  const lines = files.exists(layout.repairs) ? files.read(layout.repairs).split("\n") : [];
  return lines.filter((line) => line !== "" && !(Date.parse(line.split(" ")[0] ?? "") <= nowMs - DAY_MS));
}

/** Whether the limit allows this repair. A repair that was already counted before a crash is always allowed. */
export function fitsBudget(layout: Layout, repair: Repair, files: FileSystem): boolean {
  const recent = recentRepairs(layout, repair.atMs, files);
  return recent.length < REPAIRS_PER_DAY_MAX || isRecorded(recent, repair);
}

/** Counts a repair durably, and forgets those that are older than a day. */
export function countRepair(layout: Layout, repair: Repair, files: FileSystem): void {
  const recent = recentRepairs(layout, repair.atMs, files);
  const line = `${new Date(repair.atMs).toISOString()} ${repair.formerId ?? "unknown"}`;
  if (!isRecorded(recent, repair)) writeDurably(layout.repairs, `${[...recent, line].join("\n")}\n`, files);
}

function isRecorded(lines: readonly string[], { formerId }: Repair): boolean {
  return formerId !== undefined && lines.some((line) => line.endsWith(` ${formerId}`));
}
