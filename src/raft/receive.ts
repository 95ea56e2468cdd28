// Checks the term of an incoming message (§5.1), and passes the message to its handler.
import { unreachable } from "../base/index.ts";
import { protectsLeader } from "./election.ts";
import { handleAppendEntries, handleAppendEntriesResponse } from "./handlers/append-entries-messages.ts";
import { handleReadIndexRequest } from "./handlers/client-messages.ts";
import {
  handlePreVote,
  handlePreVoteResponse,
  handleRequestVote,
  handleRequestVoteResponse,
  handleTimeoutNow,
} from "./handlers/election-messages.ts";
import { handleInstallSnapshot, handleInstallSnapshotResponse } from "./handlers/install-snapshot-messages.ts";
import type { Message } from "./messages.ts";
import { type Raft, sendAfterPersist } from "./raft.ts";
import { takeForwardedRead } from "./read-index.ts";
import { becomeFollower } from "./roles.ts";

/**
 * §5.1: a newer term makes any node a follower. A message of an older term is answered with the current term, and
 * otherwise ignored.
 */
export function receive(raft: Raft, message: Message): void {
  const { voting } = raft;
  if (message.term > voting.currentTerm) {
    const hasEnteredTerm = handleNewerTerm(raft, message);
    if (!hasEnteredTerm) return;
  }
  if (message.term < voting.currentTerm) {
    rejectOlderTerm(raft, message);
    return;
  }
  dispatch(raft, message);
}

/**
 * Becomes a follower in the message's newer term, and returns true. Returns false if the term stays unchanged, in which
 * case the message has already been handled or dropped.
 */
function handleNewerTerm(raft: Raft, message: Message): boolean {
  // These messages carry the term of a future election, which must not be adopted (dissertation §9.6).
  if (message.type === "PreVote" || (message.type === "PreVoteResponse" && message.voteGranted)) {
    dispatch(raft, message);
    return false;
  }
  // §6: a removed server must not depose a leader that the others can hear.
  if (message.type === "RequestVote" && !message.leadershipTransfer && protectsLeader(raft)) return false;
  becomeFollower(raft, { term: message.term, leader: undefined });
  return true;
}

/** Sends the current term to a node that is behind, which might otherwise wait forever (etcd issue 8501). */
function rejectOlderTerm(raft: Raft, message: Message): void {
  const envelope = { from: raft.node.id, to: message.from, term: raft.voting.currentTerm };
  switch (message.type) {
    case "AppendEntries":
    case "InstallSnapshot": {
      // Only the term matters, so this response also serves for InstallSnapshot. `sentAt` and `round` aren't echoed:
      // the recipient may lead the current term by now, and must not mistake them for proof of that leadership.
      const refusal = { success: false, matchIndex: 0, conflictIndex: 0, conflictTerm: 0, sentAt: 0, round: 0 };
      sendAfterPersist(raft, { type: "AppendEntriesResponse", ...envelope, ...refusal });
      return;
    }
    case "PreVote":
      sendAfterPersist(raft, { type: "PreVoteResponse", ...envelope, voteGranted: false });
      return;
    case "RequestVote":
      sendAfterPersist(raft, { type: "RequestVoteResponse", ...envelope, voteGranted: false });
      return;
    default:
      return;
  }
}

function dispatch(raft: Raft, message: Message): void {
  switch (message.type) {
    case "PreVote":
      return handlePreVote(raft, message);
    case "PreVoteResponse":
      return handlePreVoteResponse(raft, message);
    case "RequestVote":
      return handleRequestVote(raft, message);
    case "RequestVoteResponse":
      return handleRequestVoteResponse(raft, message);
    case "TimeoutNow":
      return handleTimeoutNow(raft, message);
    case "AppendEntries":
      return handleAppendEntries(raft, message);
    case "AppendEntriesResponse":
      return handleAppendEntriesResponse(raft, message);
    case "InstallSnapshot":
      return handleInstallSnapshot(raft, message);
    case "InstallSnapshotResponse":
      return handleInstallSnapshotResponse(raft, message);
    case "ReadIndexRequest":
      return handleReadIndexRequest(raft, message);
    case "ReadIndexResponse":
      return takeForwardedRead(raft, message);
    default:
      return unreachable(message);
  }
}
