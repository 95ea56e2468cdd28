// Runs a simulation in this process, and optionally writes its trace to a file.

import { messageOf } from "../base/index.ts";
import { TraceFile } from "../course/log/index.ts";
import type { FailedCheck, TraceEvent } from "../lab/trace/index.ts";
import { writeStderr } from "../platform/terminal/index.ts";
import { ConfigError } from "./flags.ts";
import { requireOutput } from "./output-file.ts";

type WriteEvent = (event: TraceEvent) => void;

/**
 * Calls `run` with a trace event writer, or with undefined if `file` is undefined. Throws ConfigError if the file
 * cannot be opened; a later write error causes a warning on stderr. If the run writes no verdict event, a verdict is
 * derived from its violations.
 */
export function traced<T>(file: string | undefined, run: (write: WriteEvent | undefined) => T): T {
  using trace = file === undefined ? undefined : new RunTrace(file);
  const result = run(trace?.write);
  trace?.ensureVerdict();
  return result;
}

/** Like `traced`, for an asynchronous run. */
export async function tracedAsync<T>(
  file: string | undefined,
  run: (write: WriteEvent | undefined) => Promise<T>,
): Promise<T> {
  using trace = file === undefined ? undefined : new RunTrace(file);
  const result = await run(trace?.write);
  trace?.ensureVerdict();
  return result;
}

class RunTrace implements Disposable {
  readonly #file: TraceFile;
  readonly #failed: FailedCheck[] = [];
  #last: TraceEvent | undefined;

  constructor(file: string) {
    this.#file = openTrace(file);
  }

  readonly write: WriteEvent = (event) => {
    this.#last = this.#file.write(event);
    if (event.type === "violation") this.#failed.push({ name: event.rule, detail: event.detail });
  };

  ensureVerdict(): void {
    if (this.#last === undefined || this.#last.type === "verdict") return;
    this.write({ type: "verdict", at: this.#last.at, passed: this.#failed.length === 0, failed: this.#failed });
  }

  [Symbol.dispose](): void {
    this.#file.close();
    const { failure } = this.#file;
    if (failure !== undefined) writeStderr(`keelson: warning: the trace is incomplete: ${failure}\n`);
  }
}

/** Throws ConfigError unless a trace may be written to `file`. */
export function requireTraceOutput(file: string): void {
  requireOutput(file, { flag: "--trace", kinds: ["a trace"], createsDirectory: true });
}

function openTrace(file: string): TraceFile {
  requireTraceOutput(file);
  try {
    return new TraceFile(file);
  } catch (error) {
    throw new ConfigError(`--trace: ${messageOf(error)}`);
  }
}
