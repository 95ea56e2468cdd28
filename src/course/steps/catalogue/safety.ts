// Steps that test the election restriction, without which an election can lose an acknowledged put (§5.4.1).
import { count } from "../../../lab/explain/index.ts";
import { assume } from "../attempt.ts";
import { countAppended, strandPuts } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { campaignWithStaleLog } from "../staging/repair.ts";
import { put, putSeveral } from "../staging/requests.ts";
import { settle, startServing } from "../staging/start.ts";
import { BATCH_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk } from "../step-client.ts";

export const shorterLog: Step = {
  name: "shorter-log",
  summary: "a candidate that missed puts loses",
  rule: "A voter rejects a candidate whose log is less up-to-date than its own (§5.4.1).",
  symptoms: ["wrong", "exited"],
  advice:
    "Send the index and the term of your last entry, lastLogIndex and lastLogTerm, in each vote request. If the last terms are equal, reject a candidate whose " +
    "log is shorter than yours. Still adopt the candidate's higher term, but don't reset your election timer.",
  stricter: "In the test configs, a lagging replica is the first to start an election only by chance.",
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
    cluster.describe(`The other replicas acknowledged three puts. Then the leader ${leader} was killed.`);
    yield* campaignWithStaleLog(cluster, lagging, { puts });
  },
};

export const olderLog: Step = {
  name: "older-log",
  summary: "a longer log with an older last term loses",
  rule:
    "The log whose last entry has the higher term is more up-to-date. Length matters only if the last terms are " +
    "equal (§5.4.1).",
  symptoms: ["wrong", "exited"],
  advice:
    "Before you vote, compare the terms of the last entries in both logs, not the current terms. Compare the log " +
    "lengths only if those terms are equal. If a voter requires both, every election can fail.",
  stricter: "The grader's partitions rarely leave a longer log with the minority.",
  lesson: "log-repair",
  *run(cluster) {
    const { client, traffic } = cluster;
    const { leader: oldLeader, followers, key } = yield* startServing(cluster);
    const [follower, ...majority] = followers;
    const stranded = yield* strandPuts(cluster, { leader: oldLeader, follower, total: 30 });
    const earlierRequests = client.requests.length;
    const campaigns = traffic.startCounting("campaigns");
    yield* cluster.until(() => traffic.latestLeader(majority), { timeoutMs: BATCH_MS });
    const acknowledged = yield* put(cluster, { key, among: majority });
    const leader = traffic.latestLeader(majority);
    assume(leader, "None of the other three appeared to become the leader.");
    cluster.kill(leader);
    cluster.describe(`The other three elected ${leader}, and acknowledged a put. Then ${leader} was killed.`);
    // Each election may have added an entry, and so may each request that was not rejected.
    const accepted = client.requests
      .slice(earlierRequests)
      .filter((request) => isOk(request) || request.answer === undefined);
    const entriesMax = campaigns(...majority) + accepted.length;
    const entries = countAppended(stranded);
    yield* campaignWithStaleLog(cluster, oldLeader, { puts: [acknowledged] });
    const observation = `${oldLeader} appeared to send ${count(entries, "entry")} while it was cut off`;
    assume(entries >= entriesMax, `${observation}, so its log may not have been the longer one.`);
  },
};
