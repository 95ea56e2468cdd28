// Steps in which an AppendEntries request or reply arrives after newer messages (§5.3, §5.5).
import { listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { confirm, type Script, wrong } from "../attempt.ts";
import type { Cluster } from "../cluster.ts";
import { awaitSent, crash, delayUntil, strandPuts, trackPut } from "../staging/entries.ts";
import { findLeader } from "../staging/leaders.ts";
import { repairAndElect } from "../staging/repair.ts";
import { put, readAfterPut } from "../staging/requests.ts";
import { type Roles, rolesUnder, settle, startServing } from "../staging/start.ts";
import { BATCH_MS, REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk } from "../step-client.ts";

/** Exceeds the entries added by two elections and a few puts, so that the stale reply's index covers the last put. */
const STRANDED_PUTS = 30;

export const lateAppend: Step = {
  name: "late-append",
  summary: "an old append removes no entries",
  rule:
    "A follower deletes entries only from one that conflicts with a new entry. An append whose entries it already " +
    "has changes nothing (§5.3, §5.5, Figure 2).",
  symptoms: ["wrong", "exited"],
  advice:
    "Don't cut your log after the preceding entry of every append. Skip each entry that you have with the same index " +
    "and term, and cut only at the first whose term differs. An append without entries cuts nothing.",
  stricter: "The grader neither delays nor repeats messages.",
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
    confirm(isOk(earlier.request), `The leader ${leader} did not acknowledge the first put.`);
    // The followers must not learn that the second put is committed, or their stores would keep it.
    const last = cluster.client.put(leader, { key });
    yield* delayUntil(cluster, { leader, followers }, () => last.answer !== undefined);
    confirm(isOk(last), `The leader ${leader} did not acknowledge the second put.`);
    appends.repeatFrom(leader);
    crash(cluster, leader);
    cluster.describe(
      `The leader ${leader} acknowledged two puts of one key. The append of the first then reached its followers ` +
        `again, and ${leader} was killed.`,
    );
    cluster.beginTest();
    yield* readAfterPut(cluster, [last]);
  },
};

export const lateReply: Step = {
  name: "late-reply",
  summary: "an old reply confirms no newer entries",
  rule:
    "A reply confirms only the entries up to the end of its own append, and only to the leader of that term " +
    "(§5.1, §5.3, Figure 2).",
  symptoms: ["wrong", "exited"],
  advice:
    "Let a reply carry its term, and the index of the last entry of its append. Ignore a reply of an older term. " +
    "Raise the follower's match index to the index in the reply: neither to the end of your log, nor by a count.",
  stricter: "The grader neither delays nor repeats messages.",
  *run(cluster) {
    yield* replyToEarlierAppend(cluster, yield* startServing(cluster));
    cluster.stopIntercepting();
    cluster.describe("All messages arrived again.");
    yield* put(cluster);
    yield* settle(cluster);
    yield* replyFromEarlierTerm(cluster, rolesUnder(cluster, yield* findLeader(cluster)));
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
  confirm(yield* cluster.until(() => replied.size >= 2, { timeoutMs: BATCH_MS }), "Fewer than two followers replied.");
  yield* cluster.sleep(ROUND_TRIP_MS);

  cluster.intercept(({ from, to }) => (from === leader || to === leader ? "lose" : "pass"));
  const last = trackPut(cluster, leader);
  // A leader with one batch in flight appends the second put only after the replies.
  yield* cluster.until(() => last.sentTo.size > 0, { timeoutMs: ROUND_TRIP_MS });
  const replies = cluster.release();
  cluster.describe(
    `The leader ${leader} was sent a put, and the replies of ${listText([...replied])} were delayed. It was then cut ` +
      "off, and sent a second put. Only the delayed replies reached it, three times each.",
  );
  cluster.beginTest();
  yield* cluster.until(() => last.sentTo.size > 0 || last.request.answer, { timeoutMs: BATCH_MS });
  for (const id of [...replied, ...replied]) replies.repeatFrom(id);
  if (yield* cluster.until(() => isOk(last.request), { timeoutMs: 2 * REACTION_MS }))
    wrong(`The second put got "ok", although only ${leader} can have it.`);
  confirm(last.sentTo.size > 0, `No message of ${leader} was seen to carry the second put.`);
}

/**
 * Delays one follower's acknowledgement of entries that are later overwritten. When the same leader is re-elected,
 * counting that stale reply and one other follower would wrongly commit a new entry at one of those indexes.
 */
function* replyFromEarlierTerm(cluster: Cluster, { leader, followers }: Roles): Script {
  const [late, ...majority] = followers;
  const stranded = yield* strandPuts(cluster, { leader, follower: late, total: STRANDED_PUTS });
  let isHeld = false;
  cluster.intercept(({ from, to }) => {
    if (from !== late || to !== leader || !stranded.at(-1)?.sentTo.has(late)) return "pass";
    isHeld = true;
    return "hold";
  });
  if (!(yield* cluster.until(() => isHeld, { timeoutMs: BATCH_MS }))) {
    cluster.notes.push("Replies of an older term are untested: without a majority, the leader sent too few entries.");
    return;
  }
  yield* cluster.sleep(2 * ROUND_TRIP_MS);
  cluster.intercept(() => "pass");
  cluster.kill(late);
  cluster.describe(`The last replies of ${late} were delayed, and it was killed.`);

  // Keep the old leader from campaigning with its longer log, or this step would depend on the rule of `older-log`.
  cluster.pause([leader]);
  yield* put(cluster, { among: majority });
  const successor = yield* findLeader(cluster, majority);
  const repairing = cluster.except(cluster.random.pick(cluster.except(leader, successor)));
  cluster.connect(repairing);
  cluster.resume([leader]);
  yield* repairAndElect(cluster, leader, repairing);
  cluster.heal();
  yield* put(cluster);
  confirm((yield* findLeader(cluster)) === leader, `${leader} lost its leadership meanwhile.`);
  cluster.describe(`The other three elected ${successor}. Later, ${leader} got their entries, and was elected again.`);

  const follower = cluster.random.pick(cluster.except(leader));
  cluster.connect([leader, follower], [leader, late]);
  const { request, sentTo } = trackPut(cluster, leader);
  yield* cluster.until(() => sentTo.has(follower) || request.answer, { timeoutMs: BATCH_MS });
  cluster.release();
  cluster.describe(`${leader} could reach only ${follower}, and was sent a put. Then the replies of ${late} arrived.`);
  if (yield* cluster.until(() => isOk(request), { timeoutMs: 2 * REACTION_MS }))
    wrong(`The put got "ok", although only ${leader} and ${follower} can have it.`);
  confirm(sentTo.has(follower), `No message of ${leader} to ${follower} was seen to carry the last put.`);
}
