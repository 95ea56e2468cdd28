// Checks a member's decision to discard log entries. The harm of a wrong decision appears only by coincidence: entries
// are lost only if the power fails before the store's next flush, and a follower that is cut off merely gets a snapshot.
import { decodeSnapshotRef, limitsOf } from "../../../db/replica/index.ts";
import { type LogIndex, members, type RaftNode, type Snapshot } from "../../../raft/index.ts";
import type { SimulatedMember } from "../database/member.ts";
import { violated } from "./ground-truth.ts";

/** A follower counts as active if it has responded within this many election timeouts. */
const ACTIVE_TIMEOUTS = 2;

export class LogPruningRules {
  /** The nodes whose log exceeded a size limit when they began to save their latest snapshot. */
  readonly #wasOversized = new WeakSet<RaftNode>();

  /** Checks that the entries which a new snapshot replaces would survive a power loss in the store. Throws RuleBroken. */
  snapshotTaken(member: SimulatedMember, { lastIncludedIndex, state }: Snapshot): void {
    const engine = decodeSnapshotRef(state)?.engine;
    const node = member.running?.node;
    // A snapshot without a store, or below the first entry, is never saved. It is built only to look up a term.
    if (node === undefined || engine === undefined || lastIncludedIndex < node.firstIndex) return;
    const durableIndex = member.durableIndexOf(engine);
    if (lastIncludedIndex > durableIndex) {
      violated(
        "the log outlasts the store's unflushed changes",
        `${member.id} takes a snapshot at ${lastIncludedIndex}, but its store is durable only up to ${durableIndex}`,
      );
    }
    if (isOversized(member, node)) this.#wasOversized.add(node);
    else this.#wasOversized.delete(node);
  }

  /** Checks that only a size limit makes a leader discard entries that an active follower needs. Throws RuleBroken. */
  discardingLog(member: SimulatedMember, lastDiscarded: LogIndex): void {
    const node = member.running?.node;
    if (node === undefined || this.#wasOversized.has(node) || isOversized(member, node)) return;
    for (const { id, index, silentTimeouts } of node.followerPositions) {
      // The index is 0 until the follower's first response.
      const isCutOff = index > 0 && node.firstIndex - 1 <= index && index < lastDiscarded;
      if (!isCutOff || silentTimeouts >= ACTIVE_TIMEOUTS) continue;
      violated(
        "a leader keeps the entries of active followers",
        `${member.id} discards its log up to ${lastDiscarded}, but ${id} needs the entries after ${index}`,
      );
    }
  }
}

/** Whether the log in memory may exceed one of its limits. A memory budget is assumed to be exceeded. */
function isOversized(member: SimulatedMember, node: RaftNode): boolean {
  const { logBytesMax, singleMemberLogBytesMax, memoryBytesMax } = limitsOf(member);
  const bytes = node.logBytesAfter(node.firstIndex - 1);
  const isSingleMember = members(node.membership).length === 1;
  return memoryBytesMax > 0 || bytes > logBytesMax || (isSingleMember && bytes > singleMemberLogBytesMax);
}
