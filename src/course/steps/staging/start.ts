// Common setup for steps: waiting for hello messages, electing a leader, and storing initial keys.
import { assert } from "../../../base/index.ts";
import { durationText, listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { failAsWrong, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { awaitLeader, findLeader } from "./leaders.ts";
import { put } from "./requests.ts";
import { ROUND_TRIP_MS } from "./times.ts";

/** The leader, and its four followers in random order. */
export interface Roles {
  readonly leader: CourseAddress;
  readonly followers: readonly [CourseAddress, CourseAddress, CourseAddress, CourseAddress];
}

/** Enough for five JVMs on a busy machine. */
export const HELLO_TIMEOUT_MS = 30_000;

/** The course's clients begin after this time, so a replica may expect no request before its first election. */
export const START_WAIT_MS = 5000;

/** The longest wait for heartbeats, which an idle leader need not send. */
const SETTLE_MS = 2500;

/** A leader without timers sends heartbeats only if requests wake it before its followers time out. */
const SETTLE_POLL_MS = 120;

/** Waits until all replicas have said hello. */
export function* awaitHellos(cluster: Cluster): Script {
  const silent = () => cluster.except(...cluster.listening);
  if (yield* cluster.until(() => silent().length === 0, { timeoutMs: HELLO_TIMEOUT_MS })) return;
  failAsWrong(`${listText(silent())} sent no hello within ${durationText(HELLO_TIMEOUT_MS)}.`);
}

/** Waits for the first leader. If the election is slow, raises the cluster's progress timeout accordingly. */
export function* startElected(cluster: Cluster): Script<Roles> {
  const { traffic, running } = cluster;
  yield* awaitHellos(cluster);
  const elapsedMs = cluster.clock.stopwatch();
  const hasLeader = () =>
    traffic.latestLeader(running) ?? running.some((id) => (traffic.leaderReportedBy(id) ?? id) !== id);
  yield* cluster.until(hasLeader, { timeoutMs: START_WAIT_MS });
  const leader = yield* awaitLeader(cluster);
  cluster.timeoutMs = Math.max(cluster.timeoutMs, 2 * elapsedMs());
  return assignRoles(cluster, leader);
}

/** Waits for a leader, stores two keys, and gives the followers time to apply them. */
export function* startServing(cluster: Cluster): Script<Roles & Readonly<Record<"key" | "otherKey", string>>> {
  const { leader } = yield* startElected(cluster);
  // This put shows whether values can be found in the messages.
  cluster.traffic.track(leader, cluster.client.put(leader).value);
  const { key } = yield* put(cluster);
  const { key: otherKey } = yield* put(cluster);
  // Some leaders announce a commit only with the next entry.
  yield* put(cluster);
  cluster.pollKey = otherKey;
  yield* settle(cluster);
  return { ...assignRoles(cluster, yield* findLeader(cluster)), key, otherKey };
}

/** Waits for two heartbeats, which bring the followers the last entries and the commit index. */
export function* settle(cluster: Cluster, among: Group = cluster.running): Script {
  const polling = [yield* findLeader(cluster, among)];
  const heartbeats = cluster.traffic.startCounting("heartbeats");
  yield* cluster.until(() => heartbeats(...among) >= 2, { timeoutMs: SETTLE_MS, polling, pollAfterMs: SETTLE_POLL_MS });
  yield* cluster.sleep(ROUND_TRIP_MS);
}

/** The roles of five running replicas. */
export function assignRoles(cluster: Cluster, leader: CourseAddress): Roles {
  const [a, b, c, d] = cluster.random.shuffle(cluster.except(leader));
  assert(a !== undefined && b !== undefined && c !== undefined && d !== undefined, "five replicas run");
  return { leader, followers: [a, b, c, d] };
}
