// Entries from outside: puts whose path to the followers is observed, and entries that their leader can't commit.
import { count } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { confirm, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import type { Request } from "../step-client.ts";
import { LARGE_VALUE_LENGTH } from "../traffic.ts";
import { BATCH_MS, REACTION_MS, ROUND_TRIP_MS } from "./times.ts";

/** An observed put. If a leader sends its value, it has the entry in its log. */
export interface TrackedPut {
  readonly request: Request;
  /** The replicas to which its receiver has sent the value so far, whether or not it arrived. */
  readonly sentTo: ReadonlySet<CourseAddress>;
}

/** Sends a put to the leader. If its messages are encoded, the value is large enough to show in their size. */
export function trackPut(cluster: Cluster, leader: CourseAddress, key?: string): TrackedPut {
  const length = cluster.traffic.showsValues ? undefined : LARGE_VALUE_LENGTH;
  return track(cluster, cluster.client.put(leader, { key, length }));
}

/** Waits until the leader has sent the put's value to a follower. */
export function* awaitSent(cluster: Cluster, { request, sentTo }: TrackedPut): Script {
  const isSent = yield* cluster.until(() => sentTo.size > 0, { timeoutMs: BATCH_MS });
  confirm(isSent, `No message of ${request.to} was seen to carry the put.`);
}

/** The options of `strandPuts`. */
interface Stranding {
  readonly leader: CourseAddress;
  /** It stays with the leader, which may send new entries only to a follower that replies. */
  readonly follower: CourseAddress;
  readonly total: number;
  /** The key of the first put. The others have new keys. */
  readonly key?: string;
}

/**
 * Cuts the leader off with one follower, and gives it puts that it can't commit.
 *
 * The puts arrive right after an earlier one has committed, so the leader has a lease and no batch in flight. Some
 * leaders then send the first put alone, and wait for its commit. So in every second attempt, the puts arrive just
 * before the earlier one's confirmations, and leave as one batch. That order is harder to hit on a busy machine.
 */
export function* strandPuts(cluster: Cluster, { leader, follower, total, key }: Stranding): Script<TrackedPut[]> {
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

/** The number of these puts that the leader has been seen to hold in its log. It appends them in order. */
export function countAppended(puts: readonly TrackedPut[]): number {
  return puts.findLastIndex(({ sentTo }) => sentTo.size > 0) + 1;
}

/**
 * Delays the leader's messages to `followers` until `isDone`, which it returns. The last ones stay held: see `crash`.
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

/** Kills a replica, loses its held messages, and connects all others. */
export function crash(cluster: Cluster, replica: CourseAddress): void {
  cluster.cutOff(replica);
  cluster.stopIntercepting();
  cluster.kill(replica);
  cluster.heal();
}

/** Observes where the replica that got a put sends its value. */
export function track({ traffic }: Cluster, request: Request): TrackedPut {
  return { request, sentTo: traffic.track(request.to, request.value) };
}
