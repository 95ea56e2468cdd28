// The steps in which a leader repairs the log of a follower (§5.3).
import { durationText, listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { awaitSent, countAppended, strandPuts, trackPut } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { repairAndElect } from "../staging/repair.ts";
import { areServedBy, put, putSeveral, read, readAfterPut, requireAnswer } from "../staging/requests.ts";
import { settle, startServing } from "../staging/start.ts";
import { BATCH_MS, REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk, type Request } from "../step-client.ts";

/** With keys, values and MIDs as in the course, this many entries exceed a datagram's 65,507 bytes. */
const MANY_PUTS = 700;

/** The number of puts to send at once. A leader with a long batching delay is sent the larger number. */
const CONCURRENT_PUTS = { usual: 14, batching: 50 };

export const catchUp: Step = {
  name: "catch-up",
  summary: "a follower gets the entries that it missed",
  rule:
    "A follower rejects AppendEntries unless its log contains the entry that precedes the new entries. The leader " +
    "then retries from an earlier index (§5.3).",
  symptoms: ["wrong", "stuck", "exited"],
  advice:
    "Send prevLogIndex and prevLogTerm in each AppendEntries request, and check both on the follower. Keep a " +
    "nextIndex for each follower, and a matchIndex that starts at 0. After a rejection, decrease nextIndex and " +
    "resend the entries from there.",
  lesson: "log-repair",
  *run(cluster) {
    const { followers, key } = yield* startServing(cluster);
    const [lagging, isolated] = followers;
    const among = cluster.except(lagging, isolated);
    cluster.connect(among);
    cluster.describe(`The followers ${lagging} and ${isolated} were cut off.`);
    const puts = [yield* put(cluster, { key, among }), ...(yield* putSeveral(cluster, 4, among))];
    cluster.describe("The other replicas acknowledged five puts.");
    const leader = yield* findLeader(cluster, among);
    // Keep the old leader as a voter. It has no entries from the next term, so it votes even for a log with a gap.
    const majority = cluster.except(leader, isolated);
    cluster.connect(majority);
    cluster.describe(
      `The leader ${leader} was cut off, and ${lagging} was reconnected. Every majority now needed ${lagging}.`,
    );
    cluster.beginTest();
    yield* electAndRead(cluster, { replica: lagging, majority, puts });
  },
};

export const lostMessages: Step = {
  name: "lost-messages",
  summary: "lost appends and replies are retried",
  rule:
    "The leader retries AppendEntries until the follower has stored the entries (§5.3). A follower ignores entries " +
    "that it already has (§5.5).",
  symptoms: ["wrong", "stuck"],
  advice:
    "With each heartbeat, resend the entries that the follower has not acknowledged. On the follower, store each " +
    "entry at its index so that a duplicate changes nothing, and acknowledge duplicates too.",
  stricter:
    "The grader sends another put right away, which may cause the lost entry to be resent. This step sends no " +
    "further request.",
  *run(cluster) {
    yield* startServing(cluster);
    cluster.beginTest();
    const retried = [yield* putThroughOutage(cluster, "appends"), yield* putThroughOutage(cluster, "replies")];
    cluster.intercept(() => (cluster.random.chance(0.15) ? "lose" : "pass"));
    cluster.describe("A client started sending ten puts while 15% of the messages were dropped.");
    const puts = yield* putSeveral(cluster, 10);
    cluster.stopIntercepting();
    const leader = yield* findLeader(cluster);
    cluster.kill(leader);
    cluster.describe(`Message loss stopped, and the leader ${leader} was killed.`);
    yield* readAfterPut(cluster, [...retried.filter(isOk), ...puts]);
  },
};

export const longCatchUp: Step = {
  name: "long-catch-up",
  summary: `a follower catches up on ${MANY_PUTS} entries`,
  rule:
    "The leader brings a follower up to date, no matter how far behind it is. A rejection can include the " +
    "follower's last index, so that the leader can skip back many entries at once (§5.3).",
  symptoms: ["stuck", "exited"],
  advice:
    "Limit the number of entries per AppendEntries request: a datagram holds at most 65,507 bytes, and your " +
    "receive buffer must be that large. On macOS, a socket sends at most 9,216 bytes until you raise its send " +
    "buffer (SO_SNDBUF). Include the follower's last index in each rejection. Send the next request as soon as the " +
    "reply arrives, instead of waiting for the next heartbeat. If the follower rejects every request, check that " +
    "prevLogTerm is the term of the entry at prevLogIndex.",
  stricter: "The grader's runs have about 400 puts at most, and its partitions last a few seconds.",
  *run(cluster) {
    const [lagging] = (yield* startServing(cluster)).followers;
    const among = cluster.except(lagging);
    cluster.timeoutMs *= 2;
    cluster.cutOff(lagging);
    cluster.describe(`${lagging} was cut off, and clients started sending ${MANY_PUTS} puts, several at a time.`);
    cluster.beginTest();
    const puts = yield* putMany(cluster, among);
    const leader = yield* findLeader(cluster, among);
    const follower = cluster.random.pick(cluster.except(lagging, leader));
    cluster.kill(leader, follower);
    cluster.heal();
    cluster.describe(
      `The leader ${leader} and ${follower} were killed, and ${lagging} was reconnected. Every majority now needed ` +
        `${lagging}.`,
    );
    yield* readAfterPut(cluster, [...puts.slice(0, 1), ...puts.slice(-1)]);
  },
};

export const conflict: Step = {
  name: "conflict",
  summary: "a deposed leader's uncommitted entries are replaced",
  rule:
    "If an existing entry has the same index as a new entry but a different term, the follower deletes the " +
    "existing entry and all that follow it (§5.3, Figure 2).",
  symptoms: ["wrong", "stuck", "exited"],
  advice:
    "On a follower, reject AppendEntries if the term of your entry at prevLogIndex differs from prevLogTerm. " +
    "Otherwise, compare each new entry's term with your entry at the same index. At the first mismatch, truncate " +
    "your log and append the remaining entries. Apply only committed entries, and never advance your commit index " +
    "beyond the entries that you have checked.",
  stricter: "The grader detects an incorrect log only if that replica happens to become the leader later.",
  lesson: "log-repair",
  *run(cluster) {
    const { leader: oldLeader, followers, key, otherKey } = yield* startServing(cluster);
    const [follower, ...among] = followers;
    const stranded = yield* strandPuts(cluster, { leader: oldLeader, follower, total: 3, key: otherKey });
    // More puts than the old leader has, so that the step doesn't depend on the rule of older-log.
    const puts = [yield* put(cluster, { key, among }), ...(yield* putSeveral(cluster, 5, among))];
    const leader = yield* findLeader(cluster, among);
    cluster.describe(`The other three elected ${leader}, and acknowledged six puts.`);
    // This leader's nextIndex is exactly where the logs diverge. Force a new leader, which must search for that index.
    const others = among.filter((id) => id !== leader);
    cluster.connect([oldLeader, ...others]);
    cluster.describe(
      `${leader} was cut off, and ${oldLeader} was connected to ${listText(others)}, which needed it for a majority.`,
    );
    cluster.beginTest();
    const hasEntries = countAppended(stranded) > 0;
    yield* electAndRead(cluster, { replica: oldLeader, majority: [oldLeader, ...others], puts });
    assume(hasEntries, `The tester could not find a put in any message from ${oldLeader} while it was cut off.`);
    const [get] = yield* read(cluster, [{ key: otherKey }]);
    const returnedPut = stranded.find(({ request }) => request.value === get?.answer?.value);
    if (returnedPut === undefined) return;
    // This is correct only if the put was proposed again, in which case the other replicas have it too.
    cluster.kill(oldLeader);
    cluster.heal();
    cluster.describe(
      `${oldLeader} returned the value of a put that it received while it was cut off. It was then killed.`,
    );
    yield* readAfterPut(cluster, [returnedPut.request]);
  },
};

/** Commits a put on a `majority` that includes `replica`, makes that replica the leader, and reads the keys from it. */
function* electAndRead(
  cluster: Cluster,
  { replica, majority, puts }: { replica: CourseAddress; majority: Group; puts: readonly Request[] },
): Script {
  yield* repairAndElect(cluster, replica, majority);
  cluster.describe(
    `Another put was acknowledged. A client then began to read the keys, with ${replica} as the leader.`,
  );
  const gets = yield* readAfterPut(cluster, puts);
  assume(areServedBy(replica, gets), `${replica} was replaced before it had answered the gets.`);
}

/** Sends one put, and drops its first appends or their replies. The put must complete without any further request. */
function* putThroughOutage(cluster: Cluster, lost: "appends" | "replies"): Script<Request> {
  yield* settle(cluster);
  const leader = yield* findLeader(cluster);
  const tracked = trackPut(cluster, leader);
  const { request, sentTo } = tracked;
  const silenced = new Set<CourseAddress>();
  cluster.intercept(({ from, to }) => {
    const [leaderEnd, follower] = lost === "appends" ? [from, to] : [to, from];
    if (leaderEnd !== leader || !sentTo.has(follower)) return "pass";
    silenced.add(follower);
    return "lose";
  });
  yield* awaitSent(cluster, tracked);
  const isLost = yield* cluster.until(() => silenced.size === sentTo.size, { timeoutMs: BATCH_MS });
  assume(isLost, "Not every follower replied to the AppendEntries request.");
  yield* cluster.sleep(ROUND_TRIP_MS);
  cluster.stopIntercepting();
  cluster.describe(
    `The leader ${leader} received a put, and the first ${lost} for it were lost. All later messages arrived.`,
  );
  yield* requireAnswer(cluster, request);
  return request;
}

/** Returns at least MANY_PUTS acknowledged puts. */
function* putMany(cluster: Cluster, among: Group): Script<Request[]> {
  const elapsedMs = cluster.clock.stopwatch();
  const puts: Request[] = [];
  let batchSize = CONCURRENT_PUTS.usual;
  while (puts.length < MANY_PUTS) {
    const progress = `Only ${puts.length} puts were acknowledged in ${durationText(elapsedMs())}.`;
    assume(elapsedMs() < 2 * cluster.timeoutMs, progress);
    const leader = yield* findLeader(cluster, among);
    const batch = Array.from({ length: batchSize }, () => cluster.client.put(leader));
    const isPrompt = yield* cluster.until(() => batch.some(isOk), { timeoutMs: REACTION_MS });
    batchSize = isPrompt ? CONCURRENT_PUTS.usual : CONCURRENT_PUTS.batching;
    yield* cluster.until(() => batch.every(isOk), { timeoutMs: 2 * REACTION_MS });
    if (!batch.every(isOk)) puts.push(yield* put(cluster, { among }));
    puts.push(...batch.filter(isOk));
  }
  return puts;
}
