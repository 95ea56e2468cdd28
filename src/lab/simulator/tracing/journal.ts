// The journal of a run: always a hash, so that two runs can be compared, and optionally trace events.

import type { TraceEvent } from "../../trace/index.ts";
import { encodeAscii } from "../ascii.ts";
import { hashBytes, mix } from "../hash.ts";

export class Journal {
  readonly #trace: ((event: TraceEvent) => void) | undefined;
  readonly #now: () => number;
  #hashHigh = 0x811c9dc5;
  #hashLow = 0x2545f491;

  constructor(trace: ((event: TraceEvent) => void) | undefined, now: () => number) {
    this.#trace = trace;
    this.#now = now;
  }

  /** Whether a trace is recorded. Building events is expensive, so hot paths check this first. */
  get isTraced(): boolean {
    return this.#trace !== undefined;
  }

  /** The current time as in trace events: ms with at most three decimals. */
  get at(): number {
    return Math.round(this.#now() * 1000) / 1000;
  }

  /** Adds an event to the hash. The arguments are small integers that identify it. */
  note(code: number, one: number, other: number, third: number): void {
    const at = Math.round(this.#now() * 64);
    this.#hashHigh = mix(mix(this.#hashHigh, at), code * 0x10001 + one);
    this.#hashLow = mix(mix(this.#hashLow, other), third ^ at);
  }

  /** Adds a text to the hash. */
  addTextToHash(text: string): void {
    this.#hashHigh = hashBytes(this.#hashHigh, encodeAscii(text));
  }

  /** Emits a trace event. `make` is called only if a trace is recorded. */
  emit(make: () => TraceEvent): void {
    this.#trace?.(make());
  }

  /** Emits trace events in order; for callers that have checked `isTraced`. */
  emitAll(events: readonly TraceEvent[]): void {
    for (const event of events) this.#trace?.(event);
  }

  /** The run's fingerprint, as 16 hexadecimal digits. */
  get hash(): string {
    const digits = (hash: number) => hash.toString(16).padStart(8, "0");
    return `${digits(this.#hashHigh)}${digits(this.#hashLow)}`;
  }
}
