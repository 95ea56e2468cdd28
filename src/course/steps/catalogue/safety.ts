// The steps in which a wrong election or a wrong commit loses an acknowledged put (§5.4).
import { count, listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { confirm, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { countAppended, crash, delayUntil, strandPuts, type TrackedPut } from "../staging/entries.ts";
import { campaignFirst, elect, findLeader } from "../staging/leaders.ts";
import { areServedBy, put, putSeveral, readAfterPut } from "../staging/requests.ts";
import { settle, startServing } from "../staging/start.ts";
import { BATCH_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk } from "../step-client.ts";

export const shorterLog: Step = {
  name: "shorter-log",
  summary: "a candidate that missed puts loses",
  rule: "A voter refuses a candidate whose log is less up-to-date than its own (§5.4.1).",
  symptoms: ["wrong", "exited"],
  advice:
    "Send the index and the term of the last entry with each vote request. If the last terms are equal, refuse a " +
    "candidate whose log is shorter than yours. Adopt its higher term all the same, but don't reset your timer.",
  stricter: "A lagging replica campaigns first only by chance in the configs.",
  *run(cluster) {
    const { followers, key } = yield* startServing(cluster);
    const [lagging] = followers;
    const among = cluster.except(lagging);
    cluster.cutOff(lagging);
    cluster.describe(`The follower ${lagging} was cut off.`);
    const puts = [yield* put(cluster, { key, among }), ...(yield* putSeveral(cluster, 2, among))];
    yield* settle(cluster, among);
    const leader = yield* findLeader(cluster, among);
    cluster.kill(leader);
    cluster.describe(`The others acknowledged three puts. Then the leader ${leader} was killed.`);
    yield* challenge(cluster, lagging, puts);
  },
};

export const olderLog: Step = {
  name: "older-log",
  summary: "a longer log of an older term loses",
  rule:
    "Of two logs, the one whose last entry has the higher term is more up-to-date. The length decides only between " +
    "equal terms (§5.4.1).",
  symptoms: ["wrong", "exited"],
  advice:
    "Before you vote, compare the terms of the two last entries, not the current terms. Then compare the lengths.",
  stricter: "The grader's partitions seldom leave a longer log with the minority.",
  lesson: "log-repair",
  *run(cluster) {
    const { client, traffic } = cluster;
    const { leader: old, followers, key } = yield* startServing(cluster);
    const [follower, ...majority] = followers;
    const stranded = yield* strandPuts(cluster, { leader: old, follower, total: 30 });
    const earlier = client.requests.length;
    const campaigns = traffic.count("campaigns");
    yield* cluster.until(() => traffic.latestLeader(majority), { timeoutMs: BATCH_MS });
    const acknowledged = yield* put(cluster, { key, among: majority });
    const leader = traffic.latestLeader(majority);
    confirm(leader, "None of the other three was seen to lead.");
    cluster.kill(leader);
    cluster.describe(`The other three elected ${leader}, and acknowledged a put. Then ${leader} was killed.`);
    // Each election may have added an entry, and so may each request that was not rejected.
    const accepted = client.requests.slice(earlier).filter((request) => isOk(request) || request.answer === undefined);
    const entriesMax = campaigns(...majority) + accepted.length;
    const entries = countAppended(stranded);
    yield* challenge(cluster, old, [acknowledged]);
    const seen = `${old} was seen to send ${count(entries, "entry")} while it was cut off`;
    confirm(entries >= entriesMax, `${seen}, so its log may not have been the longer one.`);
  },
};

export const figure8: Step = {
  name: "figure-8",
  summary: "an older term's entry isn't committed by counting",
  rule:
    "A leader commits only an entry of its own term by counting replicas. Older entries are committed with it " +
    "(§5.4.2, Figure 8).",
  symptoms: ["wrong"],
  advice:
    "Advance the commit index only to an entry of the current term, and never change an entry's term. An empty entry " +
    "after each election commits the older ones.",
  stricter: "This takes three changes of leader at chosen moments, which no config has.",
  lesson: "figure-8",
  // The replicas are named as in the figure.
  *run(cluster) {
    const { leader: s1, followers, key } = yield* startServing(cluster);
    const [s2, ...majority] = followers;
    // With more entries than fit into one append, the old ones reach a majority before a new leader's empty entry.
    const stranded = yield* strandPuts(cluster, { leader: s1, follower: s2, total: 120, key });

    const s5 = yield* electWithoutReplicating(cluster, majority);
    cluster.client.put(s5);
    cluster.describe(`The other three elected ${s5}. It was sent a put, and none of its appends arrived.`);

    const s3 = cluster.random.pick(majority.filter((id) => id !== s5));
    cluster.stopIntercepting();
    yield* elect(cluster, s1, [s2, s3]);
    cluster.beginTest();
    yield* spreadOldEntries(cluster, { leader: s1, follower: s3, stranded, key });
    crash(cluster, s1);
    cluster.kill(s2);
    cluster.describe(`${s1} was elected again, and sent its old entries to ${s3}. Then ${s1} and ${s2} were killed.`);
    if (yield* challenge(cluster, s5, [{ key }])) return;
    cluster.notes.push(
      "The last candidate lost, as in case (e) of Figure 8. That is right, but can also happen without the rule if " +
        "old entries always travel with a new one.",
    );
  },
};

/**
 * Lets a candidate that lacks some puts campaign first, and returns whether it won. Puts that a client saw must remain.
 */
function* challenge(
  cluster: Cluster,
  candidate: CourseAddress,
  puts: readonly { readonly key: string }[],
): Script<boolean> {
  cluster.describe(`The others were then connected only to ${candidate}, so that only it could win an election.`);
  cluster.beginTest();
  const hasWon = yield* campaignFirst(cluster, candidate);
  cluster.describe(`${candidate} campaigned, and ${hasWon ? "won" : "did not win"}. The network was healed.`);
  cluster.heal();
  const gets = yield* readAfterPut(cluster, puts);
  confirm(!hasWon || areServedBy(candidate, gets), `${candidate} won, but was replaced before it had answered a get.`);
  return hasWon;
}

/** Lets `among` elect a leader, and loses everything that it sends as the leader, until `stopIntercepting`. */
function* electWithoutReplicating(cluster: Cluster, among: Group): Script<CourseAddress> {
  const { traffic } = cluster;
  cluster.intercept(({ from, message }) =>
    among.includes(from) && traffic.isFromLeader(from, message) ? "lose" : "pass",
  );
  const heartbeats = traffic.count("heartbeats");
  const leader = yield* cluster.until(() => among.find((id) => heartbeats(id) > 0), { polling: among });
  confirm(leader, `None of ${listText(among)} was seen to lead.`);
  return leader;
}

/** Lets the leader replicate until it shows a client that the put of `key` is committed, or has declined to. */
function* spreadOldEntries(
  cluster: Cluster,
  situation: { leader: CourseAddress; follower: CourseAddress; stranded: readonly TrackedPut[]; key: string },
): Script {
  const { leader, follower, stranded, key } = situation;
  const resent = stranded.map(({ request }) => cluster.traffic.track(leader, request.value));
  const isAcknowledged = () => stranded.some(({ request }) => request.key === key && isOk(request));
  const isSent = () => resent.some((sentTo) => sentTo.has(follower));
  const spreading = () => cluster.until(() => isAcknowledged() || isSent(), { timeoutMs: cluster.timeoutMs / 2 });
  // Some leaders repair a log only when they have a new entry. That is case (e) of the figure.
  if (!(yield* spreading())) cluster.client.put(leader);
  const hasSpread = yield* spreading();
  confirm(hasSpread, `No message of ${leader} to ${follower} was seen to carry the old entries.`);
  const link = { leader, followers: [follower] };
  if (yield* delayUntil(cluster, link, isAcknowledged)) return;
  // The get comes last, because it may become an entry of the new term.
  const get = cluster.client.get(leader, key);
  yield* delayUntil(cluster, link, () => get.answer !== undefined);
}
