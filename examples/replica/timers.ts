// The replica's one timer: an election timer on followers and candidates, and a heartbeat timer on the leader.
import { node } from "./state.ts";

/** §5.6, step `stable-leader`: several heartbeats fit into an election timeout, so losing one starts no election. */
const HEARTBEAT_MS = 100;
const ELECTION_TIMEOUT_MS = 500;

/** The course fails a run if a message is sent to a replica that is still starting. */
const STARTUP_MS = 2000;

export function startFirstTimer(): void {
  resetElectionTimer();
  node.timeoutAtMs += STARTUP_MS;
}

/** §5.2, step `re-elect`: each timeout is random, here 500 to 1000 ms, so that candidates seldom split the votes. */
export function resetElectionTimer(): void {
  node.timeoutAtMs = performance.now() + ELECTION_TIMEOUT_MS * (1 + Math.random());
}

export function resetHeartbeatTimer(): void {
  node.timeoutAtMs = performance.now() + HEARTBEAT_MS;
}

/** Returns the time until the timer is due, or 0 if it is already due. */
export function msUntilTimeout(): number {
  return Math.max(0, node.timeoutAtMs - performance.now());
}
