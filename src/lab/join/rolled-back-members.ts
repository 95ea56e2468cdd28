// Watches a member that starts on a rolled-back volume, for which Raft's invariants don't hold.
//
// The member may only reject the entries of the leader that can detect the rollback. If it tries to do more, its volume
// is discarded. That is an exclusion only if no leader has detected the rollback. Otherwise the member must not have
// supported a log that lacks the entries which that leader had committed. A volume from before the cluster grew elects
// itself without a message, and split-members.ts checks that member.
import type { MemberHost } from "../../db/member/index.ts";
import type { PeerMessage } from "../../db/replica/index.ts";
import { type Incarnation, SERVE_DEFAULTS } from "../engine/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { StoredIdentity } from "./directory.ts";
import type { JoinMachine } from "./machine.ts";

/** For this long after a restart, a member that has not seen a leader needs the pre-vote of every voter. */
const UNANIMOUS_MS = 10 * SERVE_DEFAULTS.electionTimeoutMs;
/** A member saves what it learns in the background, so a crash within this time can make it forget. */
const SAVE_MS = 2000;

export interface RollbackContext {
  leaderOf(): JoinMachine | undefined;
  discardVolume(machine: JoinMachine): void;
}

interface RolledBackStart {
  readonly machine: JoinMachine;
  readonly incarnation: Incarnation;
  readonly identity: StoredIdentity;
  /** The term of the leader that remembers the member's lost acknowledgements. */
  readonly rollbackTerm: number;
}

/** Returns `host` with the observers that check the member. */
export function watchRolledBack(host: MemberHost, start: RolledBackStart, context: RollbackContext): MemberHost {
  const { machine, incarnation, identity, rollbackTerm } = start;
  const replicaOf = (of: JoinMachine | undefined) => of?.server?.member?.replicated.replica;
  const fail = (rule: JoinRule, detail: string): void =>
    incarnation.fail(new RuleBroken("ghost", rule, `${machine.name} ${detail}`));
  /** The last index in each candidate's latest vote request. */
  const candidates = new Map<string, number>();
  const received = (message: PeerMessage): void => {
    if (message.type === "RequestVote") candidates.set(message.from, message.lastLogIndex);
    if (message.type !== "AppendEntries" || message.prevLogIndex <= (replicaOf(machine)?.lastIndex ?? 0)) return;
    const leader = replicaOf(context.leaderOf())?.raftStatus();
    if (leader?.term === message.term && leader.progress.get(message.to)?.fault === "lost-log")
      identity.detectedRollback ??= { commitIndex: message.leaderCommit, atMs: incarnation.now() };
  };
  incarnation.onDeath(() => {
    if (incarnation.now() - (identity.detectedRollback?.atMs ?? 0) < SAVE_MS) identity.detectedRollback = undefined;
  });
  const supportsShorterLog = (message: PeerMessage): boolean => {
    const committed = identity.detectedRollback?.commitIndex ?? 0;
    if (message.type === "RequestVote") return message.lastLogIndex < committed;
    return isVote(message) && (candidates.get(message.to) ?? 0) < committed;
  };
  let unanimousUntilMs = incarnation.now() + UNANIMOUS_MS;
  const send = (messages: readonly PeerMessage[]): void => {
    if (incarnation.isDead) return;
    if (replicaOf(machine)?.leader !== undefined) unanimousUntilMs = 0;
    if (incarnation.now() < unanimousUntilMs && messages.some(startsOwnElection))
      return fail("an older volume wins no election at a common start", "campaigns although a voter has a newer log");
    if (messages.some(supportsShorterLog))
      return fail("a detected rollback elects no shorter log", "supports a log that lacks committed entries");
    if (messages.some((message) => isHarmful(message, rollbackTerm))) context.discardVolume(machine);
    else host.peers.send(messages);
  };
  return { ...host, peers: { ...host.peers, send }, observer: { ...host.observer, received } };
}

function isHarmful(message: PeerMessage, rollbackTerm: number): boolean {
  const isPreElection = message.type === "PreVote" || message.type === "PreVoteResponse";
  return (
    ("term" in message && message.term > rollbackTerm && !isPreElection) ||
    message.type === "RequestVote" ||
    message.type === "AppendEntries" || // the only voter of its old configuration needs no vote
    message.type === "InstallSnapshotResponse" ||
    isVote(message)
  );
}

function isVote(message: PeerMessage): boolean {
  return message.type === "RequestVoteResponse" && message.voteGranted;
}

/** A member that receives the leadership has followed a leader, possibly within the same turn. */
function startsOwnElection(message: PeerMessage): boolean {
  return message.type === "RequestVote" && !message.leadershipTransfer;
}
