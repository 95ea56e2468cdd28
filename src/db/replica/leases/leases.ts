// Lease renewals and time-to-live queries. Only the leader tracks time, so every member sends them to the leader, which
// may be itself.
import type { LogIndex } from "../../../raft/index.ts";
import type { ReplicaContext } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";
import { KeyExpiry } from "./key-expiry.ts";
import { LeaderLeases } from "./leader-leases.ts";
import { LeaseRequests } from "./lease-requests.ts";

export class Leases {
  /** The requests of this member's clients. */
  readonly requests: LeaseRequests;
  /** The leader's side: inactive on other members. */
  readonly leader: LeaderLeases;
  readonly keys: KeyExpiry;
  /** The shortest TTL, as in etcd: longer than an election. */
  readonly secondsMin: number;

  constructor(context: ReplicaContext, proposals: Proposals) {
    const { self, node, outbox, watchable, config, limits, observer } = context;
    const electionTimeoutMs = config.electionTimeoutTicks * config.tickMs;
    this.secondsMin = Math.ceil((1.5 * electionTimeoutMs) / 1000);
    const settings = {
      revokesMax: limits.leaseBatchSize,
      checkpointMs: limits.leaseCheckpointMs,
      graceMs: electionTimeoutMs,
    };
    this.leader = new LeaderLeases(node, settings, {
      observer,
      clusterClock: context.clock,
      store: () => watchable.store,
      append: (command, at) => proposals.appendOwn(command, at),
      answer: (requester, answers) => {
        if (requester === undefined) return this.requests.answered(answers);
        const address = { from: self.node, to: requester.node, incarnation: requester.incarnation };
        outbox.messages.push({ type: "LeasesAnswered", ...address, answers });
      },
    });
    this.requests = new LeaseRequests(context, this.leader);
    this.keys = new KeyExpiry(context, proposals);
  }

  tick(now: number, appliedIndex: LogIndex): void {
    this.leader.tick(now, appliedIndex);
    this.keys.tick(now, appliedIndex);
    this.requests.tick(now);
  }

  /** Called once per turn. */
  exchange(now: number, appliedIndex: LogIndex): void {
    this.requests.askLeader(now);
    this.leader.answerRequests(now, appliedIndex);
    this.leader.continueRevoking(now, appliedIndex);
    this.keys.expire(now, appliedIndex);
  }
}
