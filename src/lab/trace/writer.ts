// The trace writer: encodes events as JSON lines, and inserts keyframes.
import type { TraceEvent } from "./event.ts";
import type { Keyframe } from "./keyframe.ts";
import { RunState } from "./run-state.ts";

/** Receives one line, without its newline. `keyframe` is set if the line is one; a new segment may start there. */
export type TraceSink = (line: string, keyframe?: Keyframe) => void;

/** The minimum number of events between two keyframes. A seek reads about this many extra events. */
const KEYFRAME_EVENTS = 2000;
/**
 * The minimum text between two keyframes, as a multiple of the last keyframe's size. It bounds their share of the file.
 */
const KEYFRAME_SHARE = 8;

/** Encodes an event as compact JSON without a newline. `at` is rounded to a microsecond. */
export function encodeTraceEvent(event: TraceEvent): string {
  const at = roundTime(event.at);
  // JSON.stringify escapes the ends of lines inside strings, so an event is always exactly one line.
  return JSON.stringify(at === event.at ? event : { ...event, at });
}

/**
 * Writes a run's events in the given order. The first must be the `run` event. Timestamps never decrease: an event with
 * an earlier time, for example from a second clock, is written with the previous event's time.
 */
export class TraceWriter {
  readonly #sink: TraceSink;
  readonly #state = new RunState();
  readonly #keyframeEvents: number;
  #lastAt = 0;
  #events = 0;
  #eventsSinceKeyframe = 0;
  #charactersSinceKeyframe = 0;
  #keyframeCharacters = 0;

  /** `keyframeEvents` is the minimum number of events between two keyframes; by default 2000. */
  constructor(sink: TraceSink, { keyframeEvents = KEYFRAME_EVENTS }: { readonly keyframeEvents?: number } = {}) {
    this.#sink = sink;
    this.#keyframeEvents = keyframeEvents;
  }

  /** How many events have been written. */
  get eventCount(): number {
    return this.#events;
  }

  /** The time of the last event. */
  get lastAt(): number {
    return this.#lastAt;
  }

  /**
   * Writes one event, and returns it as written. Throws RangeError unless the trace has exactly one `run` event, at its
   * start.
   */
  write(event: TraceEvent): TraceEvent {
    if ((this.#events === 0) !== (event.type === "run")) {
      throw new RangeError(
        `a trace must start with its only run event, but got ${event.type} as event ${this.#events + 1}`,
      );
    }
    const at = Math.max(this.#lastAt, roundTime(event.at));
    const timed = at === event.at || event.type === "run" ? event : { ...event, at };
    const line = JSON.stringify(timed);
    this.#lastAt = at;
    this.#events += 1;
    this.#eventsSinceKeyframe += 1;
    this.#charactersSinceKeyframe += line.length;
    this.#sink(line);
    this.#state.apply(timed);
    if (this.#eventsSinceKeyframe >= this.#keyframeEvents) this.#considerKeyframe();
    return timed;
  }

  #considerKeyframe(): void {
    if (this.#charactersSinceKeyframe < this.#keyframeCharacters * KEYFRAME_SHARE) return;
    const keyframe: Keyframe = { type: "keyframe", at: this.#lastAt, events: this.#events, ...this.#state.view() };
    const line = JSON.stringify(keyframe);
    this.#eventsSinceKeyframe = 0;
    this.#charactersSinceKeyframe = 0;
    this.#keyframeCharacters = line.length;
    this.#sink(line, keyframe);
  }
}

function roundTime(at: number): number {
  return Math.round(at * 1000) / 1000;
}
