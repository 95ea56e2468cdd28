// Steps that progress from a key-value store on the leader to a log that is replicated on a majority.
import { listText } from "../../../lab/explain/index.ts";
import { assume, failAsWrong } from "../attempt.ts";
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
    'Keep a map from keys to values. On the leader, respond to a put with "ok" and its "MID", and to a get with ' +
    '"ok", its "MID" and the "value". A later put to the same key replaces the value. Send each response without ' +
    "waiting for another request. For now, the leader may respond immediately. Later steps change this for puts " +
    "(`minority-waits`) and for gets (`read-new-leader` and `read-old-leader`).",
  stricter: "The grader tolerates a few unanswered requests at the end of a run.",
  *run(cluster) {
    const { leader } = yield* startElected(cluster);
    assumeSameLeader(cluster, leader);
    cluster.describe("A leader was elected. A client started writing and reading two keys.");
    cluster.beginTest();
    const first = yield* put(cluster);
    const second = yield* put(cluster);
    yield* read(cluster, [first, second]);
    cluster.describe("The client began to overwrite the first key, and to read both again.");
    yield* put(cluster, { key: first.key });
    yield* read(cluster, [first, second]);
    const last = cluster.client.put(yield* findLeader(cluster));
    cluster.describe(`The leader ${last.to} received one last put.`);
    yield* requireAnswer(cluster, last);
  },
};

export const minorityWaits: Step = {
  name: "minority-waits",
  summary: "a put without a majority is not acknowledged",
  rule: "An entry is committed once a majority has stored it. Only then does the leader apply it and answer (§5.3).",
  symptoms: ["wrong"],
  advice:
    "Append each put to a log, and send its key and value to the followers, which acknowledge it. Track each " +
    "follower's highest acknowledged index (matchIndex), so that no follower counts twice. Respond to a put once " +
    "three of the five replicas have its entry.",
  stricter:
    "The grader detects a premature response only if the put is then lost and a client happens to read its key.",
  *run(cluster) {
    const { leader, followers } = yield* startServing(cluster);
    const [follower] = followers;
    // A leader whose lease has expired may append nothing until a majority responds. This put renews the lease.
    yield* put(cluster);
    cluster.cutOff(leader, follower);
    const { request, sentTo } = trackPut(cluster, leader);
    const puts = [request, cluster.client.put(leader), cluster.client.put(leader)];
    cluster.describe(`The leader ${leader} could reach only ${follower}, and then received three puts.`);
    cluster.beginTest();
    yield* cluster.until(() => puts.some(isOk) || sentTo.has(follower), { timeoutMs: BATCH_MS });
    if (yield* cluster.until(() => puts.some(isOk), { timeoutMs: RECOUNT_MS }))
      failAsWrong(`A put got "ok", although at most two of the five replicas could have stored it.`);
    assume(
      sentTo.has(follower),
      `The tester could not find the first put in any message from ${leader} to ${follower}.`,
    );
  },
};

export const majoritySuffices: Step = {
  name: "majority-suffices",
  summary: "three of five replicas keep serving",
  rule: "A request completes as soon as a majority has responded. The leader belongs to that majority (§2, §5.3).",
  symptoms: ["stuck"],
  advice:
    "Commit an entry as soon as two followers have acknowledged it. Together with the leader they form a majority, " +
    "so don't wait for the others.",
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
  summary: "puts survive a leader crash",
  rule: "A new leader has the committed entries of earlier leaders, and its store reflects all of them, in log order (§5.3).",
  symptoms: ["wrong", "stuck"],
  advice:
    "Include the key and the value in each entry. A new leader keeps its log, and reinitializes nextIndex and " +
    "matchIndex for each follower. It must not skip any entry when it applies its log. A follower may apply " +
    "entries as it learns the leader's commit index, or wait until it becomes the leader.",
  *run(cluster) {
    const { key } = yield* startServing(cluster);
    const puts = [yield* put(cluster, { key }), ...(yield* putSeveral(cluster, 2))];
    yield* put(cluster);
    yield* settle(cluster);
    const leader = yield* findLeader(cluster);
    cluster.kill(leader);
    cluster.describe(
      `Several puts were acknowledged. The leader ${leader} had time to send heartbeats, and was then killed.`,
    );
    cluster.beginTest();
    yield* readAfterPut(cluster, puts);
  },
};
