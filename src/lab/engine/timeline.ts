// The state that all parts of one run share: virtual time, the seed's random streams, the journal, and the first
// failure.
import { Prng } from "../../base/index.ts";
import { EventQueue, HASH_START, hashBytes, hashText, Journal } from "../simulator/index.ts";
import type { TraceEvent } from "../trace/index.ts";

export interface RunFailure {
  readonly error: unknown;
  /** The app, service or member that threw the error. Undefined if the test body or the engine threw it. */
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

  /** Returns a named random stream. With one stream per purpose, omitting a fault changes few other random choices. */
  random(stream: string): Prng {
    return new Prng(`${this.seed}/${stream}`);
  }

  /** Adds content, and the current time, to the run's hash. */
  addToHash(content: Uint8Array | string): void {
    const hash = typeof content === "string" ? hashText(HASH_START, content) : hashBytes(HASH_START, content);
    this.journal.note(0, hash, hash, content.length);
  }

  /** Adds an event to the trace. `make` is called only if tracing is enabled. */
  emit(make: (at: number) => TraceEvent): void {
    if (this.journal.isTraced) this.journal.emitAll([make(this.journal.at)]);
  }
}
