// Lets a new leader take the time from the voters, instead of trusting its own machine's clock.
//
// Problem: the wall clock measures the downtime after a restart, and sets the revision after a recovery. If all members
// restart, and the clock of the one that wins the election is a day ahead, keys would expire a day early.
//
// Idea: a member sends a sample of its clocks with each response to a candidate. The leader uses the median, or the
// lower of the two middle values, because expiring a key late is safer than expiring it early.
//
//   member 1 reads 500 s + 1 day, 2 reads 500 s, 3 reads 501 s     the leader's time is 501 s
//   only 1 and 2 respond                                           the leader's time is 500 s
import { isVoter, type NodeId, type RaftNode } from "../../../raft/index.ts";
import type { ClockReading, ClusterClock } from "./cluster-clock.ts";

/** A member's clocks at one moment. `timeMs` is its cluster time, and `term` is that of the reading that it stems from. */
export interface ClockSample extends ClockReading {
  /** The Unix time in ms. */
  readonly wallMs: number;
  /** See ClusterClock.isSynchronized. */
  readonly isSynchronized: boolean;
}

export class VoterClocks {
  private readonly node: RaftNode;
  private readonly clock: ClusterClock;
  private readonly wallMs: (now: number) => number;
  /** The last sample of each peer, and the local time of its arrival. */
  private readonly received = new Map<NodeId, { readonly sample: ClockSample; readonly at: number }>();

  /** `wallMs` returns this machine's Unix time at `now`. */
  constructor(node: RaftNode, clock: ClusterClock, wallMs: (now: number) => number) {
    this.node = node;
    this.clock = clock;
    this.wallMs = wallMs;
  }

  ownSample(now: number): ClockSample {
    const { clock } = this;
    const wallMs = Math.max(0, Math.floor(this.wallMs(now)));
    return { wallMs, term: clock.state.term, timeMs: clock.timeAt(now), isSynchronized: clock.isSynchronized };
  }

  sampled(from: NodeId, sample: ClockSample, now: number): void {
    this.received.set(from, { sample, at: now });
  }

  /** Returns the Unix time in ms, according to this member and the voters that have responded to it. */
  wallMsAt(now: number): number {
    return lowerMedian(this.samplesAt(now).map(({ wallMs }) => wallMs));
  }

  /**
   * Returns the cluster time with which this member takes over as the leader. A clock that a leader has set since its
   * member started involves no wall clock, so it takes precedence.
   */
  clusterTimeAt(now: number): number {
    if (this.clock.isSynchronized) return this.clock.timeAt(now);
    // A member that has missed a term may never have learned the time that the deadlines refer to.
    const ownTerm = this.clock.state.term;
    const current = this.samplesAt(now).filter(({ term }) => term >= ownTerm);
    const known = current.filter(({ term }) => term > 0);
    const synchronized = known.filter(({ isSynchronized }) => isSynchronized);
    const best = synchronized.length > 0 ? synchronized : known;
    return best.length > 0 ? lowerMedian(best.map(({ timeMs }) => timeMs)) : this.clock.timeAt(now);
  }

  private samplesAt(now: number): readonly ClockSample[] {
    const samples = [this.ownSample(now)];
    for (const [id, { sample, at }] of this.received) {
      if (!isVoter(this.node.membership, id)) continue;
      const ageMs = Math.floor(now - at);
      samples.push({ ...sample, wallMs: sample.wallMs + ageMs, timeMs: sample.timeMs + ageMs });
    }
    return samples;
  }
}

function lowerMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? 0;
}
