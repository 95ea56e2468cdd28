// Steps that progress from a key-value store on the leader to a log that is replicated on a majority.
import { listText } from "../../../lab/explain/index.ts";
import { confirm, wrong } from "../attempt.ts";
import { trackPut } from "../staging/entries.ts";
import { assumeSameLeader, findLeader } from "../staging/leaders.ts";
import { put, putSeveral, read, readAfterPut, requireAnswer } from "../staging/requests.ts";
import { settle, startElected, startServing } from "../staging/start.ts";
import { BATCH_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk } from "../step-client.ts";

/** Long enough for a buggy leader to count the same follower's acknowledgement several times. */
const RECOUNT_MS = 1000;

export const store: Step = {
  name: "store",
  summary: "a get returns the last put",
  rule: "The leader executes each request on its state machine, and returns the result to the client (§5.3).",
  symptoms: ["wrong", "stuck", "protocol"],
  advice:
    'Keep a map from keys to values. On the leader, answer a put with "ok" and its "MID", and a get with "ok", its ' +
    '"MID" and the "value". A later put of a key replaces the earlier value. An answer must not wait for the next ' +
    "request. For now the leader may answer at once: `minority-waits` ends that for puts, and `read-new-leader` and " +
    "`read-old-leader` for gets.",
  stricter: "The grader tolerates a few unanswered requests at the end of a run.",
  *run(cluster) {
    const { leader } = yield* startElected(cluster);
    assumeSameLeader(cluster, leader);
    cluster.describe("A leader was elected. A client began to put two keys, and to read them.");
    cluster.beginTest();
    const first = yield* put(cluster);
    const second = yield* put(cluster);
    yield* read(cluster, [first, second]);
    cluster.describe("The client began to overwrite the first key, and to read both again.");
    yield* put(cluster, { key: first.key });
    yield* read(cluster, [first, second]);
    const last = cluster.client.put(yield* findLeader(cluster));
    cluster.describe(`The leader ${last.to} was sent one last put.`);
    yield* requireAnswer(cluster, last);
  },
};

export const minorityWaits: Step = {
  name: "minority-waits",
  summary: "a put on two of five is not acknowledged",
  rule: "An entry is committed once a majority has stored it. Only then does the leader apply it and answer (§5.3).",
  symptoms: ["wrong"],
  advice:
    "Append each put to a log, and send its key and value to the followers, which confirm it. Keep the highest confirmed " +
    "index per follower, so that none counts twice. Answer a put when three of five have its entry.",
  stricter: "The grader notices an early answer only if the put is then lost, and a client happens to read it.",
  *run(cluster) {
    const { leader, followers } = yield* startServing(cluster);
    const [follower] = followers;
    cluster.cutOff(leader, follower);
    const { request, sentTo } = trackPut(cluster, leader);
    const puts = [request, cluster.client.put(leader), cluster.client.put(leader)];
    cluster.describe(`The leader ${leader} could reach only ${follower}, and was then sent three puts.`);
    cluster.beginTest();
    yield* cluster.until(() => puts.some(isOk) || sentTo.has(follower), { timeoutMs: BATCH_MS });
    if (yield* cluster.until(() => puts.some(isOk), { timeoutMs: RECOUNT_MS }))
      wrong(`A put got "ok", although at most two of the five replicas can have it.`);
    confirm(sentTo.has(follower), `No message of ${leader} to ${follower} was seen to carry the first put.`);
  },
};

export const majoritySuffices: Step = {
  name: "majority-suffices",
  summary: "three of five keep serving",
  rule: "A request completes as soon as a majority has responded. The leader belongs to that majority (§2, §5.3).",
  symptoms: ["stuck"],
  advice:
    "Commit an entry when two followers have confirmed it: with the leader, that makes three. Wait for no others.",
  *run(cluster) {
    const { leader, followers } = yield* startServing(cluster);
    assumeSameLeader(cluster, leader);
    const victims = followers.slice(0, 2);
    cluster.kill(...victims);
    cluster.describe(`The followers ${listText(victims)} were killed, which left the leader and two followers.`);
    cluster.beginTest();
    yield* read(cluster, yield* putSeveral(cluster, 3));
  },
};

export const survive: Step = {
  name: "survive",
  summary: "puts outlive their leader",
  rule: "A new leader has the committed entries of earlier leaders, and its store reflects all of them, in log order (§5.3).",
  symptoms: ["wrong", "stuck"],
  advice:
    "Send the key and the value in each entry. A new leader continues its log, and sets up its indexes for the " +
    "followers again. It must skip no entry when it applies its log. A follower may apply entries as it learns the " +
    "leader's commit index, or leave that until it leads.",
  *run(cluster) {
    const { key } = yield* startServing(cluster);
    const puts = [yield* put(cluster, { key }), ...(yield* putSeveral(cluster, 2))];
    yield* put(cluster);
    yield* settle(cluster);
    const leader = yield* findLeader(cluster);
    cluster.kill(leader);
    cluster.describe(
      `Several puts were acknowledged. The leader ${leader} had time for heartbeats, and was then killed.`,
    );
    cluster.beginTest();
    yield* readAfterPut(cluster, puts);
  },
};
