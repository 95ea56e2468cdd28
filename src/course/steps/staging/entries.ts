// Helpers that track the replication of a put, and create log entries that a leader cannot commit.
import { count } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import type { Request } from "../step-client.ts";
import { LARGE_VALUE_LENGTH } from "../traffic.ts";
import { BATCH_MS, REACTION_MS, ROUND_TRIP_MS } from "./times.ts";

/** A put whose replication is tracked. A leader that sends the put's value must have the entry in its log. */
export interface TrackedPut {
  readonly request: Request;
  /** The replicas to which its receiver has sent the value so far, whether or not it arrived. */
  readonly sentTo: ReadonlySet<CourseAddress>;
}

/** Sends a tracked put to the leader. If messages are encoded, uses a value large enough to detect by message size. */
export function trackPut(cluster: Cluster, leader: CourseAddress, key?: string): TrackedPut {
  const length = cluster.traffic.showsValues ? undefined : LARGE_VALUE_LENGTH;
  return track(cluster, cluster.client.put(leader, { key, length }));
}

/** Waits until the leader has sent the put's value to a follower. */
export function* awaitSent(cluster: Cluster, { request, sentTo }: TrackedPut): Script {
  const isSent = yield* cluster.until(() => sentTo.size > 0, { timeoutMs: BATCH_MS });
  assume(isSent, `The tester could not find the put in any message from ${request.to}.`);
}

/** The options of `strandPuts`. */
interface StrandOptions {
  readonly leader: CourseAddress;
  /** The follower that stays connected, because some leaders send new entries only to a follower that replies. */
  readonly follower: CourseAddress;
  readonly total: number;
  /** The key of the first put. The others have new keys. */
  readonly key?: string;
}

/**
 * Partitions the leader and one follower from the others, and sends the leader puts that it cannot commit.
 *
 * The puts arrive right after an earlier put has committed, so the leader has a lease and no batch in flight. Some
 * leaders then replicate only the first put, and wait for it to commit. So in every second attempt, the puts arrive
 * just before the earlier put's acknowledgements, and are replicated as one batch. That timing is harder to achieve on
 * a busy machine.
 */
export function* strandPuts(cluster: Cluster, { leader, follower, total, key }: StrandOptions): Script<TrackedPut[]> {
  const { client } = cluster;
  const earlier = client.put(leader);
  if (cluster.attempt % 2 === 1) {
    yield* cluster.until(() => earlier.answer, { timeoutMs: 2 * REACTION_MS });
  } else {
    cluster.intercept(({ to }) => (to === leader ? "hold" : "pass"));
    yield* cluster.sleep(ROUND_TRIP_MS);
  }
  const keys = Array.from({ length: total - 1 }, (_, at) => (at === 0 ? key : undefined));
  const puts = [...keys.map((one) => track(cluster, client.put(leader, { key: one }))), trackPut(cluster, leader)];
  cluster.stopIntercepting();
  cluster.cutOff(leader, follower);
  cluster.describe(
    `The leader ${leader} could reach only ${follower}, and got ${count(total, "put")} that it could not commit.`,
  );
  return puts;
}

/** Returns how many of these puts are known to be in the leader's log, given that it appends them in order. */
export function countAppended(puts: readonly TrackedPut[]): number {
  return puts.findLastIndex(({ sentTo }) => sentTo.size > 0) + 1;
}

/**
 * Delays each message from the leader to `followers` until `isDone` returns true. Returns false after a timeout. The
 * last messages remain undelivered, so that `crash` can drop them.
 */
export function* delayUntil(
  cluster: Cluster,
  { leader, followers }: { leader: CourseAddress; followers: Group },
  isDone: () => boolean,
): Script<boolean> {
  cluster.intercept(({ from, to }) => (from === leader && followers.includes(to) ? "hold" : "pass"));
  const elapsedMs = cluster.clock.stopwatch();
  while (!isDone() && elapsedMs() < BATCH_MS) {
    cluster.release(ROUND_TRIP_MS);
    yield;
  }
  return isDone();
}

/** Kills a replica, drops its delayed messages, and reconnects all other replicas. */
export function crash(cluster: Cluster, replica: CourseAddress): void {
  cluster.cutOff(replica);
  cluster.stopIntercepting();
  cluster.kill(replica);
  cluster.heal();
}

/** Tracks the peers to which the receiver of a put sends its value. */
export function track({ traffic }: Cluster, request: Request): TrackedPut {
  return { request, sentTo: traffic.track(request.to, request.value) };
}
