// Connects the components that handle leases and keys with a TTL. Only the leader tracks lease deadlines, so every
// member sends its renewals and time-to-live queries to the leader, which may be the member itself.

import type { Entry, LogIndex, Term } from "../../../raft/index.ts";
import { timeOfEntry } from "../commands/command-codec.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";
import type { ClockReading } from "./cluster-clock.ts";
import { KeyExpiry } from "./key-expiry.ts";
import { LeaderLeases } from "./leader-leases.ts";
import type { KnownExpiry } from "./lease-clock.ts";
import { LeaseRequests } from "./lease-requests.ts";
import { OverdueKeys } from "./overdue-keys.ts";

export class Leases {
  /** The requests of this member's clients. */
  readonly requests: LeaseRequests;
  /** The leader's side: inactive on other members. */
  readonly leader: LeaderLeases;
  readonly keys: KeyExpiry;
  readonly overdueKeys: OverdueKeys;
  /** The minimum lease TTL. As in etcd, it is 1.5 election timeouts, so that a lease outlasts an election. */
  readonly secondsMin: number;
  private readonly context: ReplicaContext;

  constructor(context: ReplicaContext, proposals: Proposals, knownExpiry?: KnownExpiry) {
    const { self, node, outbox, watchable, config, limits, observer } = context;
    const electionTimeoutMs = config.electionTimeoutTicks * config.tickMs;
    this.secondsMin = Math.ceil((1.5 * electionTimeoutMs) / 1000);
    const settings = {
      revokesMax: limits.leaseBatchSize,
      checkpointMs: limits.leaseCheckpointMs,
      graceMs: electionTimeoutMs,
      secondsMin: this.secondsMin,
      knownExpiry,
    };
    this.leader = new LeaderLeases(node, settings, {
      observer,
      clusterClock: context.clock,
      store: () => watchable.store,
      append: (command, at) => proposals.appendOwn(command, at),
      answer: (requester, answers) => {
        if (requester === undefined) return this.requests.answered(answers); // the leader's own requests
        const address = { from: self.node, to: requester.node, incarnation: requester.incarnation };
        outbox.messages.push({ type: "LeasesAnswered", ...address, answers });
      },
    });
    this.requests = new LeaseRequests(context, this.leader);
    this.keys = new KeyExpiry(context, proposals);
    // `knownExpiry` supplies lease deadlines from before a restart. Without it, a new leader extends every lease that
    // it tracks, so none is overdue.
    this.overdueKeys = new OverdueKeys(context, knownExpiry === undefined ? undefined : this.leader);
    this.context = context;
  }

  /**
   * Takes the cluster time and the applied term from a store that was recovered or received as a snapshot. Its entries,
   * the last of which has `term`, do not pass through the apply loop.
   */
  storeOpened(term: Term, now: number): void {
    const { size, latestTimeMs } = this.context.watchable.store.keyLeases;
    // `latestTimeMs` is the newest cluster time that the store has recorded, or 0 if there is none.
    const hasUsedKeyTtls = size > 0 || latestTimeMs > 0;
    if (hasUsedKeyTtls) this.context.clock.committed({ term, timeMs: latestTimeMs }, now);
    this.overdueKeys.reached(term);
  }

  /**
   * Reads the cluster's time from a leader's entries when they arrive. They may be applied only after a failover, and a
   * reading that was taken then would set the clock back by the failover time.
   */
  entriesArrived(entries: readonly Entry[], now: number): void {
    for (const entry of entries) {
      const timeMs = timeOfEntry(entry);
      if (timeMs !== undefined) this.context.clock.reported({ term: entry.term, timeMs }, now);
    }
  }

  /** Records the cluster time of an entry that is being applied. */
  clockRead(reading: ClockReading, now: number): void {
    this.context.watchable.store.keyLeases.noteTime(reading.timeMs);
    this.context.clock.committed(reading, now);
  }

  tick(now: number, appliedIndex: LogIndex): void {
    this.leader.tick(now, appliedIndex);
    this.keys.tick(now, appliedIndex);
    this.requests.tick(now);
  }

  /** Sends and serves lease requests, and continues expiring leases and keys. Called in every event loop iteration. */
  exchange(now: number, appliedIndex: LogIndex): void {
    this.requests.askLeader(now);
    this.leader.answerRequests(now, appliedIndex);
    this.leader.continueRevoking(now, appliedIndex);
    this.keys.expire(now, appliedIndex);
  }
}
