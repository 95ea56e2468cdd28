// Delays a restarted member's requests until the keys that expired during its downtime have been deleted.
//
// A new leader has to commit an entry to delete those keys. Until then, a read could find a token that expired hours
// ago, and a transaction could act on it. So this member's writes and linearizable reads wait. This costs no
// availability, because both need a leader anyway.

import type { Term } from "../../../raft/index.ts";
import { timeOfEntry } from "../commands/command-codec.ts";
import type { ReplicaContext } from "../context.ts";
import type { LeaderLeases } from "./leader-leases.ts";

export class OverdueKeys {
  private readonly context: ReplicaContext;
  private readonly leases: Pick<LeaderLeases, "hasOverdue"> | undefined;
  private isWaitOver: boolean;
  private appliedTerm: Term = 0;
  /** When this member first applied an entry of its leader's term. Keys that expire later do not delay requests. */
  private reachedAt: number | undefined;

  /** If `leases` is given, requests also wait for the revocation of other leases that expired during the downtime. */
  constructor(context: ReplicaContext, leases: OverdueKeys["leases"]) {
    const { node, watchable } = context;
    const { keyLeases, appliedIndex } = watchable.store;
    const unapplied = appliedIndex < node.lastIndex ? node.entries({ from: appliedIndex + 1, to: node.lastIndex }) : [];
    this.context = context;
    this.leases = leases;
    // An entry that sets a TTL carries the cluster time. `unapplied` is undefined only if those entries were compacted,
    // but a recovered store includes all compacted entries.
    const mayHaveTtls = keyLeases.size > 0 || (unapplied ?? []).some((entry) => timeOfEntry(entry) !== undefined);
    this.isWaitOver = leases === undefined && !mayHaveTtls;
  }

  /** Records that all entries of the terms before `term` have been applied. */
  reached(term: Term): void {
    this.appliedTerm = term;
  }

  /** Whether the overdue keys have been deleted, so that requests may proceed. Once true, the result stays true. */
  areGone(now: number): boolean {
    if (this.isWaitOver) return true;
    const { node, cluster, watchable } = this.context;
    const { phase } = watchable.store;
    // The cluster time is reliable only after an entry of the current leader's term has been applied.
    if (node.leader !== undefined && this.appliedTerm === node.term) this.reachedAt ??= now;
    if (this.reachedAt === undefined) return false;
    // The leases cannot be inspected in the middle of a long command or a snapshot installation.
    if (phase === "applying" || phase === "replaced") return false;
    // Waiting during a CORRUPT alarm would deadlock: nothing expires, and disarming the alarm is itself a write.
    this.isWaitOver = cluster().hasAlarm("corrupt") || !this.hasOverdueAt(this.reachedAt);
    return this.isWaitOver;
  }

  private hasOverdueAt(localTime: number): boolean {
    if (this.leases?.hasOverdue) return true;
    const { clock, watchable } = this.context;
    return watchable.store.keyLeases.overdueAt(clock.timeAt(localTime), 1).length > 0;
  }
}
