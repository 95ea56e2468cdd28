// The share of a replica's stderr that goes into the trace, where the diagnosis and the viewer look for exceptions.
import type { ReplicaOutputEvent, TraceEvent } from "../../../lab/trace/index.ts";

/** A replica's first lines are traced as they come. */
const FIRST_LINES = 500;
/** If it crashes, this many of its last lines are traced, too. */
const LAST_LINES = 100;

/** The stderr of one replica. */
export class TracedErrors {
  #lines = 0;
  readonly #last: ReplicaOutputEvent[] = [];

  /** Takes a line; gives the events to trace now. */
  take(line: ReplicaOutputEvent): readonly TraceEvent[] {
    if (++this.#lines <= FIRST_LINES) return [line];
    if (this.#last.push(line) > LAST_LINES) this.#last.shift();
    if (this.#lines > FIRST_LINES + 1) return [];
    const text = `the trace omits its stderr after ${FIRST_LINES} lines, except the last ${LAST_LINES} before a crash`;
    return [{ type: "annotation", at: line.at, replica: line.replica, topic: "trace", text }];
  }

  /** The events to trace before the replica's crash. */
  takeLast(): readonly TraceEvent[] {
    return this.#last.splice(0);
  }
}
