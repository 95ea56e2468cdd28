// Diagnosis rules for elections that come too often, or never produce a leader.
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { count, durationText, listText, seconds } from "../text/words.ts";
import { canLoadExplain, type Period } from "./busy-machine.ts";
import { lacks } from "./elections.ts";
import type { Moment, RuleFinding, StallFinding } from "./finding.ts";
import {
  campaignsOf,
  hasMajority,
  inTerm,
  isRunning,
  type LeadershipSpan,
  leaderAt,
  possibleVoters,
} from "./leadership.ts";
import { isMistake } from "./mistakes.ts";
import { answeredOperations, requestLabel } from "./replication.ts";

/** The minimum number of unnecessary elections to report. A slow machine can cause a few. */
const NEEDLESS_MIN = 4;

/** Intervals below this are comparable to process scheduling delays. */
const SCHEDULING_DELAY_MS = 100;

/** An election can disrupt requests that are sent within this time of it. */
const DISRUPTED_MS = 500;

/** An election that a follower started while its leader ran and no message between them was lost. */
interface NeedlessElection {
  readonly campaign: RecordedPeerMessage;
  /** The last append that the follower received. */
  readonly last: RecordedPeerMessage;
  readonly silenceMs: number;
}

export function needlessElections(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  min = NEEDLESS_MIN,
): StallFinding | undefined {
  const seen = new Set<LeadershipSpan>();
  const needless = campaignsOf(recording).flatMap((campaign) => {
    const leadership = leaderships.findLast(({ event }) => event < campaign.event);
    const found = leadership && !seen.has(leadership) ? asNeedlessElection(recording, leadership, campaign) : undefined;
    if (leadership && found) seen.add(leadership);
    return found ?? [];
  });
  const typical = needless.toSorted((one, other) => one.silenceMs - other.silenceMs)[needless.length >> 1];
  if (typical === undefined || needless.length < min) return undefined;
  const explainedByLoad = needless.filter((each) =>
    canLoadExplain(recording, { from: each.last.arrivedAt, to: each.campaign.at }),
  );
  const { campaign, last, silenceMs } = typical;
  const text = `${campaign.from} asked for votes at ${seconds(campaign.at)}, ${durationText(silenceMs)} after it received AppendEntries from ${last.from}.`;
  return {
    kind: "unknown",
    title: `Followers started ${needless.length} elections while their leader was running`,
    proof: `Message loss does not explain these elections. A typical case: ${text}`,
    steps: [
      {
        event: last.arrived,
        name: "Append",
        text: `${campaign.from} received AppendEntries from the leader ${last.from}.`,
      },
      { event: campaign.event, name: "Election", text, isBroken: true },
    ],
    replicas: [campaign.from, last.from],
    candidates: ["timer-not-reset", "timeout-too-short", "no-heartbeats"],
    mayBeLoad: explainedByLoad.length * 2 >= needless.length,
    explains: ({ last: { at } }) => needless.some((each) => Math.abs(each.campaign.at - at) < DISRUPTED_MS),
  };
}

function asNeedlessElection(
  recording: Recording,
  { leader, event, term }: LeadershipSpan,
  campaign: RecordedPeerMessage,
): NeedlessElection | undefined {
  const { from: follower, at } = campaign;
  const messages = recording.peersBetween(event - 1, campaign.event);
  const appends = messages.filter((one) => one.from === leader && one.to === follower && isAppend(one));
  const last = appends.findLast(({ arrived }) => arrived < campaign.event);
  if (last === undefined || appends.some((one) => one.event > last.event && one.arrived === Infinity)) return undefined;
  const involves = ({ from, to, arrived }: RecordedPeerMessage): boolean =>
    [leader, follower].some((id) => from === id || (to === id && arrived < campaign.event));
  const isDisturbed =
    recording.lifecycleEvents.some((change) => change.event > last.event && change.event < campaign.event) ||
    messages.some((one) => isVoteRequest(one) && (one.term ?? Infinity) > (term ?? 0) && involves(one));
  const wasCandidate = recording.inferredLane(follower).at(at - 0.001)?.role === "candidate";
  if (isDisturbed || wasCandidate || !isRunning(recording, leader, at)) return undefined;
  return { campaign, last, silenceMs: at - last.arrivedAt };
}

/** A replica may start an election before it first waits for a datagram. */
const STARTUP_MS = 1000;

/** Replicas with working timers are never silent for this long. */
const IDLE_MS = 3000;

