// The files that this process has open, and how many it may have.
import { readdirSync, readFileSync } from "node:fs";
import * as z from "zod";

/** Undefined: there is no limit. */
export function openFilesMax(): number | undefined {
  const limit = /^Max open files\s+(\S+)/m.exec(readOr(() => readFileSync("/proc/self/limits", "utf8"), ""))?.[1];
  if (limit === undefined) return reportedLimit();
  return limit === "unlimited" ? undefined : Number(limit);
}

let reported: { readonly limit: number | undefined } | undefined;

/** On other systems than Linux. Asked once, because Node takes some ms for a report. */
function reportedLimit(): number | undefined {
  if (reported !== undefined) return reported.limit;
  Object.assign(process.report, { excludeNetwork: true }); // it would ask for the names of all who are connected
  const schema = z.object({ userLimits: z.object({ open_files: z.object({ soft: z.number() }) }) });
  reported = { limit: schema.safeParse(process.report.getReport()).data?.userLimits.open_files.soft };
  return reported.limit;
}

/** 0 on other systems than Linux. */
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
