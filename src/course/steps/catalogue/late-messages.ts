// Steps in which an AppendEntries request or reply arrives after newer messages (§5.3, §5.5).
import { listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, failAsWrong, type Script } from "../attempt.ts";
import type { Cluster } from "../cluster.ts";
import { awaitSent, crash, delayUntil, strandPuts, trackPut } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { resumeAndElect } from "../staging/repair.ts";
import { put, readAfterPut } from "../staging/requests.ts";
import { assignRoles, type Roles, settle, startServing } from "../staging/start.ts";
import { BATCH_MS, REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk } from "../step-client.ts";

/** Exceeds the entries added by two elections and a few puts, so that the stale reply's index covers the last put. */
const STRANDED_PUTS = 30;

export const lateAppend: Step = {
  name: "late-append",
  summary: "a stale AppendEntries removes no entries",
  rule:
    "A follower truncates its log only at an entry that conflicts with a new entry. If it already has all entries " +
    "in an AppendEntries request, its log does not change (§5.3, §5.5, Figure 2).",
  symptoms: ["wrong", "exited"],
  advice:
    "Skip each entry that you already have with the same index and term, and truncate your log only at the first " +
    "entry whose term differs. A request without entries never truncates the log.",
  stricter: "The grader never delays or duplicates messages.",
  lesson: "log-repair",
  *run(cluster) {
    const { leader, followers, key } = yield* startServing(cluster);
    const earlier = trackPut(cluster, leader, key);
    cluster.intercept(({ from, to }) => (from === leader && earlier.sentTo.has(to) ? "hold" : "pass"));
    yield* awaitSent(cluster, earlier);
    yield* cluster.until(() => earlier.sentTo.size === followers.length, { timeoutMs: ROUND_TRIP_MS });
    const appends = cluster.release();
    cluster.stopIntercepting();
    yield* cluster.until(() => earlier.request.answer, { timeoutMs: BATCH_MS });
    assume(isOk(earlier.request), `The leader ${leader} did not acknowledge the first put.`);
    // The followers must not learn that the second put is committed, or their stores would keep it.
    const last = cluster.client.put(leader, { key });
    yield* delayUntil(cluster, { leader, followers }, () => last.answer !== undefined);
    assume(isOk(last), `The leader ${leader} did not acknowledge the second put.`);
    appends.repeatFrom(leader);
    crash(cluster, leader);
    cluster.describe(
      `The leader ${leader} acknowledged two puts to the same key. Its followers then received a duplicate of the ` +
        `AppendEntries request for the first put, and ${leader} was killed.`,
    );
    cluster.beginTest();
    yield* readAfterPut(cluster, [last]);
  },
};

export const lateReply: Step = {
  name: "late-reply",
  summary: "a stale reply acknowledges no newer entries",
  rule:
    "An AppendEntries reply acknowledges entries only up to the last entry of its request, and is valid only in " +
    "the term of that request (§5.1, §5.3, Figure 2).",
  symptoms: ["wrong", "exited"],
  advice:
    "In each AppendEntries reply, include the term and the index of the request's last entry. Ignore replies from " +
    "older terms. Raise the follower's matchIndex to the index in the reply; don't set it to the end of your log, " +
    "or increment it by a number of entries.",
  stricter: "The grader never delays or duplicates messages.",
  *run(cluster) {
    yield* replyToEarlierAppend(cluster, yield* startServing(cluster));
    cluster.stopIntercepting();
    cluster.describe("Normal message delivery resumed.");
    yield* put(cluster);
    yield* settle(cluster);
    yield* replyFromEarlierTerm(cluster, assignRoles(cluster, yield* findLeader(cluster)));
  },
};

