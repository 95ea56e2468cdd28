// Handlers of clients' requests: propose, change the membership, read, transfer leadership (§8, §6, dissertation §3.10
// and §6.4).
import { hasCommittedInTerm } from "../commit.ts";
import { entryBytes, type LogIndex, type NodeId, type Term } from "../entry.ts";
import { changeMembership, isVoter, type Membership, type MembershipChange } from "../membership.ts";
import type { ReadIndexRequest } from "../messages.ts";
import type { Raft } from "../raft.ts";
import { enqueueRead, forwardRead } from "../read-index.ts";
import { appendAsLeader } from "../roles.ts";
import { startTransfer } from "../transfer.ts";

/** A refused request. Nothing was appended to the log. */
export interface Refusal {
  readonly accepted: false;
  readonly reason:
    | "not-leader"
    | "transferring"
    | "too-large"
    | "too-many-uncommitted"
    | "too-many-reads"
    | "change-in-progress"
    | "term-not-committed"
    | "invalid-change"
    | "not-a-voter";
  /** The leader, if it is known: retry there. */
  readonly leader: NodeId | undefined;
  /** The explanation of an "invalid-change". */
  readonly detail?: string;
}

/**
 * The position of a proposed entry in the leader's log, or a rejection. The proposal is committed when
 * `Ready.committedEntries` contains an entry with this index and term.
 */
export type ProposeResult = { readonly accepted: true; readonly index: LogIndex; readonly term: Term } | Refusal;
/** The result of a request that appends no entry, such as a read or a leadership transfer. */
export type RequestResult = { readonly accepted: true } | Refusal;

export function handlePropose(raft: Raft, command: Uint8Array): ProposeResult {
  if (raft.leader === undefined) return refuse(raft, "not-leader");
  if (raft.leader.transfer !== undefined) return refuse(raft, "transferring");
  const payload = { type: "command", command } as const;
  if (command.byteLength > raft.config.commandBytesMax) return refuse(raft, "too-large");
  if (uncommittedBytes(raft) + entryBytes(payload) > raft.config.uncommittedBytesMax) {
    return refuse(raft, "too-many-uncommitted");
  }
  return { accepted: true, index: appendAsLeader(raft, payload), term: raft.voting.currentTerm };
}

/**
 * Appends a membership change. Only one change may be in progress, and the leader must first have committed an entry of
 * its own term (§6, dissertation §4.1).
 */
export function handleProposeMembership(raft: Raft, changes: readonly MembershipChange[]): ProposeResult {
  const checked = checkMembershipChange(raft, changes);
  const isRefusal = "accepted" in checked;
  if (isRefusal) return checked;
  const index = appendAsLeader(raft, { type: "membership", membership: checked.membership });
  return { accepted: true, index, term: raft.voting.currentTerm };
}

/** The membership that the changes lead to, or why they cannot be proposed now. */
export function checkMembershipChange(
  raft: Raft,
  changes: readonly MembershipChange[],
): Refusal | { readonly membership: Membership } {
  const { leader, stateMachine } = raft;
  if (leader === undefined) return refuse(raft, "not-leader");
  if (leader.transfer !== undefined) return refuse(raft, "transferring");
  if (!hasCommittedInTerm(raft)) return refuse(raft, "term-not-committed");
  if (stateMachine.memberships.currentIndex > stateMachine.commitIndex) return refuse(raft, "change-in-progress");
  // A member whose log is lost or has diverged must not be given a vote.
  const faultyVoter = changes.find(
    ({ type, id }) => type === "add-voter" && leader.progress.get(id)?.fault !== undefined,
  );
  if (faultyVoter !== undefined)
    return refuse(raft, "invalid-change", `the log of member ${faultyVoter.id} was lost or belongs to another cluster`);
  const result = changeMembership(stateMachine.memberships.current, changes);
  return result.ok ? { membership: result.membership } : refuse(raft, "invalid-change", result.reason);
}

/**
 * Starts a linearizable read. A leader confirms its leadership, and a follower forwards the read to its leader. The
 * result arrives as a ReadState in a later Ready.
 */
export function handleReadIndex(raft: Raft, context: string): RequestResult {
  const { leader, voting, config, outbox } = raft;
  if (leader !== undefined) {
    if (leader.pendingReads.length >= config.pendingReadsMax) return refuse(raft, "too-many-reads");
    // `from` names the follower that has forwarded a read. This read is the leader's own.
    enqueueRead(raft, { context, from: undefined });
    return { accepted: true };
  }
  if (voting.leader === undefined) return refuse(raft, "not-leader");
  // On a follower, the limit applies to confirmed reads that are still waiting for their index to be applied.
  if (outbox.readStates.length >= config.pendingReadsMax) return refuse(raft, "too-many-reads");
  forwardRead(raft, context, voting.leader);
  return { accepted: true };
}

/** Accepts a read that a follower has forwarded. A read that can't be accepted is dropped, like a lost message. */
export function handleReadIndexRequest(raft: Raft, message: ReadIndexRequest): void {
  const { leader, config } = raft;
  if (leader === undefined || leader.pendingReads.length >= config.pendingReadsMax) return;
  enqueueRead(raft, { context: message.context, from: message.from });
}

export function handleTransferLeadership(raft: Raft, target: NodeId): RequestResult {
  const { leader, node, stateMachine } = raft;
  if (leader === undefined) return refuse(raft, "not-leader");
  if (leader.transfer !== undefined && leader.transfer.target !== target) return refuse(raft, "transferring");
  if (!isVoter(stateMachine.memberships.current, target) || target === node.id) return refuse(raft, "not-a-voter");
  if (leader.transfer === undefined) startTransfer(raft, target);
  return { accepted: true };
}

function uncommittedBytes(raft: Raft): number {
  const { log, commitIndex } = raft.stateMachine;
  return log.bytesAfter(commitIndex);
}

function refuse(raft: Raft, reason: Refusal["reason"], detail?: string): Refusal {
  const { leader } = raft.voting;
  return detail === undefined ? { accepted: false, reason, leader } : { accepted: false, reason, leader, detail };
}
