// Injected bugs in elections: votes, terms, timers and leadership transfer.
import type { Patch, PlantedBug } from "../planted-bug.ts";

const CORE = "src/raft/raft.ts";
const VOTES = "src/raft/handlers/election-messages.ts";
const RECEIVE = "src/raft/receive.ts";
const INVARIANTS = "src/raft/invariants.ts";

/**
 * Removes an invariant assertion. Real code with such a bug would lack the assertion too, so the simulator's checkers
 * must detect the bug without it.
 */
export function withoutAssertion(find: string): Patch {
  return { file: INVARIANTS, find, replace: "" };
}

const oneVoteAsserted = withoutAssertion(
  '  assert(before.votedFor === undefined || voting.votedFor === before.votedFor, "one vote a term (§5.2)");\n',
);

export const electionBugs: readonly PlantedBug[] = [
  {
    name: "vote-sent-before-persisted",
    number: 2,
    does: "a vote is sent before it is durable",
    patches: [
      {
        file: CORE,
        find: "raft.outbox.messagesAfterPersist.push(message);",
        replace:
          'if (message.type === "RequestVoteResponse") raft.outbox.messages.push(message); else raft.outbox.messagesAfterPersist.push(message);',
      },
    ],
    kind: "D",
    ceiling: 200,
  },
  {
    name: "candidacy-sent-before-persisted",
    number: 2,
    does: "a candidate asks for votes before its own vote is durable",
    patches: [
      {
        file: "src/raft/election.ts",
        find: 'sendAfterPersist(raft, { type: "RequestVote"',
        replace: 'send(raft, { type: "RequestVote"',
      },
    ],
    kind: "D",
    ceiling: 200,
  },
  {
    name: "step-down-clears-vote",
    number: 4,
    does: "stepping down within a term forgets whom the node voted for in it",
    patches: [
      { file: "src/raft/roles.ts", find: "  if (term === voting.currentTerm) return;\n", replace: "" },
      oneVoteAsserted,
    ],
    kind: "S",
    ceiling: 1000,
  },
  {
    name: "term-not-reloaded",
    number: 5,
    does: "a restarted node uses its last entry's term as the current term",
    patches: [
      {
        file: CORE,
        find: "const currentTerm = hardState?.currentTerm ?? 0;",
        replace: "const currentTerm = log.lastTerm;",
      },
    ],
    kind: "S",
    ceiling: 50,
  },
  {
    name: "vote-not-reloaded",
    number: 5,
    does: "a restarted node has forgotten its vote",
    patches: [{ file: CORE, find: "      votedFor: hardState?.votedFor,\n", replace: "      votedFor: undefined,\n" }],
    kind: "S",
    ceiling: 50,
  },
  {
    name: "candidate-grants-others",
    number: 16,
    does: "a candidate or leader grants a second vote in the same term",
    patches: [
      {
        file: VOTES,
        find: "const canVote = voting.votedFor === undefined || voting.votedFor === message.from;",
        replace:
          'const canVote = voting.votedFor === undefined || voting.votedFor === message.from || node.role !== "follower";',
      },
      {
        file: VOTES,
        find: "canVote && !mustProtectLeader && voting.leader === undefined &&",
        replace: "canVote && (voting.leader === undefined || voting.leader === node.id) &&",
      },
      oneVoteAsserted,
      withoutAssertion(
        '  assert(node.role !== "candidate" || voting.votedFor === node.id, "a candidate has voted for itself");\n',
      ),
    ],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "up-to-date-by-index",
    number: 17,
    does: "a voter compares only the lengths of the logs, not their last terms",
    patches: [
      {
        file: "src/raft/log.ts",
        find: "return term > this.lastTerm || (term === this.lastTerm && index >= this.lastIndex);",
        replace: "return index >= this.lastIndex;",
      },
    ],
    kind: "S",
    ceiling: 200,
  },
  {
    name: "old-vote-counted",
    number: 19,
    does: "a candidate counts votes that were given in an earlier term",
    patches: [
      {
        file: RECEIVE,
        find: "if (message.term < voting.currentTerm) {",
        replace: 'if (message.term < voting.currentTerm && message.type !== "RequestVoteResponse") {',
      },
    ],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "old-acknowledgement-counted",
    number: 19,
    does: "a leader accepts an AppendEntries response from an earlier term",
    patches: [
      {
        file: RECEIVE,
        find: "if (message.term < voting.currentTerm) {",
        replace: 'if (message.term < voting.currentTerm && message.type !== "AppendEntriesResponse") {',
      },
    ],
    kind: "S",
    ceiling: 300,
  },
  {
    name: "old-heartbeat-resets-timer",
    number: 20,
    does: "a heartbeat from an earlier term resets the election timer, and gets no response",
    patches: [
      {
        file: RECEIVE,
        find: "import { type Raft, ",
        replace: "import { type Raft, resetElectionTimer, ",
      },
      {
        file: RECEIVE,
        find: '    case "AppendEntries":\n    case "InstallSnapshot": {\n',
        replace:
          '    case "AppendEntries":\n    case "InstallSnapshot": {\n      resetElectionTimer(raft);\n      if (raft) return;\n',
      },
    ],
    kind: "L",
    ceiling: 200,
  },
  {
    name: "repeated-request-refused",
    number: 21,
    does: "a voter rejects a repeated RequestVote from the candidate that it voted for",
    patches: [{ file: VOTES, find: " || voting.votedFor === message.from;", replace: ";" }],
    kind: "L",
    ceiling: 500,
  },
  {
    name: "candidate-disturbs-leader",
    number: 70,
    does: "nodes with an active leader still grant votes, so a partially connected node keeps deposing the leader",
    patches: [
      { file: VOTES, find: "  if (isHeld) return;\n", replace: "" },
      {
        file: VOTES,
        find: "const mustProtectLeader = voting.votedFor !== message.from && !message.leadershipTransfer && protectsLeader(raft);",
        replace: "const mustProtectLeader = false;",
      },
      {
        file: RECEIVE,
        find: '  if (message.type === "RequestVote" && !message.leadershipTransfer && protectsLeader(raft)) return false;\n',
        replace: "",
      },
    ],
    kind: "L",
    ceiling: 300,
  },
  {
    name: "proposals-during-transfer",
    number: 71,
    does: "a leader accepts proposals during a leadership transfer, so the target never catches up",
    patches: [
      {
        file: "src/raft/handlers/client-messages.ts",
        find: '  if (raft.leader.transfer !== undefined) return refuse(raft, "transferring");\n',
        replace: "",
      },
    ],
    kind: "L",
    ceiling: 500,
  },
];
