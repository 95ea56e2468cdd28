// The refusals by which a member with a slow disk sends Keelson's clients to another member.
//
// The client leaves a member after one refusal, and repeats the call elsewhere. But it may know or reach no other
// member, and slow service is better than none. So each connection is served for a second before one call is refused.
import type { Clock } from "../../base/index.ts";

const SERVED_MS = 1000;
/** Connections don't report their end here, so all are forgotten at this number. */
const CONNECTIONS_MAX = 100_000;

export class DiskDetour {
  private readonly clock: Pick<Clock, "now">;
  /** By the client's address and port. */
  private readonly servedSince = new Map<string | undefined, number>();

  constructor(clock: Pick<Clock, "now">) {
    this.clock = clock;
  }

  /** Whether to refuse this call of a connection. */
  refuses(client: string | undefined): boolean {
    const now = this.clock.now();
    const since = this.servedSince.get(client);
    if (since !== undefined) return now - since >= SERVED_MS && this.servedSince.delete(client);
    if (this.servedSince.size >= CONNECTIONS_MAX) this.end();
    this.servedSince.set(client, now);
    return false;
  }

  /** The disk keeps up. */
  end(): void {
    if (this.servedSince.size > 0) this.servedSince.clear();
  }
}
