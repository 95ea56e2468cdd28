// Steps that test the election restriction, without which an election can lose an acknowledged put (§5.4.1).
import { count } from "../../../lab/explain/index.ts";
import { confirm } from "../attempt.ts";
import { countAppended, strandPuts } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { challenge } from "../staging/repair.ts";
import { put, putSeveral } from "../staging/requests.ts";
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
