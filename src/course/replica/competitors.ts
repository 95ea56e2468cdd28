// Prevents split votes on slow networks. Randomized timeouts (§5.2) separate candidates only if the timeouts differ by
// more than a message's delay, and making them that long would slow down every failover.
//
// Instead, a replica gives way to a better competitor. Say 1, 2 and 3 have equal logs, and request pre-votes at the
// same time. Each receives the others' requests half a round trip before any response. 2 and 3 give way to the lowest
// id, so only 1 becomes a candidate. To Raft, giving way looks like a late timer and lost responses, so it is always
// safe.
import type { Message, RaftNode } from "../../raft/index.ts";
import type { Timeouts } from "./timeouts.ts";

type VoteRequest = Extract<Message, { type: "PreVote" | "RequestVote" }>;

/** Decides when this replica suspends its own campaign, so that another replica's can finish. */
export class Competitors {
  readonly #timeouts: Timeouts;
  /**
   * The term for which this replica last gave way to a PreVote. It does so only once per term, because competitors that
   * can send but not receive would otherwise prevent all elections.
   */
  #term: number | undefined;
  #givesWayUntil = Number.NEGATIVE_INFINITY;

  constructor(timeouts: Timeouts) {
    this.#timeouts = timeouts;
  }

  /** Whether a competitor's election may still be in progress. */
  mustGiveWay(now: number): boolean {
    return now < this.#givesWayUntil;
  }

  /** Forgets all competitors, because the leader has sent a message. */
  forget(): void {
    this.#term = undefined;
    this.#givesWayUntil = Number.NEGATIVE_INFINITY;
  }

  /** Records a competitor's request, which `node` has already handled. */
  hear(request: VoteRequest, node: RaftNode, now: number): void {
    const { type, from, term } = request;
    if (type === "PreVote") {
      if (this.#term === term || !isBetterCompetitor(request, node)) return;
      this.#term = term;
    } else if (term !== node.term || node.votedFor !== from) return;
    this.#givesWayUntil = now + this.#timeouts.giveWayMs(type);
  }
}

/** Positive if the candidate's log is more up to date than the node's (§5.4.1), negative if less, and otherwise 0. */
export function compareLogs({ lastLogTerm, lastLogIndex }: VoteRequest, node: RaftNode): number {
  const ownLastTerm = node.entries({ from: node.lastIndex })?.[0]?.term ?? 0;
  return lastLogTerm - ownLastTerm || lastLogIndex - node.lastIndex;
}

function isBetterCompetitor(request: VoteRequest, node: RaftNode): boolean {
  if (request.term <= node.term) return false;
  const order = compareLogs(request, node);
  if (order !== 0) return order > 0;
  return node.role !== "pre-candidate" || request.from < request.to;
}
