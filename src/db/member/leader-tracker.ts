// Tracks the leader that this member knows of and when it was elected, and notifies listeners of changes.

/** As in etcd, the leader id is 0 while no leader is known. */
export const NO_LEADER = 0n;

/** The previous leader is assumed lost this many election timeouts before the current one was elected, as in etcd. */
const LOST_BEFORE_TIMEOUTS = 2;

export class LeaderTracker {
  private readonly electionTimeoutMs: number;
  private readonly listeners = new Set<(leader: bigint) => void>();
  private _leader = NO_LEADER;
  /** When the current leader became known, in ms of the monotonic clock. */
  private electedAt = Number.NEGATIVE_INFINITY;

  constructor({ electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.electionTimeoutMs = electionTimeoutMs;
  }

  /** The leader's member id, or NO_LEADER. */
  get leader(): bigint {
    return this._leader;
  }

  /** How long the current leader has been known; 0 while there is none. */
  knownForMs(now: number): number {
    return this._leader === NO_LEADER ? 0 : now - this.electedAt;
  }

  /** Records the current leader, which may be NO_LEADER. Returns true if a new leader was elected. */
  changed(leader: bigint, now: number): boolean {
    if (leader === this._leader) return false;
    this._leader = leader;
    if (leader !== NO_LEADER) this.electedAt = now;
    for (const listener of this.listeners) listener(leader);
    return leader !== NO_LEADER;
  }

  listen(listener: (leader: bigint) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Whether a request that began at `startedAt` may have failed because the previous leader was lost. */
  wasLostAround(startedAt: number): boolean {
    const lostAt = this.electedAt - LOST_BEFORE_TIMEOUTS * this.electionTimeoutMs;
    return startedAt > lostAt && startedAt < this.electedAt;
  }
}
