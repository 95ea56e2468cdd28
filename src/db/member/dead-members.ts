// The leader's list of members that have been silent for longer than a restart takes.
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

  /** Returns the dead members. The leader must call it at short intervals. */
  observe({ members, connected }: ClusterHealth, now: number): readonly MemberId[] {
    const silent = members.filter((id) => !connected.includes(id));
    this.silentSince = new Map(silent.map((id) => [id, this.silentSince.get(id) ?? now]));
    return [...this.silentSince].flatMap(([id, since]) => (now - since >= this.deadAfterMs ? id : []));
  }

  /** This member doesn't lead, so its connections say nothing. */
  forget(): void {
    this.silentSince.clear();
  }
}
