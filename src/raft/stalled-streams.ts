// Replaces a leader whose heartbeats arrive, but whose entries don't (`transport: "stream"`).
//
// Problem: a network path may drop only large packets, or a firewall may block only the stream of entries. The
// followers still respond to heartbeats, so CheckQuorum keeps the leader, which never commits again. A timeout can't
// detect this, because an entry may need minutes on a slow link.
//
// Idea: a slow stream loses nothing, and a stream that broke once delivers after it is reopened. So a follower counts
// as stalled if it reports a gap in its log, gains no entry, and reports another gap at least an election timeout
// later. A leader that has no quorum without stalled followers asks a follower to start an election. The exception is
// when the responding followers don't form a quorum on their own: none could win, so the leader stays and still serves
// reads.
//
// Member 1 leads, and its link drops large packets:
//
//   1 -> 2, 3   entry 8 is stuck. The transport reopens both streams
//   2, 3 -> 1   refuse the append after entry 8. It is sent again, and is stuck again
//   2, 3 -> 1   refuse again: both are stalled
//   1 -> 2      TimeoutNow. Member 2 lacks entry 8, so 1 refuses its vote, but 3 grants it
//
// TimeoutNow is safe at any time (dissertation §3.10): the voters still compare logs, and the leader gives up its
// lease.
import type { NodeId } from "./entry.ts";
import { isVoter } from "./membership.ts";
import type { Progress } from "./progress.ts";
import { isQuorum } from "./quorum.ts";
import type { Raft } from "./raft.ts";
import { sendTimeoutNow } from "./transfer.ts";

/**
 * Records that a follower has rejected an append because entries in flight were lost, and hands over leadership if
 * replication has stalled. The caller must have set `progress.rewoundAt` to the time of this rejection.
 */
export function noteLostEntries(raft: Raft, progress: Progress): void {
  progress.firstGapAt ??= raft.now;
  if (!isStalled(raft, progress)) return;
  const successor = chooseSuccessor(raft);
  if (successor !== undefined) sendTimeoutNow(raft, successor);
}

function isStalled({ config }: Raft, { firstGapAt, rewoundAt: latestGapAt }: Progress): boolean {
  return firstGapAt !== undefined && latestGapAt - firstGapAt >= config.electionTimeoutTicks * config.tickMs;
}

/** Returns the responding voter with the longest log, or undefined if a change of leader wouldn't help. */
function chooseSuccessor(raft: Raft): NodeId | undefined {
  const { leader, config, stateMachine, node } = raft;
  if (leader === undefined) return undefined;
  const membership = stateMachine.memberships.current;
  const candidates: { id: NodeId; matchIndex: number }[] = [];
  const replicating = new Set([node.id]);
  for (const [id, progress] of leader.progress) {
    const isHealthyVoter = isVoter(membership, id) && progress.fault === undefined;
    const isResponding = progress.ticksSinceHeard < config.electionTimeoutTicks;
    if (!isHealthyVoter || !isResponding) continue;
    candidates.push({ id, matchIndex: progress.matchIndex });
    if (!isStalled(raft, progress)) replicating.add(id);
  }
  const canCommit = isQuorum(membership, replicating);
  if (canCommit) return undefined;
  const canOthersElect = isQuorum(membership, new Set(candidates.map(({ id }) => id)));
  if (!canOthersElect) return undefined;
  const [mostUpToDate] = candidates.toSorted((a, b) => b.matchIndex - a.matchIndex);
  return mostUpToDate?.id;
}