/** Delays the replies to one put's append until the leader has a second put, whose appends are lost. */
function* replyToEarlierAppend(cluster: Cluster, { leader }: Roles): Script {
  const earlier = trackPut(cluster, leader);
  const replied = new Set<CourseAddress>();
  cluster.intercept(({ from, to }) => {
    if (to !== leader || !earlier.sentTo.has(from)) return "pass";
    replied.add(from);
    return "hold";
  });
  yield* awaitSent(cluster, earlier);
  assume(yield* cluster.until(() => replied.size >= 2, { timeoutMs: BATCH_MS }), "Fewer than two followers replied.");
  yield* cluster.sleep(ROUND_TRIP_MS);

  cluster.intercept(({ from, to }) => (from === leader || to === leader ? "lose" : "pass"));
  const last = trackPut(cluster, leader);
  // A leader with one batch in flight appends the second put only after the replies.
  yield* cluster.until(() => last.sentTo.size > 0, { timeoutMs: ROUND_TRIP_MS });
  const replies = cluster.release();
  cluster.describe(
    `The leader ${leader} received a put, and the replies from ${listText([...replied])} were delayed. The leader ` +
      "was then cut off, and received a second put. Only the delayed replies reached it, three times each.",
  );
  cluster.beginTest();
  yield* cluster.until(() => last.sentTo.size > 0 || last.request.answer, { timeoutMs: BATCH_MS });
  for (const id of [...replied, ...replied]) replies.repeatFrom(id);
  if (yield* cluster.until(() => isOk(last.request), { timeoutMs: 2 * REACTION_MS }))
    failAsWrong(`The second put got "ok", although only ${leader} could have stored it.`);
  assume(last.sentTo.size > 0, `The tester could not find the second put in any message from ${leader}.`);
}

/**
 * Delays one follower's acknowledgement of entries that are later overwritten. When the same leader is re-elected,
 * counting that stale reply and one other follower would wrongly commit a new entry at one of those indexes.
 */
function* replyFromEarlierTerm(cluster: Cluster, { leader, followers }: Roles): Script {
  const [lateFollower, ...majority] = followers;
  const stranded = yield* strandPuts(cluster, { leader, follower: lateFollower, total: STRANDED_PUTS });
  let isHeld = false;
  cluster.intercept(({ from, to }) => {
    if (from !== lateFollower || to !== leader || !stranded.at(-1)?.sentTo.has(lateFollower)) return "pass";
    isHeld = true;
    return "hold";
  });
  if (!(yield* cluster.until(() => isHeld, { timeoutMs: BATCH_MS }))) {
    cluster.notes.push(
      "Replies from an older term are untested, because the leader sent too few entries while it had no majority.",
    );
    return;
  }
  yield* cluster.sleep(2 * ROUND_TRIP_MS);
  cluster.intercept(() => "pass");
  cluster.kill(lateFollower);
  cluster.describe(`The last replies from ${lateFollower} were delayed, and it was killed.`);

  // Keep the old leader from campaigning with its longer log, or this step would depend on the rule of `older-log`.
  cluster.pause([leader]);
  yield* put(cluster, { among: majority });
  const successor = yield* findLeader(cluster, majority);
  yield* resumeAndElect(cluster, leader, successor);
  yield* put(cluster);
  assume((yield* findLeader(cluster)) === leader, `${leader} lost leadership during the step.`);
  cluster.describe(`The other three elected ${successor}. Later, ${leader} got their entries, and was elected again.`);

  const follower = cluster.random.pick(cluster.except(leader));
  cluster.connect([leader, follower], [leader, lateFollower]);
  const { request, sentTo } = trackPut(cluster, leader);
  yield* cluster.until(() => sentTo.has(follower) || request.answer, { timeoutMs: BATCH_MS });
  cluster.release();
  cluster.describe(
    `${leader} could reach only ${follower}, and received a put. Then the replies from ${lateFollower} arrived.`,
  );
  if (yield* cluster.until(() => isOk(request), { timeoutMs: 2 * REACTION_MS }))
    failAsWrong(`The put got "ok", although only ${leader} and ${follower} could have stored it.`);
  assume(sentTo.has(follower), `The tester could not find the last put in any message from ${leader} to ${follower}.`);
}
