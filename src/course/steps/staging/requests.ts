// Requests that must succeed. They follow redirects, and are retried after a timeout.
import { count, durationText, listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, failAsStuck, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { isOk, type Request } from "../step-client.ts";
import { watchLeader } from "./leaders.ts";

/** A request is retried after RESPONSE_TIMEOUT_MS without a response, or BACKOFF_MS after a redirect or failure. */
const RESPONSE_TIMEOUT_MS = 300;
const BACKOFF_MS = 30;

type Keyed = Pick<Request, "key">;

/** Puts a value, by default under a new key, and returns the request that was acknowledged. Uses only `among`. */
export function* put(
  cluster: Cluster,
  { key = cluster.client.newKey(), among = cluster.running }: { key?: string; among?: Group } = {},
): Script<Request> {
  return yield* retryUntilOk(cluster, among, (to) => cluster.client.put(to, { key }));
}

/** Puts `total` new keys, one after the other. */
export function* putSeveral(cluster: Cluster, total: number, among: Group = cluster.running): Script<Request[]> {
  const puts: Request[] = [];
  while (puts.length < total) puts.push(yield* put(cluster, { among }));
  return puts;
}

/** Reads keys, and returns the gets that were answered. The client fails the step if a value is wrong. */
export function* read(cluster: Cluster, puts: readonly Keyed[], among: Group = cluster.running): Script<Request[]> {
  const gets: Request[] = [];
  for (const { key } of puts) gets.push(yield* retryUntilOk(cluster, among, (to) => cluster.client.get(to, key)));
  return gets;
}

/** Reads keys after one more put. The put commits a new leader's older entries, so the step does not depend on §8. */
export function* readAfterPut(
  cluster: Cluster,
  puts: readonly Keyed[],
  among: Group = cluster.running,
): Script<Request[]> {
  yield* put(cluster, { among });
  return yield* read(cluster, puts, among);
}

/** Waits for the leader's response to a request. As in the course, there is no retry. No other request is sent. */
export function* requireAnswer(cluster: Cluster, request: Request): Script {
  const { to: leader, type } = request;
  const isDeposed = watchLeader(cluster, leader);
  const isReplaced = () => isDeposed() || (cluster.traffic.latestLeader(cluster.running) ?? leader) !== leader;
  yield* cluster.until(() => request.answer ?? isReplaced());
  if (request.answer !== undefined) return;
  assume(!isReplaced(), `${leader} lost leadership during the step.`);
  failAsStuck(
    `The ${type} received no response within ${durationText(cluster.timeoutMs)}. No other request was sent in that ` +
      "time.",
  );
}

/** Whether every request has a response whose `leader` field is this leader. */
export function areServedBy(leader: CourseAddress, requests: readonly Request[]): boolean {
  return requests.every(({ answer }) => answer?.leader === leader);
}

/** Describes the response to a request, such as "a redirect to 0002" or "no response". */
export function answerText({ answer }: Request): string {
  if (answer === undefined) return "no response";
  return answer.type === "redirect" ? `a redirect to ${answer.leader}` : `"${answer.type}"`;
}

function* retryUntilOk(cluster: Cluster, among: Group, send: (to: CourseAddress) => Request): Script<Request> {
  const elapsedMs = cluster.clock.stopwatch();
  const sent: Request[] = [];
  while (elapsedMs() < cluster.timeoutMs) {
    const leader = cluster.traffic.latestLeader(among);
    const request = send(nextTarget(cluster, { among, leader, last: sent.at(-1) }));
    sent.push(request);
    const hasAnswerOrNewLeader = () => request.answer !== undefined || cluster.traffic.latestLeader(among) !== leader;
    yield* cluster.until(() => hasAnswerOrNewLeader() || sent.some(isOk), { timeoutMs: RESPONSE_TIMEOUT_MS });
    const served = yield* cluster.until(() => sent.find(isOk), { timeoutMs: BACKOFF_MS });
    if (served !== undefined) return served;
  }
  const answers = [...Map.groupBy(sent, answerText)].map(([text, { length }]) => `${length} got ${text}`);
  const tries = `A client sent a ${sent[0]?.type} ${count(sent.length, "time")} in ${durationText(cluster.timeoutMs)}`;
  return failAsStuck(`${tries}, and got no "ok": ${listText(answers)}.`);
}

/** Chooses the last redirect's target, or else the leader unless it was just tried, or else a random replica. */
function nextTarget(
  { random }: Cluster,
  { among, leader, last }: { among: Group; leader: CourseAddress | undefined; last: Request | undefined },
): CourseAddress {
  const untried = among.filter((id) => id !== last?.to);
  return untried.find((id) => id === last?.answer?.leader) ?? untried.find((id) => id === leader) ?? random.pick(among);
}
