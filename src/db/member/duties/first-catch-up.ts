// The first catch-up of a member that starts with an empty data directory in a cluster that has data.
//
// Problem: the member replays the cluster's history. Entry 5 writes a secret, and entry 900 turns authentication on.
// Between the two, the member has the secret and no users, and would serve it to every caller.
//
// So the member serves no calls until it has applied everything that the leader had committed at some moment after the
// member started. The completed catch-up is recorded on disk, but only once the store is durable up to that index.
// Otherwise a crash could take a member that is marked as caught up back to entry 5.
import type { Clock, Timer } from "../../../base/index.ts";
import { sleep } from "../sleep.ts";

/**
 * For this many election timeouts after startup, client calls wait for the catch-up. After that they are rejected
 * immediately, so that clients fail over to another member.
 */
const WAIT_TIMEOUTS = 3;
const RETRY_MS = 100;

interface CatchUpSteps {
  /** See Member.linearize. */
  linearize(): Promise<void>;
  /** Resolves when everything that has been applied so far is durable in the store. */
  persist(): Promise<void>;
}

export class FirstCatchUp {
  private readonly clock: Clock;
  private readonly wait = Promise.withResolvers<void>();
  private readonly waitTimeout: Timer;
  private _isDone = false;

  constructor(clock: Clock, { electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.clock = clock;
    this.waitTimeout = clock.after(WAIT_TIMEOUTS * electionTimeoutMs, this.wait.resolve);
  }

  get isDone(): boolean {
    return this._isDone;
  }

  /** Resolves when client calls should stop waiting: the catch-up is over, or WAIT_TIMEOUTS has passed. */
  get awaited(): Promise<void> {
    return this.wait.promise;
  }

  /**
   * Retries until the member has caught up or `signal` aborts. On success, calls `record` to save that fact on disk.
   * Rejects only if `record` throws.
   */
  async run(member: CatchUpSteps, record: () => void, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await member.linearize();
        await member.persist();
        break;
      } catch {
        await sleep(this.clock, RETRY_MS, signal); // no leader, or the member is still far behind
      }
    }
    if (!signal.aborted) {
      record();
      this._isDone = true;
    }
    this.waitTimeout.cancel();
    this.wait.resolve();
  }
}
