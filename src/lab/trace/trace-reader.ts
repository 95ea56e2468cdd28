// The reader of a whole trace. It parses line by line, numbers the events, and checks the run line and the order of
// times.
import type { RunEvent, TraceEvent } from "./event.ts";
import type { Keyframe, TraceIndex } from "./keyframe.ts";
import { parseTraceLine } from "./reader.ts";

/** A parsed line. `number` counts events from 1, including unknown kinds, but not keyframes or the index. */
export type TraceReadResult =
  | { readonly kind: "event"; readonly event: TraceEvent; readonly number: number }
  | { readonly kind: "keyframe"; readonly keyframe: Keyframe }
  | { readonly kind: "index"; readonly index: TraceIndex }
  | { readonly kind: "skip" }
  | { readonly kind: "error"; readonly reason: string };

/** The state of a reader between two lines. */
export class TraceReader {
  #line = 0;
  #eventCount = 0;
  #missingCount = 0;
  #at = 0;
  #run: RunEvent | undefined;

  /** The run that is read; undefined before its first line. */
  get run(): RunEvent | undefined {
    return this.#run;
  }

  /** The number of lines read so far, for errors. */
  get lineNumber(): number {
    return this.#line;
  }

  /** The number of events read so far. */
  get eventCount(): number {
    return this.#eventCount;
  }

  /** Describes the events that a keyframe or the index has counted, but that the file lacks. Undefined if none. */
  get gap(): string | undefined {
    const count = this.#missingCount;
    return count === 0 ? undefined : `${count} ${count === 1 ? "event is" : "events are"} missing from the trace`;
  }

  /** Continues at a keyframe, whose line is the next one to be read. */
  seek({ at, events }: { readonly at: number; readonly events: number }): void {
    this.#at = at;
    this.#eventCount = events;
  }

  /** Reads the next line. Never throws; the reason of an error does not name file and line. */
  read(text: string): TraceReadResult {
    this.#line += 1;
    const parsed = parseTraceLine(text);
    switch (parsed.kind) {
      case "error":
        return parsed;
      case "skip":
        return parsed.at === undefined ? { kind: "skip" } : (this.#advance(parsed.at) ?? this.#skipEvent());
      case "keyframe":
      case "index": {
        const { at, events } = parsed.kind === "index" ? parsed.index : parsed.keyframe;
        this.#missingCount = Math.max(this.#missingCount, events - this.#eventCount);
        return this.#advance(at) ?? parsed;
      }
      case "event":
        return this.#readEvent(parsed.event);
    }
  }

  #readEvent(event: TraceEvent): TraceReadResult {
    if (event.type === "run") {
      if (this.#run !== undefined) return { kind: "error", reason: "a second run line: a trace holds one run" };
      this.#run = event;
    }
    const error = this.#advance(event.at);
    if (error !== undefined) return error;
    this.#eventCount += 1;
    return { kind: "event", event, number: this.#eventCount };
  }

  #skipEvent(): TraceReadResult {
    this.#eventCount += 1;
    return { kind: "skip" };
  }

  #advance(at: number): TraceReadResult | undefined {
    if (this.#run === undefined) return { kind: "error", reason: "not a trace: its first line must be the run line" };
    if (at < this.#at) return { kind: "error", reason: `time goes back: ${at} ms comes after ${this.#at} ms` };
    this.#at = at;
    return undefined;
  }
}
