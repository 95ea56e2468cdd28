// The state that all parts of one run share: virtual time, the seed's random streams, the journal, and the first
// failure.
import { Prng } from "../../base/index.ts";
import { EventQueue, HASH_START, hashBytes, hashText, Journal } from "../simulator/index.ts";
import type { TraceEvent } from "../trace/index.ts";

export interface RunFailure {
  readonly error: unknown;
  /** The app, service or member that threw it. Undefined: the body or the run itself did. */
  readonly thrower: string | undefined;
}

export class RunTimeline {
  readonly seed: string;
  readonly queue = new EventQueue();
  readonly journal: Journal;
  /** Virtual time that doesn't count against the run's limit. */
  graceMs = 0;
  #failure: RunFailure | undefined;

  constructor(seed: string, trace: ((event: TraceEvent) => void) | undefined) {
    this.seed = seed;
    this.journal = new Journal(trace, () => this.queue.now);
  }

  get failure(): RunFailure | undefined {
    return this.#failure;
  }

  /** Ends the run after the current event. Only the first error counts. */
  fail(error: unknown, thrower?: string): void {
    this.#failure ??= { error, thrower };
  }

  /** Each purpose has its own stream, so that leaving out a fault changes as few other draws as possible. */
  random(stream: string): Prng {
    return new Prng(`${this.seed}/${stream}`);
  }

  /** Adds content, and the current time, to the run's hash. */
  note(content: Uint8Array | string): void {
    const hash = typeof content === "string" ? hashText(HASH_START, content) : hashBytes(HASH_START, content);
    this.journal.note(0, hash, hash, content.length);
  }

  /** Adds an event to the trace. `make` is called only if one is recorded. */
  emit(make: (at: number) => TraceEvent): void {
    if (this.journal.isTraced) this.journal.emitAll([make(this.journal.at)]);
  }
}
