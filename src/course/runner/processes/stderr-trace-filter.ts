// Selects the lines of a replica's stderr to include in the trace, where the diagnosis and viewer look for exceptions.
import type { ReplicaOutputEvent, TraceEvent } from "../../../lab/trace/index.ts";

/** The number of initial lines that are always traced. */
const FIRST_LINES = 500;
/** The number of final lines that are also traced if the replica crashes. */
const LAST_LINES = 100;

/** The stderr of one replica. */
export class StderrTraceFilter {
  #lines = 0;
  readonly #last: ReplicaOutputEvent[] = [];

  /** Adds a line, and returns the events to write to the trace now. */
  add(line: ReplicaOutputEvent): readonly TraceEvent[] {
    if (++this.#lines <= FIRST_LINES) return [line];
    if (this.#last.push(line) > LAST_LINES) this.#last.shift();
    if (this.#lines > FIRST_LINES + 1) return [];
    const text = `the trace omits stderr after ${FIRST_LINES} lines, except the last ${LAST_LINES} before a crash`;
    return [{ type: "annotation", at: line.at, replica: line.replica, topic: "trace", text }];
  }

  /** The events to trace before the replica's crash. */
  takeLast(): readonly TraceEvent[] {
    return this.#last.splice(0);
  }
}