/** Detects replicas that hold elections, but send messages only immediately after receiving a datagram. */
export function blockingReceive(recording: Recording): RuleFinding | undefined {
  const { events, peers } = recording;
  const firstAfterIdle = peers.find(({ at }, index) => at - (peers[index - 1]?.at ?? 0) > IDLE_MS);
  if (firstAfterIdle === undefined || !peers.some(isVoteRequest)) return undefined;
  const lastReceivedAt = new Map<string, number>();
  const replicas = new Set(recording.replicas);
  for (const event of events) {
    if (event.type === "deliver") lastReceivedAt.set(event.to, event.at);
    if (event.type !== "send" || event.at < STARTUP_MS || !replicas.has(event.from) || !replicas.has(event.to))
      continue;
    if (event.at - (lastReceivedAt.get(event.from) ?? 0) > SCHEDULING_DELAY_MS) return undefined;
  }
  const silentFrom = peers[peers.indexOf(firstAfterIdle) - 1]?.at ?? 0;
  const text = `The replicas sent each other nothing between ${seconds(silentFrom)} and ${seconds(firstAfterIdle.at)}, when a datagram had just reached ${firstAfterIdle.from}.`;
  return {
    kind: "blocking-receive",
    title: "The replicas sent messages only after receiving one",
    proof:
      `${text} After the first second, every message between replicas was sent within ${durationText(SCHEDULING_DELAY_MS)} ` +
      "after its sender received a message.",
    steps: [{ event: firstAfterIdle.event, name: "Woken", text, isBroken: true }],
    evidence: "Heartbeat and election timers must fire even if no message arrives.",
  };
}

/** An election with timeouts of a second and two split votes takes less than this. */
const LEADERLESS_MS = 3000;
const SAMPLE_MS = 50;

/** Finds long periods without a leader during which clients sent requests and a majority was connected. */
export function leaderlessPeriods(recording: Recording): readonly StallFinding[] {
  const ends = new Map<number, number>();
  let from = recording.operations.all[0]?.invoked.at ?? Infinity;
  for (let at = from; at < recording.endedAt; at += SAMPLE_MS) {
    const canElect = recording.replicas.some((replica) => hasMajority(recording, replica, at));
    if (!canElect || leaderAt(recording, at) !== undefined) from = at + SAMPLE_MS;
    else ends.set(from, at + SAMPLE_MS < recording.endedAt ? at : recording.endedAt);
  }
  const puts = answeredOperations(recording, "put");
  return [...ends]
    .map(([from, to]) => ({ from, to }))
    .filter((period) => period.to - period.from >= LEADERLESS_MS && !puts.some(({ ok }) => isWithin(period, ok)))
    .map((period) => ({
      ...explainLeaderless(recording, period),
      mayBeLoad: canLoadExplain(recording, period),
      explains: ({ last }) => isWithin(period, last),
    }));
}

function isWithin({ from, to }: Period, { at }: { readonly at: number }): boolean {
  return at >= from && at <= to;
}

function explainLeaderless(recording: Recording, period: Period): RuleFinding {
  const title = `The messages show no stable leader from ${seconds(period.from)} to ${seconds(period.to)}`;
  const proof = "A majority of the replicas was running and connected.";
  const campaigns = campaignsOf(recording).filter(
    (each) => each.term !== undefined && isWithin(period, each) && hasMajority(recording, each.from, each.at),
  );
  const repeated = repeatedVoteRequest(recording, period);
  if (repeated !== undefined) {
    const text = `${repeated.from} still asked for votes${inTerm(repeated)} at ${seconds(repeated.at)}.`;
    const steps = [{ event: repeated.event, name: "Same term", text, isBroken: true }];
    const evidence = `${text} No candidate began a new term in the second half of that time.`;
    return {
      kind: "term-not-increased",
      interpretsVotes: true,
      title,
      proof,
      steps,
      evidence,
      candidates: ["no-election"],
    };
  }
  if (campaigns.length > 1) {
    const finding = failedCampaigns(recording, { campaigns, period }, { title, proof });
    return withMissingRetry(recording, period, finding);
  }
  const steps = [{ event: recording.eventAt(period.from), name: "No leader", text: `${title}.`, isBroken: true }];
  if (recording.peers.some((one) => isWithin(period, one) && mayBeElectionMessage(one)))
    return { kind: "unknown", title, proof, steps, candidates: ["votes-not-counted", "votes-withheld"] };
  const evidence = `They started ${campaigns.length === 0 ? "no" : "only one"} election in that time.`;
  // A request would have woken a replica that waits without a timeout.
  const candidate = receivesRequests(recording, period) ? "requests-delay-election" : "blocking-receive";
  return { kind: "no-election", title, proof, steps, evidence, candidates: [candidate] };
}

