// Appends (§5.3, §5.4.2): the leader copies its log to the followers, and commits what a majority has.
// The functions are in the order of one round trip: the leader sends, a follower stores, and the leader counts.
import type { AppendEntries, AppendEntriesReply, Entry, Received } from "./messages.ts";
import { entriesThatFit, send } from "./network.ts";
import { type Follower, isMajority, lastIndex, leaderView, node, stateMachine, termAt, voting } from "./state.ts";
import { resetElectionTimer, resetHeartbeatTimer } from "./timers.ts";

// ---- The leader sends.

/** §5.3: a leader only ever adds to its log. */
export function appendEntry(entry: Entry): void {
  stateMachine.log.push(entry);
  sendAppends();
}

export function sendAppends(): void {
  for (const follower of leaderView.values()) sendAppend(follower);
  resetHeartbeatTimer();
}

/** §5.3, step `lost-messages`: nextIndex advances only with a reply, so each heartbeat repeats unconfirmed entries. */
function sendAppend({ id, nextIndex }: Follower): void {
  send(id, {
    type: "AppendEntries",
    term: voting.currentTerm,
    prevLogIndex: nextIndex - 1,
    prevLogTerm: termAt(nextIndex - 1),
    entries: entriesThatFit(stateMachine.log.slice(nextIndex)),
    leaderCommit: stateMachine.commitIndex,
  });
}

// ---- A follower stores.

export function handleAppendEntries(append: Received<AppendEntries>): void {
  // §5.1, step `step-down`: this sender has been replaced. It learns that from the term in the rejection.
  if (append.term < voting.currentTerm) return refuse(append);

  // §5.2, step `stable-leader`: the sender leads this term. A candidate gives up, and the next election is postponed.
  node.role = "follower";
  voting.leader = append.src;
  resetElectionTimer();

  // §5.3, step `catch-up`: the follower must have the entry before the new ones. If two logs have the same term at an
  // index, they are equal up to that index, so this one comparison checks all earlier entries.
  if (termAt(append.prevLogIndex) !== append.prevLogTerm) return refuse(append);
  storeEntries(append);

  // The log now equals the leader's up to matchIndex. Any entries after it may be left over from another leader.
  const matchIndex = append.prevLogIndex + append.entries.length;
  // §5.3: the follower learns what is committed, but only for the entries that it has checked. No step tests this.
  stateMachine.commitIndex = Math.max(stateMachine.commitIndex, Math.min(append.leaderCommit, matchIndex));
  send(append.src, { type: "AppendEntriesReply", term: voting.currentTerm, success: true, matchIndex });
}

function storeEntries({ prevLogIndex, entries }: AppendEntries): void {
  let index = prevLogIndex;
  for (const entry of entries) {
    index += 1;
    // §5.5, step `late-append`: an entry that is already here changes nothing. Cutting the log at every append would
    // let an old, short append remove entries that this follower has confirmed since.
    if (termAt(index) === entry.term) continue;
    // §5.3, step `conflict`: an entry of another term is removed, with all that follow it.
    if (index <= lastIndex()) {
      console.log(`removes its entries ${index} to ${lastIndex()}`);
      stateMachine.log.splice(index);
    }
    stateMachine.log.push(entry);
  }
}

/**
 * §5.3: the leader should go back by one entry, or straight to the end of a shorter log. The jump is an optimization:
 * step `long-catch-up` still passes if you remove only this shortcut.
 */
function refuse(append: Received<AppendEntries>): void {
  const retryIndex = Math.min(append.prevLogIndex, lastIndex() + 1);
  send(append.src, { type: "AppendEntriesReply", term: voting.currentTerm, success: false, retryIndex });
}

// ---- The leader counts.

export function handleAppendEntriesReply(reply: Received<AppendEntriesReply>): void {
  const follower = leaderView.get(reply.src);
  // §5.1, step `late-reply`: only a leader counts replies, and only those of its term. A reply of an older term may
  // confirm entries that have been replaced since.
  if (follower === undefined || reply.term !== voting.currentTerm) return;
  if (reply.success) handleConfirmation(follower, reply.matchIndex);
  else handleRefusal(follower, reply.retryIndex);
}

/** §5.3, step `late-reply`: a reply confirms the entries of its own append. The leader's log may have grown since. */
function handleConfirmation(follower: Follower, matchIndex: number): void {
  const isOutdated = matchIndex <= follower.matchIndex;
  if (isOutdated) return;
  follower.matchIndex = matchIndex;
  follower.nextIndex = matchIndex + 1;
  // A lagging follower gets its next entries now, not with the next heartbeat. This is an optimization: step
  // `long-catch-up` still passes if you remove only this shortcut.
  if (follower.nextIndex <= lastIndex()) sendAppend(follower);
  advanceCommitIndex();
}

/** §5.3, step `catch-up`: the leader goes back until the logs match, but never to an entry that is confirmed. */
function handleRefusal(follower: Follower, retryIndex: number): void {
  const isOutdated = retryIndex >= follower.nextIndex || retryIndex <= follower.matchIndex;
  if (isOutdated) return;
  follower.nextIndex = retryIndex;
  sendAppend(follower);
}

function advanceCommitIndex(): void {
  for (let index = stateMachine.commitIndex + 1; index <= lastIndex(); index++) {
    // §5.4.2, step `figure-8`: an entry of an older term can still be replaced, even if a majority has it. It becomes
    // committed only when commitIndex moves past it, to an entry of this term.
    if (termAt(index) !== voting.currentTerm) continue;
    // §5.3, steps `minority-waits` and `majority-suffices`: a majority must have the entry. The leader is one of them.
    const followersWithEntry = [...leaderView.values()].filter((follower) => follower.matchIndex >= index);
    if (isMajority(1 + followersWithEntry.length)) stateMachine.commitIndex = index;
  }
}
