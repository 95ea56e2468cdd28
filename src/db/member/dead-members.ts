// Tracks, on the leader, which members have been disconnected for longer than a normal restart takes.
import type { MemberId } from "../../base/index.ts";
import type { ClusterHealth } from "../join/index.ts";

/** A member counts as dead after this many election timeouts without a connection to the leader. */
const DEAD_TIMEOUTS = 5;

export class DeadMembers {
  private readonly deadAfterMs: number;
  private silentSince = new Map<MemberId, number>();

  constructor({ electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.deadAfterMs = DEAD_TIMEOUTS * electionTimeoutMs;
  }

  /** Records which members are disconnected now, and returns the dead ones. Call this at short intervals. */
  observe({ members, connected }: ClusterHealth, now: number): readonly MemberId[] {
    const silentSince = new Map<MemberId, number>();
    const dead: MemberId[] = [];
    for (const id of members) {
      if (connected.includes(id)) continue;
      const since = this.silentSince.get(id) ?? now;
      silentSince.set(id, since);
      if (now - since >= this.deadAfterMs) dead.push(id);
    }
    this.silentSince = silentSince;
    return dead;
  }

  /** Resets the tracking. Call this while the member is not the leader, because only the leader's connections count. */
  forget(): void {
    this.silentSince.clear();
  }
}
