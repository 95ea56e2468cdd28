// An estimate of the round trip between replicas, by which the replica extends its timeouts (timeouts.ts). It includes
// the time that processes wait for a CPU. Raft's safety doesn't depend on the estimate.
//
// Every message carries the time at which it was sent, and a sample is twice a message's delay. All replicas share the
// clock of the simulator's machine, so even the first message of the first election shows the delay.
//
// A leader uses only the delays of its own appends, which the followers' responses reveal. The messages that it
// receives are also delayed by its own pauses. Counting those would make a paused leader believe in a slow network,
// while the followers see a fast one and elect a successor. For the shortest round trip, however, the leader times both
// directions: under jitter, twice the shortest delay is less than any real round trip, and it would retry too early.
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

/** Under evenly distributed jitter, the upper quartile is about three times the lower one. This adds a margin. */
const jitterFactorMax = 4;

type Timed = Pick<CoursePeerMessage, "clock" | "raft">;

interface Sample {
  /** Twice the delay of a message. */
  readonly doubledMs: number;
  /** For a leader, the time from sending an append until its response arrived. Otherwise the same as `doubledMs`. */
  readonly completeMs: number;
}

/** The recent round trips to other replicas. */
export class RoundTrip {
  readonly #samples: Sample[] = [];
  #sampledAt = Number.NEGATIVE_INFINITY;
  /** The upper quartile of the samples, which allows for jitter but ignores outliers. 0 before any message. */
  #upperQuartileMs = 0;

  /** The shortest recent round trip. It ignores messages that were held back, and falls as soon as the delay does. */
  get shortestMs(): number {
    return Math.min(this.#upperQuartileMs, ...this.#samples.map(({ completeMs }) => completeMs));
  }

  /** Like the upper quartile, it allows for jitter. However, it ignores a minority of messages that were held back. */
  get usualMs(): number {
    return Math.min(this.#upperQuartileMs, jitterFactorMax * (this.#quantileMs(0.25) ?? 0));
  }

  /**
   * Records the arrival of a message. Except for the first, a sample counts only once the next one is taken, so that a
   * late message can't make itself look punctual.
   */
  observe(message: Timed, now: number, { isLeader }: { readonly isLeader: boolean }): void {
    const sample = isLeader ? sampleOfAcknowledgedAppend(message, now) : sampleOf(message, now);
    if (sample === undefined || now - this.#sampledAt < burstMs) return;
    this.#sampledAt = now;
    this.#upperQuartileMs = Math.min(this.#quantileMs(0.75) ?? sample.doubledMs, roundTripMsMax);
    this.#samples.push(sample);
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }

  #quantileMs(fraction: number): number | undefined {
    const sorted = this.#samples.map(({ doubledMs }) => doubledMs).sort((a, b) => a - b);
    return sorted[Math.floor(fraction * (sorted.length - 1))];
  }
}

/** Returns undefined for a message from an older release, which has no `clock`. */
function sampleOf({ clock }: Timed, now: number): Sample | undefined {
  if (clock === undefined) return undefined;
  const doubledMs = 2 * Math.max(0, now - clock);
  return { doubledMs, completeMs: doubledMs };
}

/** Returns undefined unless the message acknowledges an append. */
function sampleOfAcknowledgedAppend({ clock, raft }: Timed, now: number): Sample | undefined {
  if (clock === undefined || raft?.type !== "AppendEntriesResponse" || !raft.success) return undefined;
  return { doubledMs: 2 * Math.max(0, clock - raft.sentAt), completeMs: Math.max(0, now - raft.sentAt) };
}
