// The number of open files of this process, and its limit.
import { readdirSync, readFileSync } from "node:fs";
import * as z from "zod";

/** Returns the soft limit on open files, or undefined if it is unlimited. */
export function openFilesMax(): number | undefined {
  const limit = /^Max open files\s+(\S+)/m.exec(readOr(() => readFileSync("/proc/self/limits", "utf8"), ""))?.[1];
  if (limit === undefined) return reportedLimit();
  return limit === "unlimited" ? undefined : Number(limit);
}

let reported: { readonly limit: number | undefined } | undefined;

/** The fallback outside Linux. Cached, because a report takes several milliseconds. */
function reportedLimit(): number | undefined {
  if (reported !== undefined) return reported.limit;
  Object.assign(process.report, { excludeNetwork: true }); // it would resolve the address of every connection
  const schema = z.object({ userLimits: z.object({ open_files: z.object({ soft: z.number() }) }) });
  reported = { limit: schema.safeParse(process.report.getReport()).data?.userLimits.open_files.soft };
  return reported.limit;
}

/** Returns the number of open file descriptors, or 0 outside Linux. */
export function openFiles(): number {
  return readOr(() => readdirSync("/proc/self/fd").length, 0);
}

function readOr<Value>(read: () => Value, fallback: Value): Value {
  try {
    return read();
  } catch {
    return fallback;
  }
}