function secondHalfOf({ from, to }: Period): Period {
  return { from: (from + to) / 2, to };
}

/** Returns the last vote request of a period, if all requests in its second half only repeat their senders' terms. */
function repeatedVoteRequest(recording: Recording, period: Period): RecordedPeerMessage | undefined {
  const isLate = (one: RecordedPeerMessage) =>
    one.term !== undefined && isWithin(secondHalfOf(period), one) && hasMajority(recording, one.from, one.at);
  if (campaignsOf(recording).some(isLate)) return undefined;
  return recording.peers.findLast((one) => isVoteRequest(one) && isLate(one));
}

/** Whether clients sent requests to a replica of the majority in the second half of a period. */
function receivesRequests(recording: Recording, period: Period): boolean {
  return recording.operations.all.some(({ attempts }) =>
    attempts.some((one) => isWithin(secondHalfOf(period), one) && hasMajority(recording, one.to, one.at)),
  );
}

/** Whether a message may belong to an election, although it is not a vote request with a term. */
function mayBeElectionMessage(message: RecordedPeerMessage): boolean {
  const { kind, term } = message;
  return kind === "other" || kind === "pre-vote" || (isVoteRequest(message) && term === undefined);
}

/** Blames the election timer if the candidates stopped trying, because even correct replicas can lose an election. */
function withMissingRetry(recording: Recording, period: Period, finding: RuleFinding): RuleFinding {
  const last = recording.peers.findLast(
    (one) => isWithin(period, one) && (isVoteRequest(one) || mayBeElectionMessage(one)),
  );
  const silenceMs = period.to - (last?.at ?? period.to);
  if (silenceMs < Math.max(LEADERLESS_MS, (period.to - period.from) / 2)) return finding;
  return {
    ...finding,
    kind: "no-election",
    evidence: `No replica asked for votes in the last ${durationText(silenceMs)} of that time.`,
    candidates: [finding.kind].filter(isMistake).filter((kind) => kind !== "no-election"),
  };
}

/** A correct candidate may occasionally fail to win despite enough votes: up to this count, or at this rate. */
const MISSED_VICTORIES = { countMax: 2, oneIn: 10 };

/** Candidates that restart their elections faster than this leave no time for the votes. */
const ELECTION_INTERVAL_MS_MIN = SCHEDULING_DELAY_MS / 2;

const ELECTIONS_SHOWN = 3;

/** An election, and the replicas that could have voted for its candidate. */
interface ElectionResult {
  readonly campaign: RecordedPeerMessage;
  readonly voters: readonly string[];
}

/** Guesses why a series of elections produced no leader. */
function failedCampaigns(
  recording: Recording,
  { campaigns, period }: { readonly campaigns: readonly RecordedPeerMessage[]; readonly period: Period },
  facts: Pick<RuleFinding, "title" | "proof">,
): RuleFinding {
  const needed = majoritySize(recording.replicas.length);
  const results = campaigns.map((campaign) => {
    const end = recording.inferredLane(campaign.from).at(campaign.at)?.to ?? Infinity;
    return { campaign, voters: possibleVoters(recording, campaign, recording.eventAt(end)) };
  });
  const withMajority = results.filter(({ voters }) => voters.length >= needed);
  const oftenHadMajority =
    withMajority.length > Math.max(MISSED_VICTORIES.countMax, results.length / MISSED_VICTORIES.oneIn);
  const steps = (oftenHadMajority ? withMajority : results).slice(0, ELECTIONS_SHOWN).map(electionMoment);
  const found = {
    ...facts,
    interpretsVotes: true,
    proof: `${facts.proof} They started ${campaigns.length} elections.`,
    steps,
  };
  const intervalMs = meanElectionIntervalMs(campaigns, period);
  if (intervalMs < ELECTION_INTERVAL_MS_MIN) {
    const evidence = `On average, a candidate started a new election every ${durationText(intervalMs)}.`;
    return { ...found, kind: "timeout-too-short", evidence, candidates: ["votes-not-counted"] };
  }
  const terms = [...Map.groupBy(campaigns, ({ term }) => term).values()];
  const gapsMs = terms.flatMap(([first, second]) => (first && second ? second.at - first.at : []));
  const shortGapsMs = gapsMs.filter((gapMs) => gapMs < SCHEDULING_DELAY_MS);
  const isGranted =
    oftenHadMajority &&
    withMajority.length * 2 >= terms.length &&
    recording.peers.some(({ kind, isYes }) => kind === "vote" && isYes === true);
  if (shortGapsMs.length * 2 >= terms.length && !isGranted) {
    const proof = `${found.proof} In ${shortGapsMs.length} of ${count(terms.length, "term")}, two or more candidates requested votes within ${durationText(Math.floor(Math.max(...shortGapsMs)) + 1)} of each other, which can split the vote.`;
    const evidence = "Random timeouts from a wide range rarely expire together.";
    return { ...found, proof, kind: "fixed-timeout", evidence, candidates: ["votes-withheld", "votes-not-counted"] };
  }
  if (oftenHadMajority) {
    const evidence = `In ${withMajority.length} elections, the candidate received enough replies for a majority, not counting rejections.`;
    return { ...found, kind: "votes-not-counted", evidence, candidates: ["no-heartbeats", "votes-withheld"] };
  }
  if (withMajority.length * MISSED_VICTORIES.oneIn > results.length)
    return { ...found, kind: "unknown", candidates: ["votes-not-counted"] };
  return { ...found, ...whyVotesWereMissing(recording, campaigns, withMajority) };
}

