// Monitors the runner's event loop lag ("lateness"). Every message passes through the runner, so replicas mistake its
// stalls for a leader failure.
import type { AnnotationEvent } from "../../../lab/trace/index.ts";

const PERIOD_MS = 10;

/** Timers fire up to this late on a quiet machine. */
const NOTICEABLE_MS = 3;

/** Accumulated lag below this threshold is carried over to the next annotation. */
const ANNOTATION_THRESHOLD_MS = 100;

/** Short stalls are annotated at most this often. */
const ANNOTATION_PERIOD_MS = 1000;

/**
 * Calls `onLate` whenever a periodic timer fires noticeably late. Returns a function that stops monitoring.
 *
 * `lateMs` is the total delay, and `starvedMs` is the part during which this process used no CPU. The distinction
 * matters because a replica that floods the runner causes lag even on an idle machine.
 */
export function watchLateness(onLate: (lateMs: number, starvedMs: number) => void): () => void {
  let previous = readClocks();
  const check = (): void => {
    const current = readClocks();
    const lateMs = current.wallMs - previous.wallMs - PERIOD_MS;
    const starvedMs = Math.max(0, lateMs - (current.processorMs - previous.processorMs));
    previous = current;
    if (lateMs > NOTICEABLE_MS) onLate(lateMs, starvedMs);
  };
  const timer = setInterval(check, PERIOD_MS).unref();
  return () => {
    clearInterval(timer);
    check();
  };
}

/** Records the runner's CPU starvation as trace annotations. Returns a function that stops recording. */
export function traceLateness(now: () => number, record: (event: AnnotationEvent) => void): () => void {
  const stalls = new StallAnnotator(record);
  return watchLateness((_, starvedMs) => stalls.add({ at: now(), starvedMs }));
}

/**
 * Batches stalls, so that a trace gets at most one annotation per 100 ms of lateness, and one per second under steady
 * load.
 */
export class StallAnnotator {
  readonly #record: (event: AnnotationEvent) => void;
  #annotatedAt = 0;
  #totalMs = 0;
  #longestMs = 0;

  constructor(record: (event: AnnotationEvent) => void) {
    this.#record = record;
  }

  /** Records a stall that has just ended. */
  add({ at, starvedMs }: { readonly at: number; readonly starvedMs: number }): void {
    this.#totalMs += starvedMs;
    this.#longestMs = Math.max(this.#longestMs, starvedMs);
    const isDue = this.#totalMs >= ANNOTATION_THRESHOLD_MS && at - this.#annotatedAt >= ANNOTATION_PERIOD_MS;
    if (starvedMs < ANNOTATION_THRESHOLD_MS && !isDue) return;
    const lateness = { totalMs: Math.round(this.#totalMs), longestMs: Math.round(this.#longestMs) };
    const text = `the runner's timers fired up to ${lateness.longestMs} ms late`;
    this.#record({ type: "annotation", at, topic: "lateness", text, lateness });
    this.#annotatedAt = at;
    this.#totalMs = 0;
    this.#longestMs = 0;
  }
}

function readClocks(): { readonly wallMs: number; readonly processorMs: number } {
  const { user, system } = process.cpuUsage();
  return { wallMs: performance.now(), processorMs: (user + system) / 1000 };
}
