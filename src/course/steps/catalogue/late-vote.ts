// The step that tests delayed and duplicated votes (§5.2).
//
// The delayed replies test nothing if they are rejections. With pre-vote, they are replies to pre-votes, so the counting
// of real votes remains untested. The step recognizes both cases only by the names in the messages.
//
// A step cannot read terms, and a candidate may resend its vote request within a term, so a second round of requests
// does not prove that the delayed votes are stale. The step therefore makes the candidate follow another leader first.
// The candidate's next election then has a higher term than any vote that it was granted before.
import { classifyMessage, listText, type MessageMeaning } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, failAsWrong, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { awaitAcceptedLeader, awaitCampaign, awaitLeader } from "../staging/leaders.ts";
import { startElected } from "../staging/start.ts";
import { BATCH_MS, REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";

export const lateVote: Step = {
  name: "late-vote",
  summary: "an old or repeated vote doesn't count",
  rule: "A candidate needs the votes of a majority of different replicas, all granted in its current term (§5.1, §5.2).",
  symptoms: ["wrong"],
  advice:
    "Include the term in each vote, and ignore votes that are not from your current term. Keep the voters' IDs in " +
    "a set instead of counting messages, and clear the set at the start of each election.",
  stricter: "The grader never delays or duplicates messages.",
  lesson: "election",
  *run(cluster) {
    const { leader, followers } = yield* startElected(cluster);
    const [candidate, ...voters] = followers;
    cluster.kill(leader);
    yield* holdVotes(cluster, candidate, voters);
    cluster.describe(
      `The leader ${leader} was killed. ${candidate} started an election, and the replies from ${listText(voters)} ` +
        "were delayed.",
    );
    const successor = yield* electAnother(cluster, candidate, voters);
    cluster.describe(`${successor} was elected, and ${candidate} followed it.`);
    const partner = cluster.random.pick(voters.filter((id) => id !== successor));
    yield* deliverOldVotes(cluster, candidate, partner);
    // Check that the partner is a follower too, so that it has no votes from before the partition.
    assume((yield* awaitLeader(cluster, voters)) !== partner, "The leader changed before the partition was created.");
    yield* repeatVotes(cluster, [candidate, partner]);
  },
};

/** Lets the voters reply to a candidate that is two terms ahead, as in `campaignFirst`, and delays their replies. */
function* holdVotes(cluster: Cluster, candidate: CourseAddress, voters: Group): Script {
  const heldFrom = new Set<CourseAddress>();
  const replies: (MessageMeaning & { from: CourseAddress })[] = [];
  cluster.connect();
  yield* cluster.sleep(ROUND_TRIP_MS);
  cluster.pause(voters);
  cluster.connect(...voters.map((voter) => [candidate, voter]));
  cluster.intercept(({ from, to, message }) => {
    if (to !== candidate) return "pass";
    heldFrom.add(from);
    const meaning = classifyMessage({ message: message.type, body: message });
    if (meaning.isAnswer) replies.push({ ...meaning, from });
    return "hold";
  });
  for (let term = 0; term < 2; term++) yield* awaitCampaign(cluster, candidate);
  cluster.resume(voters);
  yield* cluster.until(() => heldFrom.size === voters.length, { timeoutMs: BATCH_MS });
  assume(heldFrom.size >= 2, `Fewer than two replicas replied to ${candidate}.`);
  yield* cluster.sleep(ROUND_TRIP_MS);

  const hasOnlyRejected = (id: CourseAddress) => {
    const own = replies.filter(({ from }) => from === id);
    return own.length > 0 && own.every(({ isYes }) => isYes === false);
  };
  if ([...heldFrom].filter((id) => !hasOnlyRejected(id)).length < 2) {
    const observation = `fewer than two replicas appeared to vote for ${candidate}`;
    assume(cluster.attempt >= 3, `In the delayed replies, ${observation}.`);
    cluster.notes.push(`Delayed votes may be untested, because ${observation}.`);
  }
  if (replies.some(({ kind }) => kind === "pre-vote"))
    cluster.notes.push("The delayed and repeated replies were pre-votes, so the counting of real votes is untested.");
}

/** Elects one of the voters, and returns it once all replicas follow it. The delayed votes remain undelivered. */
function* electAnother(cluster: Cluster, candidate: CourseAddress, voters: Group): Script<CourseAddress> {
  cluster.pause([candidate]);
  cluster.cutOff(candidate);
  cluster.intercept(() => "pass");
  yield* awaitLeader(cluster, voters);
  cluster.heal();
  cluster.resume([candidate]);
  const leader = yield* awaitLeader(cluster);
  assume(leader !== candidate, `${candidate} won a later election.`);
  // New votes could legitimately elect the candidate, so check that it is still a follower.
  assume((yield* awaitLeader(cluster)) === leader, "The leader changed before the partition was created.");
  return leader;
}

/** Isolates the candidate, and delivers the delayed votes during its next election. */
function* deliverOldVotes(cluster: Cluster, candidate: CourseAddress, partner: CourseAddress): Script {
  const hasWon = () => cluster.traffic.activityOf(candidate).lastActedAsLeader;
  cluster.intercept(({ from, to }) => (from === candidate || to === candidate ? "lose" : "pass"));
  yield* cluster.sleep(ROUND_TRIP_MS);
  yield* awaitCampaign(cluster, candidate);
  assume(!hasWon(), `${candidate} appeared to be the leader before the delayed replies arrived.`);
  cluster.release();
  cluster.describe(`${candidate} started a new election, in which only the delayed replies reached it.`);
  cluster.beginTest();
  if (!(yield* cluster.until(hasWon, { timeoutMs: REACTION_MS }))) return;
  cluster.cutOff(candidate, partner);
  cluster.stopIntercepting();
  yield* awaitAcceptedLeader(cluster, candidate, [candidate, partner]);
  failAsWrong(`${candidate} acted as the leader, although all votes but its own were from an earlier election.`);
}

/** Cuts two followers off, and delivers each message between them three times. */
function* repeatVotes(cluster: Cluster, pair: Group): Script {
  const { traffic } = cluster;
  const campaigns = traffic.startCounting("campaigns");
  const winner = () => pair.find((id) => campaigns(id) > 0 && traffic.activityOf(id).lastActedAsLeader);
  cluster.cutOff(...pair);
  cluster.intercept(({ from }) => (pair.includes(from) ? "hold" : "pass"));
  cluster.describe(
    `${listText(pair)} could then reach only each other, and each of their messages was delivered three times.`,
  );
  const deliverThrice = () => {
    if (winner() !== undefined) return winner();
    const released = cluster.release();
    for (const id of [...pair, ...pair]) released.repeatFrom(id);
    return undefined;
  };
  yield* cluster.until(() => deliverThrice() ?? campaigns(...pair) >= 4, { polling: pair });
  const leader = yield* cluster.until(deliverThrice, { timeoutMs: REACTION_MS });
  assume(campaigns(...pair) > 0, "Neither follower appeared to start an election.");
  if (leader === undefined) return;
  cluster.stopIntercepting();
  yield* awaitAcceptedLeader(cluster, leader, pair);
  failAsWrong(`${leader} acted as the leader, although only one other replica could have voted for it.`);
}
