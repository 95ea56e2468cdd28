// The leader that a member knows, with the time of its election, and listeners for changes.

/** The previous leader is assumed lost this many election timeouts before the current one was elected, as in etcd. */
const LOST_BEFORE_TIMEOUTS = 2;

export class LeaderTracker {
  private readonly electionTimeoutMs: number;
  private readonly listeners = new Set<(leader: bigint) => void>();
  private _leader = 0n;
  /** When the current leader became known, in ms of the monotonic clock. */
  private electedAt = Number.NEGATIVE_INFINITY;

  constructor({ electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.electionTimeoutMs = electionTimeoutMs;
  }

  /** 0n: none is known. */
  get leader(): bigint {
    return this._leader;
  }

  /** How long the current leader has been known; 0 while there is none. */
  knownForMs(now: number): number {
    return this._leader === 0n ? 0 : now - this.electedAt;
  }

  /** Records the current leader, 0n for none. Returns true if a new one was elected. */
  changed(leader: bigint, now: number): boolean {
    if (leader === this._leader) return false;
    this._leader = leader;
    if (leader !== 0n) this.electedAt = now;
    for (const listener of this.listeners) listener(leader);
    return leader !== 0n;
  }

  listen(listener: (leader: bigint) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Whether a request that started then may have failed because the previous leader was lost. */
  wasLostAround(startedAt: number): boolean {
    const lostAt = this.electedAt - LOST_BEFORE_TIMEOUTS * this.electionTimeoutMs;
    return startedAt > lostAt && startedAt < this.electedAt;
  }
}
