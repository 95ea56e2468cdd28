// A follower's own view of whether it keeps up with its leader. It needs only the leader's ordinary Raft messages.
//
// A follower responds to a write when it has applied the entry itself. If it is far behind, the cluster applies the
// write, but the client times out. There are two such states:
//
//   catching up       After a restart, a partition or lost messages, the follower receives the entries or the snapshot
//                     that it lacks. It has caught up when it reaches the leader's commit index within an election
//                     timeout of learning that index (the rounds of dissertation §4.2.1).
//   not replicating   The follower keeps reporting a gap in its log, and the leader doesn't fill it. Member 2 has
//                     acknowledged entry 100, and its machine is reverted to entry 80. From then on leader 1 sends it
//                     only heartbeats (raft/member-fault.ts). The follower sees the same if its responses are lost.
import type { PeerMessage, ReplicaView } from "../replica/index.ts";

type Lag = "catching-up" | "not-replicating";

type Follower = Pick<ReplicaView, "role" | "leader" | "term" | "commitIndex" | "appliedIndex" | "hasForked">;

/** A gap means "not-replicating" after this many election timeouts. A leader normally fills it in a few round trips. */
const UNFILLED_GAP_TIMEOUTS = 2;

export class FollowerLag {
  private readonly follower: Follower;
  private readonly electionTimeoutMs: number;
  /** The last message from the current leader. `hasGap` means that it showed this log to lack committed entries. */
  private last:
    | { readonly term: number; readonly leaderCommit: number; readonly hasGap: boolean; readonly at: number }
    | undefined;
  /** The current catch-up round: the index that must be applied, and when the round began. */
  private round: { readonly target: number; readonly since: number } | undefined;
  /** How long every AppendEntries message from the leader has shown a gap. */
  private unfilledGapMs = 0;

  constructor(follower: Follower, { electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.follower = follower;
    this.electionTimeoutMs = electionTimeoutMs;
  }

  /** Records the leader's commit index, and any gap. Call this after the replica has handled the message. */
  received(message: PeerMessage, now: number): void {
    if (message.type !== "AppendEntries" && message.type !== "InstallSnapshot") return;
    const { leader, term, commitIndex } = this.follower;
    if (message.from !== leader || message.term !== term) return;
    const isAppend = message.type === "AppendEntries";
    const leaderCommit = isAppend ? message.leaderCommit : message.lastIncludedIndex;
    // An InstallSnapshot always implies a gap. An accepted AppendEntries raises the commit index at least to the
    // minimum below, so a lower commit index implies a gap too.
    const hasGap = !isAppend || commitIndex < Math.min(leaderCommit, message.prevLogIndex);
    const previous = this.last?.term === term ? this.last : undefined;
    const isFirstFromLeader = previous === undefined;
    if (hasGap || isFirstFromLeader) this.round = { target: leaderCommit, since: now };
    if (isAppend && hasGap && previous?.hasGap === true) {
      // Cap each interval: a long pause means that a process was suspended, so the leader had no chance to react.
      this.unfilledGapMs += Math.min(now - previous.at, this.electionTimeoutMs / 4);
    } else {
      this.unfilledGapMs = 0;
    }
    this.last = { term, leaderCommit, hasGap, at: now };
  }

  /**
   * Returns how the follower lags, or undefined if it keeps up, is the leader, or has no leader. Call this after each
   * turn of ReplicaLoop.
   */
  observe(now: number): Lag | undefined {
    const { role, leader, appliedIndex, hasForked } = this.follower;
    // A member whose committed log has diverged can never catch up. It rejects requests until it stops shortly after.
    if (hasForked) return "catching-up";
    if (role === "leader" || leader === undefined) this.last = undefined;
    const { last, round } = this;
    if (last === undefined) return undefined; // there is no leader's commit index to compare with
    if (round === undefined) return undefined; // the follower has caught up
    if (this.unfilledGapMs >= UNFILLED_GAP_TIMEOUTS * this.electionTimeoutMs) return "not-replicating";
    if (last.hasGap || appliedIndex < round.target) return "catching-up";
    const wasRoundSlow = now - round.since > this.electionTimeoutMs;
    if (wasRoundSlow && appliedIndex < last.leaderCommit) {
      this.round = { target: last.leaderCommit, since: now };
      return "catching-up";
    }
    this.round = undefined;
    return undefined;
  }
}
