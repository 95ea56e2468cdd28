// The step that tests two candidates in the same term (§5.2).
//
// Two followers that each time out once are in the same term. The first candidate requests votes from the other two
// followers, and wins. The second requests votes from all replicas, but only the old leader has not voted yet. So the
// second candidate wins only if a replica votes twice. The two leaders then give a client inconsistent responses.
import { listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { startServing } from "../staging/start.ts";
import { BATCH_MS, ELECTION_TIMER_MS, REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";

/** The candidates in the order of their timeouts, the other two followers, and the old leader. */
interface Election {
  readonly first: CourseAddress;
  readonly second: CourseAddress;
  readonly voters: Group;
  readonly old: CourseAddress;
}

export const oneVote: Step = {
  name: "one-vote",
  summary: "only one of two candidates in a term wins",
  rule: "A replica votes for at most one candidate in a term, so a term has at most one leader (§5.2).",
  symptoms: ["wrong"],
  advice:
    "Remember your vote in votedFor, including a candidate's vote for itself, and reject all other candidates in " +
    "that term. Clear votedFor only when the term increases, not when a heartbeat arrives.",
  stricter: "In the test configs, two candidates rarely request votes at the same time.",
  lesson: "election",
  attemptsMax: 12,
  *run(cluster) {
    const { leader: old, key } = yield* startServing(cluster);
    cluster.describe(`Messages from the leader ${old} were dropped, and all other messages were delayed.`);
    const election = yield* holdTwoCampaigns(cluster, old);
    const { first, second, voters } = election;
    cluster.describe(
      `${first} and ${second} each timed out once. Their vote requests were then delivered to ${listText(voters)} ` +
        "at the same time.",
    );
    cluster.beginTest();
    if ((yield* countWinners(cluster, election)) === 1) return;
    cluster.describe(
      "Both candidates then acted as the leader. A client began to write a key to one, and to read it from the other.",
    );
    yield* putThenGet(cluster, { key, writer: first, reader: second });
    yield* putThenGet(cluster, { key, writer: second, reader: first });
    assume(
      false,
      "No client received an incorrect response, so the two leaders may have had different terms. Compare their " +
        "terms in the logs.",
    );
  },
};

/** Silences the leader, and holds all other messages until two followers have campaigned in one term. */
function* holdTwoCampaigns(cluster: Cluster, old: CourseAddress): Script<Election> {
  const followers = cluster.except(old);
  cluster.intercept(({ from }) => (from === old ? "lose" : "hold"));
  // The last replies to the leader may be broadcasts, which look like vote requests.
  yield* cluster.sleep(ROUND_TRIP_MS);
  const firstOnLink = new Map<string, string>();
  const changedRequest = new Set<CourseAddress>();
  cluster.intercept(({ from, to, message }) => {
    if (from === old) return "lose";
    const link = `${from}/${to}`;
    const text = JSON.stringify({ ...message, MID: undefined });
    if (!firstOnLink.has(link)) firstOnLink.set(link, text);
    if (to !== old && firstOnLink.get(link) !== text) changedRequest.add(from);
    return "hold";
  });
  const campaigns = cluster.traffic.startCounting("campaigns");
  const nextCandidate = (earlier?: CourseAddress) => () => followers.find((id) => id !== earlier && campaigns(id) > 0);
  const waitOptions = { polling: followers.slice(0, 2), pollAfterMs: ELECTION_TIMER_MS };
  const first = yield* cluster.until(nextCandidate(), waitOptions);
  assume(first, "No follower appeared to start an election.");
  const second = yield* cluster.until(nextCandidate(first), { ...waitOptions, pollAfterMs: REACTION_MS });
  assume(second, "No second follower appeared to start an election.");
  const hasAskedAll = () => cluster.except(second).every((id) => firstOnLink.has(`${second}/${id}`));
  yield* cluster.until(hasAskedAll, { timeoutMs: ROUND_TRIP_MS });
  // A candidate that repeats the same request is still in the same term.
  assume(campaigns(first) === 1 || !changedRequest.has(first), `${first} timed out twice before any other replica.`);
  const voters = cluster.except(old, first, second);
  assume(campaigns(...voters) === 0, "A third replica timed out at the same moment.");
  return { first, second, voters, old };
}

/** Releases the held requests, and returns how many candidates win: one or two. The old leader is killed. */
function* countWinners(cluster: Cluster, { first, second, voters, old }: Election): Script<number> {
  const { traffic } = cluster;
  const hasWon = (id: CourseAddress) => traffic.activityOf(id).lastActedAsLeader;
  const [messages, campaigns] = [traffic.startCounting("messages"), traffic.startCounting("campaigns")];
  cluster.connect([first, second, ...voters], [second, old]);
  // With pre-vote, both candidates now send their real vote requests. The second candidate must receive the first one's
  // pre-vote reply, but not its real request. The second candidate's real request is delayed, and delivered just before
  // the winner's first heartbeat.
  let messagesToSecond = 0;
  cluster.intercept(({ from, to, message }) => {
    if (from === second || traffic.isFromLeader(from, message)) return "hold";
    return from === first && to === second && ++messagesToSecond > 1 ? "lose" : "pass";
  });
  const requests = cluster.release();
  yield* cluster.until(() => voters.some((id) => messages(id) > 0), { timeoutMs: REACTION_MS });
  const isInTerm = campaigns(first, second) === 0;
  yield* cluster.until(() => hasWon(first) || campaigns(...voters) > 0, { timeoutMs: REACTION_MS });
  assume(hasWon(first) || campaigns(...voters) === 0, "A third replica timed out before that election had ended.");
  assume(isInTerm && hasWon(first), `${first} did not win before the next timeout.`);
  yield* cluster.sleep(ROUND_TRIP_MS);

  cluster.kill(old);
  cluster.connect([first, ...voters], [second, ...voters]);
  cluster.stopIntercepting();
  if (hasWon(second)) return 2;
  requests.repeatFrom(second);
  cluster.describe(`After the winner's first heartbeat, the voters received the vote request from ${second} again.`);
  const laterCampaigns = traffic.startCounting("campaigns");
  yield* cluster.until(() => hasWon(second) || laterCampaigns(second) > 0, { timeoutMs: REACTION_MS });
  return hasWon(second) ? 2 : 1;
}

function* putThenGet(cluster: Cluster, { key, writer, reader }: Record<"key" | "writer" | "reader", string>): Script {
  const put = cluster.client.put(writer, { key });
  yield* cluster.until(() => put.answer, { timeoutMs: BATCH_MS });
  const get = cluster.client.get(reader, key);
  yield* cluster.until(() => get.answer, { timeoutMs: BATCH_MS });
}
