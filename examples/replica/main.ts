// A Raft replica for the course's key-value store: the loop. Read this file first, and state.ts second.
//
// A comment such as "§5.2, step `one-vote`" names the section of the Raft paper that states a rule, and the step of
// `keelson course steps` that tests it.
import { handleAppendEntries, handleAppendEntriesReply, sendAppends } from "./appends.ts";
import { applyCommittedEntries, handleRequest, releaseHeldRequests } from "./clients.ts";
import { adoptHigherTerm, handleRequestVote, handleRequestVoteReply, startElection } from "./elections.ts";
import type { Incoming } from "./messages.ts";
import { broadcast, receive } from "./network.ts";
import { printChanges } from "./print.ts";
import { node } from "./state.ts";
import { msUntilTimeout, startFirstTimer } from "./timers.ts";

// Step `hello`: the runner learns this replica's port from its first message.
broadcast({ type: "hello" });
startFirstTimer();

// No handler waits for anything, so each event is handled completely before the next one.
while (true) {
  printChanges();

  // §5.2, steps `heartbeat` and `follower-timer`: the wait ends when the timer is due, even if no message arrives.
  const message = await receive(msUntilTimeout());
  if (message !== undefined) handleMessage(message);
  if (msUntilTimeout() === 0) handleTimeout();

  applyCommittedEntries();
  releaseHeldRequests();
}

function handleMessage(message: Incoming): void {
  // Adopt a higher term first, so that no handler sees a term above currentTerm.
  if ("term" in message) adoptHigherTerm(message.term);

  switch (message.type) {
    case "get":
    case "put":
      return handleRequest(message);
    case "RequestVote":
      return handleRequestVote(message);
    case "RequestVoteReply":
      return handleRequestVoteReply(message);
    case "AppendEntries":
      return handleAppendEntries(message);
    case "AppendEntriesReply":
      return handleAppendEntriesReply(message);
  }
}

/** There is one timer, and the role decides what it means. */
function handleTimeout(): void {
  switch (node.role) {
    // §5.2, step `elect`: a follower that hears no leader starts an election.
    case "follower":
      return startElection();
    // §5.2, step `re-elect`: an election without a winner is followed by another.
    case "candidate":
      return startElection();
    // §5.2, step `heartbeat`: an idle leader sends appends, so that its followers don't time out.
    case "leader":
      return sendAppends();
  }
}
