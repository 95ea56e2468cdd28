// Renewing leases, and asking how long they have left. Only the leader knows, so every member asks the leader, which may be itself.
import type { LogIndex } from "../../../raft/index.ts";
import type { Shared } from "../context.ts";
import type { Proposals } from "../writes/proposals.ts";
import { LeaderLeases } from "./leader-leases.ts";
import { LeaseQuestions } from "./lease-requests.ts";

export class Leases {
  /** The questions of this member's clients. */
  readonly questions: LeaseQuestions;
  /** The leader's side: inactive on other members. */
  readonly leader: LeaderLeases;
  /** The shortest TTL, as in etcd: longer than an election. */
  readonly secondsMin: number;

  constructor(shared: Shared, proposals: Proposals) {
    const { self, node, outbox, watchable, config, limits } = shared;
    const electionTimeoutMs = config.electionTimeoutTicks * config.tickMs;
    this.secondsMin = Math.ceil((1.5 * electionTimeoutMs) / 1000);
    const settings = {
      revokesPerSecond: limits.leaseRevokesPerSecond,
      checkpointMs: limits.leaseCheckpointMs,
      graceMs: electionTimeoutMs,
    };
    this.leader = new LeaderLeases(node, settings, {
      store: () => watchable.store,
      append: (command, at) => proposals.appendOwn(command, at),
      answer: (asker, answers) => {
        if (asker === undefined) return this.questions.answered(answers);
        const address = { from: self.node, to: asker.node, incarnation: asker.incarnation };
        outbox.messages.push({ type: "LeasesAnswered", ...address, answers });
      },
    });
    this.questions = new LeaseQuestions(shared, this.leader);
  }

  tick(now: number): void {
    this.leader.tick(now);
    this.questions.tick(now);
  }

  /** Called once per turn. */
  exchange(now: number, appliedIndex: LogIndex): void {
    this.questions.askLeader(now);
    this.leader.answerQuestions(now, appliedIndex);
  }
}
