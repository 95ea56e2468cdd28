// Steps that test client requests during a leader change (§8).
import { durationText, listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, failAsStuck, type Script } from "../attempt.ts";
import type { Cluster } from "../cluster.ts";
import { crash, delayUntil, trackPut } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { put, readAfterPut } from "../staging/requests.ts";
import { settle, startServing } from "../staging/start.ts";
import { BATCH_MS, ELECTION_TIMER_MS, REACTION_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk, type Request } from "../step-client.ts";

/** How long to wait for an incorrect response. A correct replica may not respond at all. */
const ANSWER_WAIT_MS = 500;

/** How often to replace the leader. An isolated leader may step down just as it is replaced, which hides the bug. */
const LEADER_REPLACEMENTS = 3;

const QUEUEING_ADVICE =
  "The protocol allows this, but the client retries immediately. Queue each request until a leader is known, and " +
  "then serve or redirect it.";

export const noLeader: Step = {
  name: "no-leader",
  summary: "a request during an election is answered",
  rule:
    "While no leader is known, a replica can neither serve nor redirect a request (§8). The course's clients never " +
    "retry an unanswered request, so it must not be dropped.",
  symptoms: ["stuck"],
  advice:
    'Queue the requests that arrive while no leader is known, instead of responding with "fail" as in the step ' +
    "`elect`. Serve them when you win the election, or redirect them when you hear from another leader.",
  stricter: "A few unanswered requests cost points in the test configs, but don't fail a run.",
  *run(cluster) {
    const { client } = cluster;
    const { leader, followers, key } = yield* startServing(cluster);
    cluster.kill(leader);
    cluster.connect();
    const campaigns = cluster.traffic.startCounting("campaigns");
    const hasCampaigned = (id: CourseAddress) => campaigns(id) > 0;
    yield* cluster.until(() => followers.every(hasCampaigned), { polling: followers, pollAfterMs: ELECTION_TIMER_MS });
    const candidates = followers.filter(hasCampaigned);
    assume(candidates.length > 0, "No follower appeared to start an election.");
    const requests = candidates.flatMap((id) => [client.put(id), client.get(id, key)]);
    cluster.describe(
      `The leader ${leader} was killed, and all replicas were disconnected. ${listText(candidates)} started an ` +
        "election, and each candidate then received a put and a get.",
    );
    yield* cluster.sleep(REACTION_MS);
    const redirected = requests.filter(({ answer }) => answer?.type === "redirect");
    cluster.heal();
    yield* put(cluster);
    cluster.describe("The network was healed. A leader was elected, and acknowledged a put.");
    cluster.beginTest();
    yield* requireAnswers(cluster, requests);
    const failed = requests.filter(({ answer }) => answer?.type === "fail");
    if (failed.length > 0)
      cluster.notes.push(
        `${failed.length} of ${requests.length} requests got "fail", which can cost points in the test configs. ${QUEUEING_ADVICE}`,
      );
    else if (redirected.length > 0)
      cluster.notes.push(
        `${redirected.length} of ${requests.length} requests were rejected before a leader existed. ${QUEUEING_ADVICE}`,
      );
  },
};

export const heldRequests: Step = {
  name: "held-requests",
  summary: "a deposed leader answers its pending requests",
  rule:
    "In the paper, a client retries after a timeout (§8). The course's clients never do, so the replicas must " +
    "respond to every request.",
  symptoms: ["wrong", "stuck"],
  advice:
    "Keep each request until you have responded to it. When a new leader overwrites the log entry of a pending " +
    "put, redirect that client. Redirect pending gets as soon as you know the new leader.",
  stricter: "A few unanswered requests cost points in the test configs, but don't fail a run.",
  *run(cluster) {
    const { leader, followers, key } = yield* startServing(cluster);
    cluster.cutOff(leader);
    const { request, sentTo } = trackPut(cluster, leader);
    const held = [request, cluster.client.get(leader, key)];
    cluster.describe(`The leader ${leader} was cut off, and then received a put and a get.`);
    const isRejectedAtOnce = yield* cluster.until(() => request.answer, { timeoutMs: ANSWER_WAIT_MS / 5 });
    assume(
      sentTo.size > 0 || !isRejectedAtOnce,
      `${leader} responded to the put immediately, so the put was never pending.`,
    );
    yield* put(cluster, { among: followers });
    cluster.heal();
    cluster.describe("The other replicas elected a leader. The network was healed.");
    cluster.beginTest();
    yield* requireAnswers(cluster, held);
    // Detects an "ok" for a put whose entry was overwritten.
    yield* readAfterPut(cluster, [request].filter(isOk));
  },
};

