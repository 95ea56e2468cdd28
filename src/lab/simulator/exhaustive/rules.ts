// Raft's safety properties for one state of the exhaustive search. They share no code with src/raft.
import { violated } from "../invariants/ground-truth.ts";
import type { LocalState } from "./automaton.ts";
import type { MessageSets } from "./message-sets.ts";

/** A committed entry, in the format of LocalState.log. */
export interface CommittedLine {
  readonly entry: string;
  /** The term of the replica that was the first to commit it. */
  readonly term: number;
}

export interface CheckedState {
  readonly replicas: readonly LocalState[];
  readonly messages: bigint;
  /** Everything that was ever committed, in order. */
  readonly committed: readonly CommittedLine[];
}

/** Checks the state after `changed` has taken a step, and returns the committed log. Throws RuleBroken. */
export function requireRules(
  { replicas, messages, committed }: CheckedState,
  changed: LocalState,
  messageSets: MessageSets,
): readonly CommittedLine[] {
  const { id, log, term, isLeader, commitIndex } = changed;
  const others = replicas.filter((replica) => replica !== changed);
  if (isLeader) {
    const otherLeader = others.find((other) => (messageSets.sentAsLeader(other.id, term) & messages) !== 0n);
    if (otherLeader !== undefined) violated("R1 election safety", `${id} and ${otherLeader.id} both lead term ${term}`);
    const missing = committed.findIndex((each, at) => each.term < term && log[at] !== each.entry);
    if (missing >= 0)
      violated("R6 leader completeness", `${id} leads term ${term} without committed entry ${missing + 1}`);
  }
  for (const other of others) requireMatchingLogs(changed, other);
  const shared = Math.min(commitIndex, committed.length);
  const mismatchIndex = committed.slice(0, shared).findIndex(({ entry }, at) => log[at] !== entry);
  if (mismatchIndex >= 0)
    violated(
      "R7 state machine safety",
      `${id} commits an entry that conflicts with committed entry ${mismatchIndex + 1}`,
    );
  if (commitIndex <= committed.length) return committed;
  const holders = replicas.filter((replica) => replica.log[commitIndex - 1] === log[commitIndex - 1]);
  if (2 * holders.length <= replicas.length)
    violated(
      "R10 commit is durable on a quorum",
      `entry ${commitIndex}, which ${id} commits, is on only ${holders.length} disk`,
    );
  return [...committed, ...log.slice(committed.length, commitIndex).map((entry) => ({ entry, term }))];
}

/** R5: logs that agree at an index agree in everything before it. */
function requireMatchingLogs(one: LocalState, other: LocalState): void {
  const last = one.log.findLastIndex((entry, at) => other.log[at] === entry);
  const mismatchIndex = one.log.slice(0, Math.max(0, last)).findIndex((entry, at) => other.log[at] !== entry);
  if (mismatchIndex >= 0)
    violated(
      "R5 log matching",
      `${one.id} and ${other.id} agree at index ${last + 1}, but not at ${mismatchIndex + 1}`,
    );
}
