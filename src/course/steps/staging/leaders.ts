// Helpers that wait for a leader, and make a chosen replica start an election before the others.
import { count, durationText, listText } from "../../../lab/explain/index.ts";
import { type CourseAddress, NO_LEADER } from "../../protocol.ts";
import { assume, failAsStuck, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import type { Request } from "../step-client.ts";
import { ELECTION_TIMER_MS, REACTION_MS } from "./times.ts";

/** How long to wait for vote replies. A voter may reject a request by not replying. */
const VOTES_MS = 1000;

/** Some leaders send a heartbeat only after a pause in the requests, so polls slow down after this time. */
const FAST_POLL_PHASE_MS = 2000;
const SLOW_POLL_MS = 300;

const LISTED_TYPES_MAX = 5;

/** The start of the observation with which `awaitLeader` fails. */
export const NO_AGREED_LEADER = "The replicas did not agree on a leader";

/** Waits until all replicas in `among` report the same one of them as the leader in new messages, and returns it. */
export function* awaitLeader(cluster: Cluster, among: Group = cluster.running): Script<CourseAddress> {
  const { traffic } = cluster;
  const messages = traffic.startCounting("messages");
  const typesBefore = traffic.messagesByType(among);
  traffic.clearReportedLeaders();
  const agreed = () => traffic.agreedLeader(among);
  const slowPolling = { polling: among, timeoutMs: cluster.timeoutMs - FAST_POLL_PHASE_MS, pollMs: SLOW_POLL_MS };
  const leader =
    (yield* cluster.until(agreed, { polling: among, timeoutMs: FAST_POLL_PHASE_MS })) ??
    (yield* cluster.until(agreed, slowPolling));
  if (leader !== undefined) return leader;
  const names = [
    ...Map.groupBy(among, (id) =>
      traffic.leaderReportedBy(id) ? `last named ${traffic.leaderReportedBy(id)}` : "named none",
    ),
  ];
  const types = describeTypes(typesBefore, traffic.messagesByType(among));
  return failAsStuck(
    `${NO_AGREED_LEADER} within ${durationText(cluster.timeoutMs)}: ` +
      `${names.map(([name, ids]) => `${listText(ids)} ${name}`).join("; ")}. ` +
      `They sent ${count(messages(...among), "message")} to other replicas in that time${types}.`,
  );
}

/** Lists the most frequent types among the messages that were sent between two counts, after a colon. */
function describeTypes(before: ReadonlyMap<string, number>, after: ReadonlyMap<string, number>): string {
  const types = [...after]
    .map(([type, total]) => ({ type, sent: total - (before.get(type) ?? 0) }))
    .filter(({ sent }) => sent > 0)
    .toSorted((one, other) => other.sent - one.sent)
    .map(({ type, sent }) => `${sent} of type \`${type}\``);
  if (types.length === 0) return "";
  return `: ${listText(types.length > LISTED_TYPES_MAX ? [...types.slice(0, LISTED_TYPES_MAX), "others"] : types)}`;
}

/** Returns a function that tells whether `leader` has campaigned again, or has been replaced, since this call. */
export function watchLeader(cluster: Cluster, leader: CourseAddress): () => boolean {
  const { traffic } = cluster;
  const campaigns = traffic.startCounting("campaigns");
  const heartbeats = traffic.startCounting("heartbeats");
  // A successor that contacts too few followers sends no round of heartbeats, but those followers name it.
  const isElected = (id: CourseAddress) =>
    campaigns(id) > 0 &&
    traffic.leaderReportedBy(id) === id &&
    cluster.except(id).some((other) => traffic.leaderReportedBy(other) === id);
  return () => campaigns(leader) > 0 || cluster.except(leader).some((id) => heartbeats(id) > 0 || isElected(id));
}

/**
 * Declares that the rest of the step assumes a single leader. Before the step `survive`, a new leader need not have its
 * predecessor's puts. So if a busy machine causes an election, a wrong get leads to a retry instead of a failure.
 */
export function assumeSameLeader(cluster: Cluster, leader: CourseAddress): void {
  const { client } = cluster;
  const isDeposed = watchLeader(cluster, leader);
  const earlierRequests = client.requests.length;
  // A successor can respond to a client before it sends its first heartbeat.
  const isServedByAnother = ({ answer }: Request) =>
    answer?.type === "ok" && answer.leader !== leader && answer.leader !== NO_LEADER;
  cluster.brokenAssumption = () => {
    if (!isDeposed() && !client.requests.slice(earlierRequests).some(isServedByAnother)) return undefined;
    return `An election interrupted the leader ${leader}, and this step does not require data to survive an election.`;
  };
}

/** Returns the leader of a group that has just served a request, even if no follower has reported it recently. */
export function* findLeader(cluster: Cluster, among: Group = cluster.running): Script<CourseAddress> {
  return cluster.traffic.latestLeader(among) ?? (yield* awaitLeader(cluster, among));
}

/**
 * Sets up an election that `candidate` can lose only because of its log, and returns whether it won. The voters must
 * not include a leader. Afterwards, the voters remain connected only to the candidate.
 *
 * The voters cannot win because they cannot reach each other, and their vote requests bring the candidate up to the
 * highest term. They are then paused, so that only the candidate's term increases. A voter may time out as soon as it
 * resumes, and vote for itself in the next term. So in the last round, the candidate is two terms ahead.
 */
export function* campaignFirst(
  cluster: Cluster,
  candidate: CourseAddress,
  voters: Group = cluster.except(candidate),
): Script<boolean> {
  const { traffic } = cluster;
  const campaigns = traffic.startCounting("campaigns");
  const hasWon = () => campaigns(candidate) > 0 && traffic.activityOf(candidate).lastActedAsLeader;
  cluster.connect(...voters.map((voter) => [candidate, voter]));
  // Voters with pre-vote or leases reject every candidate until their last leader has been silent for a timeout.
  const hasTimedOut = () => campaigns(...voters) > 0 || campaigns(candidate) > 1;
  yield* cluster.until(() => hasWon() || hasTimedOut(), { polling: voters, pollAfterMs: ELECTION_TIMER_MS });
  for (const termsAhead of [1, 2]) {
    if (yield* cluster.until(hasWon, { timeoutMs: REACTION_MS })) return true;
    cluster.pause(voters);
    for (let term = 0; term < termsAhead; term++) yield* awaitCampaign(cluster, candidate, hasWon);
    const messages = traffic.startCounting("messages");
    cluster.resume(voters);
    yield* cluster.until(() => hasWon() || voters.every((id) => messages(id) > 0), { timeoutMs: VOTES_MS });
  }
  return (yield* cluster.until(hasWon, { timeoutMs: REACTION_MS })) ?? false;
}

/** Makes `candidate` the leader. Its log must be at least as up-to-date as those of two voters. */
export function* elect(cluster: Cluster, candidate: CourseAddress, voters?: Group): Script {
  const hasWon =
    (yield* campaignFirst(cluster, candidate, voters)) || (yield* campaignFirst(cluster, candidate, voters));
  assume(hasWon, `${candidate} started an election before the other replicas, but did not appear to win it.`);
}

/**
 * Waits until both replicas report `leader` as the leader. Its own claim is not enough: some candidates make it too.
 */
export function* awaitAcceptedLeader(cluster: Cluster, leader: CourseAddress, pair: Group): Script {
  const isAccepted = yield* cluster.until(() => cluster.traffic.agreedLeader(pair) === leader, { polling: pair });
  assume(isAccepted, `${leader} named itself as the leader, but the other replica did not.`);
}

/** Waits for the candidate's next campaign, unless it wins before that. */
export function* awaitCampaign(cluster: Cluster, candidate: CourseAddress, hasWon = () => false): Script {
  const campaigns = cluster.traffic.startCounting("campaigns");
  const options = { polling: [candidate], pollAfterMs: ELECTION_TIMER_MS };
  const hasCampaigned = yield* cluster.until(() => campaigns(candidate) > 0 || hasWon(), options);
  assume(hasCampaigned, `${candidate} did not appear to start an election within ${durationText(cluster.timeoutMs)}.`);
}
