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

/** A leader normally fills a gap within a few round trips. */
const UNFILLED_GAP_TIMEOUTS = 2;

export class FollowerLag {
  private readonly follower: Follower;
  private readonly electionTimeoutMs: number;
  /** The last message of the current leader. `hasGap`: it didn't connect to this log. */
  private last:
    | { readonly term: number; readonly leaderCommit: number; readonly hasGap: boolean; readonly at: number }
    | undefined;
  /** While catching up: the index to apply, and when it was chosen. */
  private round: { readonly target: number; readonly since: number } | undefined;
  /** For how long the leader has sent only appends that don't connect. */
  private unfilledGapMs = 0;

  constructor(follower: Follower, { electionTimeoutMs }: { readonly electionTimeoutMs: number }) {
    this.follower = follower;
    this.electionTimeoutMs = electionTimeoutMs;
  }

  /** Call it after the replica has handled the message. */
  received(message: PeerMessage, now: number): void {
    if (message.type !== "AppendEntries" && message.type !== "InstallSnapshot") return;
    const { leader, term, commitIndex } = this.follower;
    if (message.from !== leader || message.term !== term) return;
    const isAppend = message.type === "AppendEntries";
    const leaderCommit = isAppend ? message.leaderCommit : message.lastIncludedIndex;
    // An append that connects raises the commit index at least this far.
    const hasGap = !isAppend || commitIndex < Math.min(leaderCommit, message.prevLogIndex);
    const previous = this.last?.term === term ? this.last : undefined;
    if (hasGap || previous === undefined) this.round = { target: leaderCommit, since: now };
    if (isAppend && hasGap && previous?.hasGap === true) {
      // A longer pause means that one of the processes didn't run, so the leader had no chance to react.
      this.unfilledGapMs += Math.min(now - previous.at, this.electionTimeoutMs / 4);
    } else {
      this.unfilledGapMs = 0;
    }
    this.last = { term, leaderCommit, hasGap, at: now };
  }

  /** Returns undefined if the member keeps up, leads, or has no leader. Call it after each turn. */
  observe(now: number): Lag | undefined {
    const { role, leader, appliedIndex, hasForked } = this.follower;
    if (hasForked) return "catching-up"; // it never will, and is about to stop
    if (role === "leader" || leader === undefined) this.last = undefined;
    const { last, round } = this;
    if (last === undefined || round === undefined) return undefined;
    if (this.unfilledGapMs >= UNFILLED_GAP_TIMEOUTS * this.electionTimeoutMs) return "not-replicating";
    if (last.hasGap || appliedIndex < round.target) return "catching-up";
    if (now - round.since > this.electionTimeoutMs && appliedIndex < last.leaderCommit) {
      this.round = { target: last.leaderCommit, since: now };
      return "catching-up";
    }
    this.round = undefined;
    return undefined;
  }
}