/** Guesses why hardly any election got enough votes, although the candidates didn't collide. */
function whyVotesWereMissing(
  recording: Recording,
  campaigns: readonly RecordedPeerMessage[],
  withMajority: readonly ElectionResult[],
): Pick<RuleFinding, "kind" | "evidence" | "candidates"> {
  const put = answeredOperations(recording, "put").findLast(({ ok }) => ok.event < (campaigns[0]?.event ?? 0));
  if (put && campaigns.every((campaign) => lacks(recording, put, campaign))) {
    const evidence = `Every candidate lacked the acknowledged put ${requestLabel(put)}, so the voters had to reject them.`;
    return { kind: "no-election", evidence, candidates: ["votes-withheld"] };
  }
  const terms = [...Map.groupBy(campaigns, ({ term }) => term).values()];
  const uncontestedTerms = terms.filter(
    (competitors) => competitors.length === 1 && !withMajority.some(({ campaign }) => campaign === competitors[0]),
  );
  if (uncontestedTerms.length * 2 < terms.length)
    return { kind: "unknown", candidates: ["votes-withheld", "fixed-timeout"] };
  const evidence = `In ${uncontestedTerms.length} of ${count(terms.length, "term")}, there was only one candidate, but it received too few votes.`;
  return { kind: "votes-withheld", evidence };
}

function electionMoment({ campaign: { from, event, term }, voters }: ElectionResult): Moment {
  const others = voters.filter((id) => id !== from);
  const answers =
    others.length === 0
      ? "No vote reached it during that election"
      : `${listText(others)} sent it a reply that does not look like a rejection`;
  return { event, name: "Election", text: `${from} asked for votes${inTerm({ term })}. ${answers}.` };
}

/**
 * Returns the mean time between two elections of the same candidate, or Infinity if no candidate started two. The time
 * from a candidate's last election to the end of the period counts too, so that a brief burst is not reported as a
 * rate.
 */
function meanElectionIntervalMs(campaigns: readonly RecordedPeerMessage[], period: Period): number {
  let totalMs = 0;
  let elections = 0;
  for (const [first, ...later] of Map.groupBy(campaigns, ({ from }) => from).values()) {
    if (first === undefined || later.length === 0) continue;
    totalMs += period.to - first.at;
    elections += 1 + later.length;
  }
  return elections === 0 ? Infinity : totalMs / elections;
}

/** Bounds the search for an ignored vote request, which is quadratic. */
const REQUESTS_EXAMINED = 1000;

/**
 * Reports that the replicas sent nothing but vote requests. A replica may ignore a competitor in its own term, so at
 * least one request must have arrived well before its receiver reached that term.
 */
export function unansweredVoteRequests({ peers, endedAt }: Recording): RuleFinding | undefined {
  if (!peers.every(isVoteRequest)) return undefined;
  const bySender = Map.groupBy(peers, ({ from }) => from);
  const ignored = peers.slice(0, REQUESTS_EXAMINED).find(({ to, term, arrivedAt }) => {
    if (term === undefined) return false;
    const own = bySender.get(to)?.find((request) => (request.term ?? Infinity) >= term);
    return (own?.at ?? endedAt) - arrivedAt > SCHEDULING_DELAY_MS;
  });
  if (ignored === undefined) return undefined;
  const text = `The request from ${ignored.from}${inTerm(ignored)} reached ${ignored.to} at ${seconds(ignored.arrivedAt)}.`;
  return {
    kind: "votes-withheld",
    title: "No vote request received a reply",
    proof: `The replicas sent each other ${count(peers.length, "vote request")}, and no other message. ${text}`,
    steps: [{ event: ignored.arrived, name: "No reply", text, isBroken: true }],
  };
}
