// The leader's side of keys with a TTL: it ends their leases, and reports the cluster's time to the followers.
//
// An entry says "end the first 500 leases whose deadline is before this time", and names none of them. So a put that
// moves a deadline is safe wherever it lands in the log.
//
// The lease of a deleted key, an orphan, ends a minute later: a program may still attach another key to it. Only the
// leader counts that minute, so the entry names the orphans.
import { type LogIndex, members } from "../../../raft/index.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";

/** The entries in flight may end more leases than three members can have pending puts, so expiry keeps up with them. */
const ENTRIES_MAX = 100;
/** A follower that has caught up on old entries has an old reading, until the next report. */
const REPORT_MS = 250;

export class KeyExpiry {
  private readonly context: ReplicaContext;
  private readonly proposals: Proposals;
  /** The last entry that this leader has appended to end leases. */
  private lastIndex: LogIndex = 0;
  private isDue = false;
  private nextReportAt = 0;
  /** The number of the last orphan at recent ticks, oldest first. */
  private marks: { readonly at: number; readonly lastOrphan: number }[] = [];
  /** The orphans up to this number have waited long enough. */
  private lastDueOrphan = 0;

  constructor(context: ReplicaContext, proposals: Proposals) {
    this.context = context;
    this.proposals = proposals;
  }

  /** This replica leads, and has applied all entries of earlier terms. */
  takeOver(now: number): void {
    this.context.clock.lead(this.context.node.term);
    this.lastIndex = 0;
    this.nextReportAt = now;
    this.marks = [];
    this.lastDueOrphan = 0;
    this.tick(now, 0);
  }

  tick(now: number, appliedIndex: LogIndex): void {
    const { size, lastOrphan } = this.context.watchable.store.keyLeases;
    if (size === 0 || !this.leads) return;
    if (now >= this.nextReportAt) this.report(now);
    if (lastOrphan > (this.marks.at(-1)?.lastOrphan ?? this.lastDueOrphan)) this.marks.push({ at: now, lastOrphan });
    while (this.marks[0] !== undefined && now - this.marks[0].at >= this.context.limits.orphanLeaseMs) {
      this.lastDueOrphan = this.marks[0].lastOrphan;
      this.marks.shift();
    }
    this.isDue = true;
    this.expire(now, appliedIndex);
  }

  /** Appends entries if a tick has passed, and the last ones are applied. Called once per turn. */
  expire(now: number, appliedIndex: LogIndex): void {
    if (!this.isDue || appliedIndex < this.lastIndex) return;
    this.isDue = false;
    const { node, clock, cluster, watchable, limits } = this.context;
    if (!this.leads || cluster().hasAlarm("corrupt")) return;
    const { keyLeases } = watchable.store;
    const countMax = limits.leaseBatchSize;
    const timeMs = clock.timeAt(now);
    const overdue = keyLeases.overdueAt(timeMs, ENTRIES_MAX * countMax).length;
    const allOrphans = keyLeases.orphansUpTo(this.lastDueOrphan, ENTRIES_MAX * countMax);
    for (let done = 0; done < Math.max(overdue, allOrphans.length); done += countMax) {
      const orphans = allOrphans.slice(done, done + countMax);
      if (!this.proposals.appendOwn({ type: "lease-expire", timeMs, countMax, orphans, by: "cluster" }, now)) return;
      this.lastIndex = node.lastIndex;
    }
  }

  private get leads(): boolean {
    const { node, clock } = this.context;
    return node.role === "leader" && clock.leads(node.term);
  }

  private report(now: number): void {
    const { self, node, clock, outbox } = this.context;
    this.nextReportAt = now + REPORT_MS;
    const reading = { term: node.term, timeMs: clock.timeAt(now) };
    for (const to of members(node.membership))
      if (to !== self.node) outbox.messages.push({ type: "ClockReported", from: self.node, to, ...reading });
  }
}
