// Fast failover after the leader's process has died.
//
// Problem: when the leader dies, its followers wait for an election timeout, and writes stop. But most often they could
// know at once: the kernel of a dead process closes its connections, and refuses new ones.
//
// Idea: a follower that has such evidence stops rejecting vote requests on the dead leader's behalf. The voter with the
// lowest id starts an election at once, and the others each a little later, so that they don't split the vote. A voter
// without evidence still withholds its vote, so a single broken link can't depose a leader.
//
// Member 1 leads, and is killed:
//
//   2        has the evidence, and asks 3 for a pre-vote (PreVote)
//   3        has no evidence yet, and holds the request
//   3        has the evidence, and answers
//   2        is elected, some ms after the death
//
// The evidence can be wrong, because a firewall can refuse connections, too. A healthy leader is then replaced, which
// costs one election and breaks no rule of Raft. Only leader leases rely on followers withholding their votes, so with
// `leaseReads` all evidence is ignored.
import { startElection } from "./election.ts";
import type { NodeId } from "./entry.ts";
import { handlePreVote } from "./handlers/election-messages.ts";
import { isVoter, members } from "./membership.ts";
import { isPromotable, type Raft } from "./raft.ts";

/** Handles evidence that the process of `id` has died. It matters only if this node follows `id`. */
export function noteDeath(raft: Raft, id: NodeId): void {
  const { node, voting, config, stateMachine } = raft;
  if (config.leaseReads || node.role !== "follower" || voting.leader !== id) return;
  voting.leader = undefined;
  // Forget the last contact with the leader, so that this node may vote immediately.
  node.lastLeaderContactAt = Number.NEGATIVE_INFINITY;
  // `held` is the latest PreVote that this node left unanswered while it believed the leader to be alive. Respond only
  // if it is recent. A stale one would be rejected for its outdated log, and its sender would count that rejection
  // against its newer request.
  const held = voting.heldPreVote;
  const isRecent = held !== undefined && raft.now - held.at <= config.heartbeatTicks * config.tickMs;
  if (isRecent) handlePreVote(raft, held.message);
  voting.heldPreVote = undefined;
  if (!isPromotable(raft)) return;
  const membership = stateMachine.memberships.current;
  const votersAhead = members(membership).filter(
    (other) => other !== id && other < node.id && isVoter(membership, other),
  );
  // A reluctant node has been told to avoid leadership, so it never goes first.
  if (votersAhead.length === 0 && !node.isReluctant) {
    startElection(raft, "pre-vote");
    return;
  }
  // Wait one tick for each voter with a lower id, plus one because the next tick may be imminent.
  node.randomizedElectionTimeoutTicks = node.electionElapsedTicks + votersAhead.length + 1;
}
