// A stricter pre-election after startup, in case a disk has been rolled back to an older state.
//
// Problem: a node whose disk was rolled back looks like one that was merely down. Together with a lagging node, it can
// form a majority that lacks committed entries. If all nodes start together, that majority may elect a leader a moment
// before the node with the complete log responds.
//
// Idea: for `unanimousStartTicks` after its start, a node that has neither followed a leader nor led needs the pre-vote
// of every voter. So only the most up-to-date log wins. This only delays elections, so it breaks no rule of Raft.
//
// Nodes 1 and 2 have committed entry 9. The disk of 2 is set back to entry 5, where 3 is, too. All three start:
//
//   3        asks for pre-votes, and 2 grants it: a majority, but 3 waits for 1
//   1        refuses, because its log is longer
//   1        asks for pre-votes, receives both, and is elected
//
// If 1 stays down for longer than that period, entries 6 to 9 are lost.
import type { NodeId } from "./entry.ts";
import { warn } from "./logger.ts";
import { isVoter, members } from "./membership.ts";
import { countVotes } from "./quorum.ts";
import type { Raft } from "./raft.ts";

/** Returns the voters that haven't granted their pre-vote, or an empty list if unanimity isn't required now. */
export function missingPreVotes({ node, voting, stateMachine, config, now }: Raft): NodeId[] {
  const { unanimousStartTicks = 0, tickMs } = config;
  const { role, leaderlessStartAt } = node;
  // `leaderlessStartAt` is the startup time. It becomes -Infinity once there is a leader, which ends the period early.
  const isPeriodOver = now - leaderlessStartAt >= unanimousStartTicks * tickMs;
  if (role !== "pre-candidate" || isPeriodOver) return [];
  const membership = stateMachine.memberships.current;
  return members(membership).filter((id) => isVoter(membership, id) && voting.votesReceived.get(id) !== true);
}

/**
 * Logs the voters whose silence has blocked a pre-election that had a majority. Voters that rejected the request aren't
 * reported, because they can be elected themselves.
 */
export function warnOfSilentVoters(raft: Raft): void {
  const { voting, stateMachine, config } = raft;
  const silent = missingPreVotes(raft).filter((id) => !voting.votesReceived.has(id));
  if (silent.length === 0 || countVotes(stateMachine.memberships.current, voting.votesReceived) !== "won") return;
  const seconds = ((config.unanimousStartTicks ?? 0) * config.tickMs) / 1000;
  warn(
    raft,
    `delays the election for up to ${seconds} s after its start: no response from ${silent.join(", ")}, whose log may be newer`,
  );
}
