// Expires keys with a TTL on the leader, and reports the cluster time to the followers. A put with a TTL gives its key
// a lease of its own (a "key lease"), with a deadline in cluster time.
//
// A "lease-expire" entry means "expire the first 500 leases whose deadline is before this time", and does not list
// them. So a put that extends a deadline is safe wherever it lands in the log.
//
// A key lease whose key was deleted is an "orphan". It is kept for a minute, because an application may still attach
// another key to it. Only the leader measures that minute, so the entry lists the orphans explicitly. The store numbers
// orphans in the order in which they arise.
import { type LogIndex, members } from "../../../raft/index.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";

/**
 * The maximum number of "lease-expire" entries in flight. Together they cover more leases than the pending puts of
 * three members can create, so expiry keeps up with writes.
 */
const ENTRIES_MAX = 100;
/** How often the leader broadcasts the cluster time. This corrects followers that took their time from old entries. */
const REPORT_MS = 250;

export class KeyExpiry {
  private readonly context: ReplicaContext;
  private readonly proposals: Proposals;
  /** The index of the last "lease-expire" entry that this leader appended. */
  private lastIndex: LogIndex = 0;
  /** Set at each tick, and cleared when `expire` acts. */
  private isDue = false;
  private nextReportAt = 0;
  /** Samples of the newest orphan's number, oldest first. They show how long each orphan has existed. */
  private orphanSamples: { readonly at: number; readonly lastOrphan: number }[] = [];
  /** The orphans up to this number have waited long enough. */
  private lastDueOrphan = 0;

  constructor(context: ReplicaContext, proposals: Proposals) {
    this.context = context;
    this.proposals = proposals;
  }

  /** Starts expiring keys. Call it when this replica leads and has applied all entries of earlier terms. */
  takeOver(now: number): void {
    const { node, clock, clocks, watchable } = this.context;
    // Readings never decrease in the log.
    const timeMs = Math.max(clocks.clusterTimeAt(now), watchable.store.keyLeases.latestTimeMs);
    clock.lead({ term: node.term, timeMs }, now);
    this.lastIndex = 0;
    this.nextReportAt = now;
    this.orphanSamples = [];
    this.lastDueOrphan = 0;
    this.tick(now, 0); // the applied index is irrelevant, because no entry is in flight yet
  }

  tick(now: number, appliedIndex: LogIndex): void {
    const { size: keyLeaseCount, lastOrphan } = this.context.watchable.store.keyLeases;
    if (keyLeaseCount === 0 || !this.leads) return;
    if (now >= this.nextReportAt) this.broadcastTime(now);
    // If no sample is left, the last one was moved to `lastDueOrphan` by the loop below.
    const lastSampled = this.orphanSamples.at(-1)?.lastOrphan ?? this.lastDueOrphan;
    if (lastOrphan > lastSampled) this.orphanSamples.push({ at: now, lastOrphan });
    while (this.orphanSamples[0] !== undefined && now - this.orphanSamples[0].at >= this.context.limits.orphanLeaseMs) {
      this.lastDueOrphan = this.orphanSamples[0].lastOrphan;
      this.orphanSamples.shift();
    }
    this.isDue = true;
    this.expire(now, appliedIndex);
  }

  /**
   * Appends "lease-expire" entries for the leases that are due. It is called in every event loop iteration, but acts at
   * most once per tick, and only after the previous entries have been applied.
   */
  expire(now: number, appliedIndex: LogIndex): void {
    if (!this.isDue || appliedIndex < this.lastIndex) return;
    this.isDue = false;
    const { node, clock, cluster, watchable, limits } = this.context;
    if (!this.leads || cluster().hasAlarm("corrupt")) return;
    const { keyLeases } = watchable.store;
    const countMax = limits.leaseBatchSize;
    const timeMs = clock.timeAt(now);
    const overdueCount = keyLeases.overdueAt(timeMs, ENTRIES_MAX * countMax).length;
    const allOrphans = keyLeases.orphansUpTo(this.lastDueOrphan, ENTRIES_MAX * countMax);
    // Each entry expires up to `countMax` overdue leases and up to `countMax` orphans.
    for (let offset = 0; offset < Math.max(overdueCount, allOrphans.length); offset += countMax) {
      const orphans = allOrphans.slice(offset, offset + countMax);
      if (!this.proposals.appendOwn({ type: "lease-expire", timeMs, countMax, orphans, by: "cluster" }, now)) return;
      this.lastIndex = node.lastIndex;
    }
  }

  private get leads(): boolean {
    const { node, clock } = this.context;
    return node.role === "leader" && clock.leads(node.term);
  }

  private broadcastTime(now: number): void {
    const { self, node, clock, outbox } = this.context;
    this.nextReportAt = now + REPORT_MS;
    const reading = { term: node.term, timeMs: clock.timeAt(now) };
    for (const to of members(node.membership))
      if (to !== self.node) outbox.messages.push({ type: "ClockReported", from: self.node, to, ...reading });
  }
}
