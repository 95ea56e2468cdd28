// An estimate of how often followers respond in time. Thrifty replication, which sends entries only to a bare majority,
// saves messages only while most of them arrive at the first attempt.
import type { Progress } from "./progress.ts";
import type { LeaderState } from "./state/leader-state.ts";

/** The weight of the newest observation in the exponential moving average. */
const weight = 0.04;

/** Raises the estimate if the leader was waiting for this follower's response. */
export function noteAnswered(leader: LeaderState, progress: Progress): void {
  if (progress.awaitingTicks !== undefined) leader.answeredShare += weight * (1 - leader.answeredShare);
}

/**
 * Lowers the estimate after a timeout. Unresponsive followers are ignored, because a crash or a partition says nothing
 * about packet loss.
 */
export function noteUnanswered(leader: LeaderState, progress: Progress): void {
  if (progress.responsive) leader.answeredShare -= weight * leader.answeredShare;
}

/**
 * Whether more than half of all requests get no response. A bare majority then rarely suffices, so the leader should
 * send to all followers.
 */
export function linksAreLossy(leader: LeaderState): boolean {
  return leader.answeredShare < 0.5;
}