export const readNewLeader: Step = {
  name: "read-new-leader",
  summary: "a new leader returns its predecessor's last put",
  rule:
    "A new leader has all committed entries, but it does not know which entries are committed until it commits an " +
    "entry from its own term (§8).",
  symptoms: ["wrong"],
  advice:
    "Append a no-op entry after winning an election, and delay gets until that entry is committed and applied. " +
    "Alternatively, append gets to the log, and respond when they are applied.",
  stricter: "The grader rarely reads the latest value immediately after an election.",
  *run(cluster) {
    const { traffic, client } = cluster;
    const { leader, followers, key } = yield* startServing(cluster);
    const last = client.put(leader, { key });
    yield* delayUntil(cluster, { leader, followers }, () => last.answer !== undefined);
    assume(isOk(last), `The leader ${leader} did not acknowledge the put within ${durationText(BATCH_MS)}.`);
    crash(cluster, leader);
    cluster.describe(`The leader ${leader} was killed as it acknowledged a put, and its last messages were lost.`);
    cluster.intercept(({ from, message }) => (traffic.isFromLeader(from, message) ? "hold" : "pass"));
    const heartbeats = traffic.startCounting("heartbeats");
    const successor = yield* cluster.until(() => followers.find((id) => heartbeats(id) > 0), { polling: followers });
    assume(successor, "No other replica appeared to become the leader.");
    const get = client.get(successor, key);
    cluster.describe(
      `${successor} was elected, and received a get for that key before its first AppendEntries was delivered.`,
    );
    cluster.beginTest();
    cluster.stopIntercepting();
    yield* cluster.until(() => get.answer, { timeoutMs: BATCH_MS });
    assume(
      isOk(get) || heartbeats(...cluster.except(successor)) === 0,
      `${successor} lost leadership during the step.`,
    );
    yield* readAfterPut(cluster, [last]);
  },
};

export const readOldLeader: Step = {
  name: "read-old-leader",
  summary: "an isolated replica returns no stale value",
  rule: "Only the leader answers gets, and it first checks with a majority that it has not been deposed (§8).",
  symptoms: ["wrong"],
  advice:
    "Redirect gets on followers. On the leader, delay each get until a majority has acknowledged a heartbeat that " +
    "was sent after the get arrived, or append each get to the log. A leader lease also works, if it expires " +
    "before another leader can be elected.",
  stricter: "The grader's clients rarely write on one side of a partition, and then read on the other.",
  lesson: "stale-read",
  *run(cluster) {
    const { followers, key } = yield* startServing(cluster);
    cluster.beginTest();
    yield* readOverwritten(cluster, { role: "follower", replica: followers[0], key });
    for (let round = 0; round < LEADER_REPLACEMENTS; round++) {
      yield* put(cluster, { key });
      yield* settle(cluster);
      const leader = yield* findLeader(cluster);
      yield* readOverwritten(cluster, { role: "leader", replica: leader, key });
    }
  },
};

/** Keeps sending puts until each of `requests` has a response of any type. */
function* requireAnswers(cluster: Cluster, requests: readonly Request[]): Script {
  const unanswered = () => requests.find(({ answer }) => answer === undefined);
  const elapsedMs = cluster.clock.stopwatch();
  while (unanswered() !== undefined && elapsedMs() < cluster.timeoutMs) {
    yield* put(cluster);
    yield* cluster.until(() => unanswered() === undefined, { timeoutMs: ANSWER_WAIT_MS / 2 });
  }
  const dropped = unanswered();
  if (dropped !== undefined)
    failAsStuck(`After ${durationText(elapsedMs())}, ${dropped.to} still had not responded to the ${dropped.type}.`);
}

/** Isolates a replica, overwrites `key` on the others, reads the key from that replica, and heals the network. */
function* readOverwritten(
  cluster: Cluster,
  { role, replica, key }: { role: string; replica: CourseAddress; key: string },
): Script {
  cluster.cutOff(replica);
  cluster.describe(`The ${role} ${replica} was cut off.`);
  yield* put(cluster, { key, among: cluster.except(replica) });
  const get = cluster.client.get(replica, key);
  cluster.describe(`The other replicas overwrote a key, and ${replica} then received a get for that key.`);
  yield* cluster.until(() => get.answer, { timeoutMs: ANSWER_WAIT_MS });
  cluster.heal();
}
