// Clients (§8): a request becomes an entry of the leader's log, and is answered when that entry is applied.
import { appendEntry } from "./appends.ts";
import type { ClientRequest } from "./messages.ts";
import { fitsInAppend, send } from "./network.ts";
import { node, stateMachine, voting } from "./state.ts";

export function handleRequest(request: ClientRequest): void {
  if (node.role === "leader") {
    appendRequest(request);
  } else if (voting.leader !== undefined) {
    // §8, step `redirect`: a follower sends the client to the leader, which `send` names in every message.
    send(request.src, { type: "redirect", MID: request.MID });
  } else {
    // Step `no-leader`: during an election, the request waits. After "fail", the client would only retry at once.
    node.heldRequests.push(request);
  }
}

export function releaseHeldRequests(): void {
  if (voting.leader === undefined) return;
  for (const request of node.heldRequests.splice(0)) handleRequest(request);
}

/**
 * §8, steps `read-old-leader` and `read-new-leader`: a get must not return an old value, so it goes through the log
 * like a put. A leader that has been replaced can't commit it, and a new leader applies all earlier puts before it.
 */
function appendRequest(request: ClientRequest): void {
  const entry = { term: voting.currentTerm, request };
  // An entry that can't be sent would block all entries after it.
  if (!fitsInAppend([entry])) return send(request.src, { type: "fail", MID: request.MID });
  node.pendingRequests.set(request.MID, entry);
  appendEntry(entry);
}

/** §5.3, steps `store` and `survive`: every replica executes the committed entries, in the order of the log. */
export function applyCommittedEntries(): void {
  for (const entry of stateMachine.log.slice(stateMachine.lastApplied + 1, stateMachine.commitIndex + 1)) {
    stateMachine.lastApplied += 1;
    if (entry.request !== undefined) execute(entry.request);
    retryLostRequests(entry.term);
  }
}

function execute(request: ClientRequest): void {
  const { store } = stateMachine;
  if (request.type === "put") store.set(request.key, request.value);
  node.pendingRequests.delete(request.MID);

  // Only the leader answers. That includes the entries of an earlier leader, which may have died before it could.
  if (node.role !== "leader") return;
  if (request.type === "put") send(request.src, { type: "ok", MID: request.MID });
  else send(request.src, { type: "ok", MID: request.MID, value: store.get(request.key) ?? "" });
}

/**
 * Step `held-requests`: the paper's clients retry after a timeout (§8). The course's never do, so a replaced leader
 * has to retry or redirect the requests that it couldn't commit.
 *
 * It must be sure that they are lost, or a put could be executed twice. An entry that was removed from this log isn't
 * lost yet: another replica may still have it, win an election, and commit it. But terms never decrease along a log.
 * Once an entry of term 5 is applied, a request that is still pending from term 4 can never be committed.
 */
function retryLostRequests(appliedTerm: number): void {
  for (const { term, request } of node.pendingRequests.values()) {
    if (term >= appliedTerm) continue;
    node.pendingRequests.delete(request.MID);
    node.heldRequests.push(request);
  }
}
