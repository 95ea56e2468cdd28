// A run in this process with a trace file beside it, if one is wanted.

import { messageOf } from "../base/index.ts";
import { TraceFile } from "../course/log/index.ts";
import type { FailedCheck, TraceEvent } from "../lab/trace/index.ts";
import { writeStderr } from "../platform/terminal/index.ts";
import { ConfigError } from "./flags.ts";

/**
 * Runs with a writer of trace events, or without one where `file` is undefined. Throws ConfigError when the file cannot be written at
 * all; a trace that becomes incomplete later is a warning on stderr. A run that gives no verdict of its own is judged by its violations.
 */
export function traced<T>(file: string | undefined, run: (write: ((event: TraceEvent) => void) | undefined) => T): T {
  if (file === undefined) return run(undefined);
  const trace = openTrace(file);
  const failed: FailedCheck[] = [];
  let last: TraceEvent | undefined;
  try {
    const result = run((event) => {
      last = trace.write(event);
      if (event.type === "violation") failed.push({ name: event.rule, detail: event.detail });
    });
    if (last !== undefined && last.type !== "verdict") {
      trace.write({ type: "verdict", at: last.at, passed: failed.length === 0, failed });
    }
    return result;
  } finally {
    trace.close();
    if (trace.failure !== undefined) writeStderr(`keelson: warning: the trace is incomplete: ${trace.failure}\n`);
  }
}

function openTrace(file: string): TraceFile {
  try {
    return new TraceFile(file);
  } catch (error) {
    throw new ConfigError(`--trace: ${messageOf(error)}`);
  }
}
