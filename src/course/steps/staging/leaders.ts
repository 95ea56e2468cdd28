// Elections from outside: waiting for a leader, and letting a chosen replica campaign before all others.
import { count, durationText, listText } from "../../../lab/explain/index.ts";
import { type CourseAddress, NO_LEADER } from "../../protocol.ts";
import { confirm, type Script, stuck } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import type { Request } from "../step-client.ts";
import { REACTION_MS, TIMER_MS } from "./times.ts";

/** Voters that refuse need not answer, so the wait for their answers has this limit. */
const VOTES_MS = 1000;

/** Some leaders send a heartbeat only after a pause in the requests, so polls slow down after this time. */
const EAGER_MS = 2000;
const PATIENT_POLL_MS = 300;

const TYPES_SHOWN = 5;

/** Waits until new messages of all of `among` name the same one of them, and returns that leader. */
export function* awaitLeader(cluster: Cluster, among: Group = cluster.running): Script<CourseAddress> {
  const { traffic } = cluster;
  const messages = traffic.count("messages");
  const typesBefore = traffic.messagesByType(among);
  traffic.forgetNames();
  const agreed = () => traffic.agreedLeader(among);
  const patiently = { polling: among, timeoutMs: cluster.timeoutMs - EAGER_MS, pollMs: PATIENT_POLL_MS };
  const leader =
    (yield* cluster.until(agreed, { polling: among, timeoutMs: EAGER_MS })) ??
    (yield* cluster.until(agreed, patiently));
  if (leader !== undefined) return leader;
  const names = [
    ...Map.groupBy(among, (id) => (traffic.namedBy(id) ? `last named ${traffic.namedBy(id)}` : "named none")),
  ];
  const types = describeTypes(typesBefore, traffic.messagesByType(among));
  return stuck(
    `The replicas did not agree on a leader within ${durationText(cluster.timeoutMs)}: ` +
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
  return `: ${listText(types.length > TYPES_SHOWN ? [...types.slice(0, TYPES_SHOWN), "others"] : types)}`;
}

/** Returns a function that tells whether `leader` has campaigned again, or has been replaced, since this call. */
export function watchLeader(cluster: Cluster, leader: CourseAddress): () => boolean {
  const { traffic } = cluster;
  const campaigns = traffic.count("campaigns");
  const heartbeats = traffic.count("heartbeats");
  // A successor that contacts too few followers sends no round of heartbeats, but those followers name it.
  const isElected = (id: CourseAddress) =>
    campaigns(id) > 0 &&
    traffic.namedBy(id) === id &&
    cluster.except(id).some((other) => traffic.namedBy(other) === id);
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

/** The leader of a group that has just served a request. Its followers need not have named it lately. */
export function* findLeader(cluster: Cluster, among: Group = cluster.running): Script<CourseAddress> {
  return cluster.traffic.latestLeader(among) ?? (yield* awaitLeader(cluster, among));
}

/**
 * Gives `candidate` an election that only its log can make it lose, and returns whether it won. No leader may be among
 * the voters. Afterwards the voters still reach only the candidate.
 *
 * Voters that don't reach each other can't win, and their campaigns bring the candidate the highest term. Then they are
 * paused, so that their terms stay while the candidate's grows. A voter may time out the moment it resumes, and spend
 * its vote of the next term on itself. So in the last round, the candidate is two terms ahead.
 */
export function* campaignFirst(
  cluster: Cluster,
  candidate: CourseAddress,
  voters: Group = cluster.except(candidate),
): Script<boolean> {
  const { traffic } = cluster;
  const campaigns = traffic.count("campaigns");
  const hasWon = () => campaigns(candidate) > 0 && traffic.of(candidate).ledLast;
  cluster.connect(...voters.map((voter) => [candidate, voter]));
  // Voters with pre-vote or leases refuse every candidate until their last leader has been silent for a timeout.
  const hasTimedOut = () => campaigns(...voters) > 0 || campaigns(candidate) > 1;
  yield* cluster.until(() => hasWon() || hasTimedOut(), { polling: voters, pollAfterMs: TIMER_MS });
  for (const termsAhead of [1, 2]) {
    if (yield* cluster.until(hasWon, { timeoutMs: REACTION_MS })) return true;
    cluster.pause(voters);
    for (let term = 0; term < termsAhead; term++) yield* awaitCampaign(cluster, candidate, hasWon);
    const messages = traffic.count("messages");
    cluster.resume(voters);
    yield* cluster.until(() => hasWon() || voters.every((id) => messages(id) > 0), { timeoutMs: VOTES_MS });
  }
  return (yield* cluster.until(hasWon, { timeoutMs: REACTION_MS })) ?? false;
}

/** Makes `candidate` the leader. Its log must be at least as up-to-date as those of two voters. */
export function* elect(cluster: Cluster, candidate: CourseAddress, voters?: Group): Script {
  const hasWon =
    (yield* campaignFirst(cluster, candidate, voters)) || (yield* campaignFirst(cluster, candidate, voters));
  confirm(hasWon, `${candidate} campaigned before the others, but was not seen to lead.`);
}

/** Waits until both of `pair` name `leader`. Its own messages prove less, because some candidates name themselves. */
export function* confirmAccepted(cluster: Cluster, leader: CourseAddress, pair: Group): Script {
  const isAccepted = yield* cluster.until(() => cluster.traffic.agreedLeader(pair) === leader, { polling: pair });
  confirm(isAccepted, `${leader} named itself as the leader, but the other replica did not.`);
}

/** Waits for the candidate's next campaign, unless it wins before that. */
export function* awaitCampaign(cluster: Cluster, candidate: CourseAddress, hasWon = () => false): Script {
  const campaigns = cluster.traffic.count("campaigns");
  const options = { polling: [candidate], pollAfterMs: TIMER_MS };
  const hasCampaigned = yield* cluster.until(() => campaigns(candidate) > 0 || hasWon(), options);
  confirm(hasCampaigned, `${candidate} was not seen to campaign within ${durationText(cluster.timeoutMs)}.`);
}
