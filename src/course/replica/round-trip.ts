// An estimate of the round trip between replicas, by which the replica extends its timeouts (timeouts.ts). It includes
// the time that processes wait for a CPU. Raft's safety doesn't depend on the estimate.
//
// A leader times the responses to its appends. Followers get no regular responses, so every message also carries the
// time at which it was sent. All replicas share the clock of the simulator's machine, so even the first message of the
// first election shows the delay.
import type { CoursePeerMessage } from "./peer-messages.ts";

/** The number of recent samples that the estimate is based on. */
const samplesMax = 16;

/**
 * Messages that arrive within this time count as one sample. Otherwise the backlog that a replica reads after a pause
 * would look like a slow network.
 */
const burstMs = 20;

/** Bounds all timeouts, in case the only samples so far come from a long pause. */
const roundTripMsMax = 5_000;

/** The recent round trips to other replicas. */
export class RoundTrip {
  readonly #samplesMs: number[] = [];
  #sampledAt = Number.NEGATIVE_INFINITY;
  #upperQuartileMs = 0;

  /** The upper quartile of the samples, which allows for jitter but ignores outliers. 0 before any message. */
  get upperQuartileMs(): number {
    return this.#upperQuartileMs;
  }

  /** The shortest recent round trip. It ignores messages that were held back, and falls as soon as the delay does. */
  get shortestMs(): number {
    return Math.min(this.#upperQuartileMs, ...this.#samplesMs);
  }

  /**
   * Records the arrival of a message. Except for the first, a sample counts only once the next one is taken, so that a
   * late message can't make itself look punctual.
   */
  observe({ clock, raft }: Pick<CoursePeerMessage, "clock" | "raft">, now: number): void {
    if (clock === undefined || now - this.#sampledAt < burstMs) return;
    this.#sampledAt = now;
    const echoesOwnClock = raft?.type === "AppendEntriesResponse" && raft.success;
    const sampleMs = Math.max(0, echoesOwnClock ? now - raft.sentAt : 2 * (now - clock));
    const sorted = this.#samplesMs.toSorted((a, b) => a - b);
    const upperQuartile = sorted[Math.floor(0.75 * (sorted.length - 1))];
    this.#upperQuartileMs = Math.min(upperQuartile ?? sampleMs, roundTripMsMax);
    this.#samplesMs.push(sampleMs);
    if (this.#samplesMs.length > samplesMax) this.#samplesMs.shift();
  }
}
