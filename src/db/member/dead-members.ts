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
    const silent = members.filter((id) => !connected.includes(id));
    this.silentSince = new Map(silent.map((id) => [id, this.silentSince.get(id) ?? now]));
    return [...this.silentSince].filter(([, since]) => now - since >= this.deadAfterMs).map(([id]) => id);
  }

  /** Resets the tracking. Call this while the member is not the leader, because only the leader's connections count. */
  forget(): void {
    this.silentSince.clear();
  }
}
