// The budget of repairs. A member that is damaged again and again has a bad disk or a bad release, and a further
// replacement would only hide that.
//
// The file has a line for each recent repair: its time, and the id that was given up.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { writeDurably } from "./durable-file.ts";
import type { DataLayout } from "./layout.ts";

export const REPAIRS_PER_DAY_MAX = 3;
const DAY_MS = 24 * 60 * 60 * 1000;

type Layout = Pick<DataLayout, "repairs">;

interface Repair {
  /** In ms since 1970. */
  readonly atMs: number;
  /** In hexadecimal. Undefined: the identity is damaged. */
  readonly formerId: string | undefined;
}

/** The lines of the 24 hours before `nowMs`. One that is unreadable, or from the future, counts among them. */
export function recentRepairs(
  layout: Layout,
  nowMs: number,
  files: Pick<FileSystem, "exists" | "read">,
): readonly string[] {
  const lines = files.exists(layout.repairs) ? files.read(layout.repairs).split("\n") : [];
  return lines.filter((line) => line !== "" && !(Date.parse(line.split(" ")[0] ?? "") <= nowMs - DAY_MS));
}

/** A repair that a crash has interrupted is already paid for. */
export function fitsBudget(layout: Layout, repair: Repair, files: FileSystem): boolean {
  const recent = recentRepairs(layout, repair.atMs, files);
  return recent.length < REPAIRS_PER_DAY_MAX || isAmong(recent, repair);
}

/** Counts a repair durably, and forgets those that are older than a day. */
export function countRepair(layout: Layout, repair: Repair, files: FileSystem): void {
  const recent = recentRepairs(layout, repair.atMs, files);
  const line = `${new Date(repair.atMs).toISOString()} ${repair.formerId ?? "unknown"}`;
  if (!isAmong(recent, repair)) writeDurably(layout.repairs, `${[...recent, line].join("\n")}\n`, files);
}

function isAmong(lines: readonly string[], { formerId }: Repair): boolean {
  return formerId !== undefined && lines.some((line) => line.endsWith(` ${formerId}`));
}
