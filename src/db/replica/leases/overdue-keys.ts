// The wait of a restarted member until the keys that expired during its downtime are gone.
//
// A new leader needs a commit to delete them. Before that, a read would find a token that expired hours ago, and a
// transaction would act on it. So this member's writes and linearizable reads wait. Both need a leader in any case.

import type { Term } from "../../../raft/index.ts";
import { timeOfEntry } from "../commands/command-codec.ts";
import type { ReplicaContext } from "../context.ts";
import type { LeaderLeases } from "./leader-leases.ts";

export class OverdueKeys {
  private readonly context: ReplicaContext;
  private readonly leases: Pick<LeaderLeases, "hasOverdue"> | undefined;
  private isOver: boolean;
  private appliedTerm: Term = 0;
  /** When this member had reached its leader's term. Keys that expire later aren't waited for. */
  private reachedAt: number | undefined;

  /** With `leases`, it also waits for the ordinary leases that are known to have expired. */
  constructor(context: ReplicaContext, leases: OverdueKeys["leases"]) {
    const { node, watchable } = context;
    const { keyLeases, appliedIndex } = watchable.store;
    const unapplied = appliedIndex < node.lastIndex ? node.entries({ from: appliedIndex + 1, to: node.lastIndex }) : [];
    this.context = context;
    this.leases = leases;
    this.isOver =
      leases === undefined &&
      keyLeases.size === 0 &&
      unapplied?.some((entry) => timeOfEntry(entry) !== undefined) !== true;
  }

  /** The store has all entries of the terms before this one. */
  reached(term: Term): void {
    this.appliedTerm = term;
  }

  /** Whether requests may proceed. Once true, it stays so. */
  areGone(now: number): boolean {
    if (this.isOver) return true;
    const { node, clock, cluster, watchable } = this.context;
    const { keyLeases, phase } = watchable.store;
    if (node.leader !== undefined && this.appliedTerm === node.term) this.reachedAt ??= now;
    if (this.reachedAt === undefined || phase === "applying" || phase === "replaced") return false;
    // Nothing expires under CORRUPT, and disarming it is a write.
    if (cluster().hasAlarm("corrupt")) this.isOver = true;
    else this.isOver = !this.leases?.hasOverdue && keyLeases.overdueAt(clock.timeAt(this.reachedAt), 1).length === 0;
    return this.isOver;
  }
}
