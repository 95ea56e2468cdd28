// Rate-limits the errors with which a member that has a slow disk makes Keelson's clients fail over.
//
// After one rejection, the client retries the call on another member. But the client may be unable to reach any other
// member, and slow service is better than none. So each connection is served for a second before one call is rejected.
import type { Clock } from "../../base/index.ts";

const SERVICE_PERIOD_MS = 1000;
/** This class is not notified of closed connections, so the map is cleared when it reaches this size. */
const CONNECTIONS_MAX = 100_000;

export class SlowDiskFailover {
  private readonly clock: Pick<Clock, "now">;
  /** The start of each connection's current service period, keyed by the client's address and port. */
  private readonly servedSince = new Map<string | undefined, number>();

  constructor(clock: Pick<Clock, "now">) {
    this.clock = clock;
  }

  /** Records a call from this client, and returns whether to reject it. */
  shouldReject(client: string | undefined): boolean {
    const now = this.clock.now();
    const since = this.servedSince.get(client);
    if (since !== undefined) {
      if (now - since < SERVICE_PERIOD_MS) return false;
      this.servedSince.delete(client); // the next call starts a new period
      return true;
    }
    if (this.servedSince.size >= CONNECTIONS_MAX) this.reset();
    this.servedSince.set(client, now);
    return false;
  }

  /** Forgets all connections. Called when the disk is healthy. */
  reset(): void {
    if (this.servedSince.size > 0) this.servedSince.clear();
  }
}
