// Diagnosis rules for elections that come too often, or never produce a leader.
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { count, durationText, listText, seconds } from "../text/words.ts";
import { lacks } from "./elections.ts";
import type { RuleFinding } from "./finding.ts";
import {
  campaignsOf,
  hasMajority,
  inTerm,
  isRunning,
  type LeadershipSpan,
  leaderAt,
  possibleVoters,
} from "./leadership.ts";
import { answered, markOf } from "./replication.ts";

/** A slow machine causes an election now and then; a mistake causes them all the time. */
const NEEDLESS_MIN = 4;

/** Election timeouts below this compete with the scheduling of processes. */
const SHORT_MS = 100;

/** An election that a follower started while its leader ran and no message between them was lost. */
interface Needless {
  readonly campaign: RecordedPeerMessage;
  /** The last append that it had received. */
  readonly last: RecordedPeerMessage;
  readonly silenceMs: number;
  /** The longest earlier silence of that leader, which started no election. */
  readonly toleratedMs: number;
}

export function needlessElections(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  min = NEEDLESS_MIN,
): RuleFinding | undefined {
  const seen = new Set<LeadershipSpan>();
  const needless = campaignsOf(recording).flatMap((campaign) => {
    const leadership = leaderships.findLast(({ event }) => event < campaign.event);
    const found = leadership && !seen.has(leadership) ? needlessOf(recording, leadership, campaign) : undefined;
    if (leadership && found) seen.add(leadership);
    return found ?? [];
  });
  const typical = needless.toSorted((one, other) => one.silenceMs - other.silenceMs)[needless.length >> 1];
  if (typical === undefined || needless.length < min) return undefined;
  const { campaign, last, silenceMs } = typical;
  const text = `${campaign.from} asked for votes at ${seconds(campaign.at)}, ${durationText(silenceMs)} after an append of ${last.from} had reached it.`;
  const facts = {
    title: `Followers started ${needless.length} elections while their leader was running`,
    proof: `No lost append explains them. A typical case: ${text}`,
    steps: [
      { event: last.arrived, name: "Append", text: `An append of the leader ${last.from} reached ${campaign.from}.` },
      { event: campaign.event, name: "Election", text, isBroken: true },
    ],
    replicas: [campaign.from, last.from],
  };
  // A timer that every append resets fires only after a silence about as long as the longest one so far.
  const sooner = needless.filter((each) => each.silenceMs < each.toleratedMs / 2).length;
  if (sooner >= needless.length / 4) {
    const evidence = `In ${sooner} of these cases, the follower had just sat through a silence more than twice as long.`;
    return { ...facts, kind: "timer-not-reset", evidence, candidates: ["timeout-too-short"] };
  }
  if (silenceMs > SHORT_MS && !sendsHeartbeats(recording)) {
    const evidence = "No leader sent an empty append after a pause.";
    return { ...facts, kind: "no-heartbeats", evidence, candidates: ["timeout-too-short"] };
  }
  const evidence = `The leader had typically been silent for only ${durationText(silenceMs)}.`;
  return { ...facts, kind: "timeout-too-short", evidence, candidates: ["no-heartbeats", "timer-not-reset"] };
}

function needlessOf(
  recording: Recording,
  { leader, event, term }: LeadershipSpan,
  campaign: RecordedPeerMessage,
): Needless | undefined {
  const { from: follower, at } = campaign;
  const since = recording.peersBetween(event - 1, campaign.event);
  const appends = since.filter((one) => one.from === leader && one.to === follower && isAppend(one));
  const last = appends.findLast(({ arrived }) => arrived < campaign.event);
  if (last === undefined || appends.some((one) => one.event > last.event && one.arrived === Infinity)) return undefined;
  const involves = ({ from, to, arrived }: RecordedPeerMessage): boolean =>
    [leader, follower].some((id) => from === id || (to === id && arrived < campaign.event));
  const isDisturbed =
    recording.lifeEvents.some((change) => change.event > last.event && change.event < campaign.event) ||
    since.some((one) => isVoteRequest(one) && (one.term ?? Infinity) > (term ?? 0) && involves(one));
  const wasCandidate = recording.inferredLane(follower).at(at - 0.001)?.role === "candidate";
  if (isDisturbed || wasCandidate || !isRunning(recording, leader, at)) return undefined;
  const times = appends.filter(({ arrived }) => arrived < campaign.event).map(({ arrivedAt }) => arrivedAt);
  const toleratedMs = times.reduce((most, time, place) => Math.max(most, time - (times[place - 1] ?? time)), 0);
  return { campaign, last, silenceMs: at - last.arrivedAt, toleratedMs };
}

/** Whether leaders send empty appends that neither a message nor a request can have prompted. */
function sendsHeartbeats(recording: Recording): boolean {
  return recording.peers.some((message) => {
    if (!isAppend(message) || message.puts.length > 0) return false;
    const first = recording.eventAt(message.at - SHORT_MS / 4);
    for (let number = message.event; number > first; number--) {
      const event = recording.event(number);
      if (event.type === "deliver" && event.to === message.from) return false;
    }
    return recording.inferredLane(message.from).at(message.at - SHORT_MS / 2)?.role === "leader";
  });
}

/** An election with timeouts of a second and two split votes takes less than this. */
const LEADERLESS_MS = 3000;
const SAMPLE_MS = 50;

/** The longest time without a leader in which clients asked and a majority was connected. */
export function leaderlessPeriod(recording: Recording): RuleFinding | undefined {
  let longest = { from: 0, to: 0 };
  let from = recording.operations.all[0]?.invoked.at ?? Infinity;
  for (let at = from; at < (recording.verdict?.endedAt ?? recording.endMs); at += SAMPLE_MS) {
    const canElect = recording.replicas.some((replica) => hasMajority(recording, replica, at));
    if (!canElect || leaderAt(recording, at) !== undefined) from = at + SAMPLE_MS;
    else if (at - from > longest.to - longest.from) longest = { from, to: at };
  }
  const isWithin = ({ at }: { at: number }): boolean => at >= longest.from && at <= longest.to;
  const isServed = recording.operations.all.some(({ invoked, ok }) => invoked.name === "put" && ok && isWithin(ok));
  if (longest.to - longest.from < LEADERLESS_MS || isServed) return undefined;
  const title = `No put was acknowledged from ${seconds(longest.from)} to ${seconds(longest.to)}`;
  const proof = "A majority was running and connected, but no lasting leader appears in its messages.";
  const campaigns = campaignsOf(recording).filter(
    (each) => isWithin(each) && hasMajority(recording, each.from, each.at),
  );
  if (campaigns.length > 1) return failedCampaigns(recording, campaigns, { title, proof });
  const steps = [{ event: recording.eventAt(longest.from), name: "No leader", text: `${title}.`, isBroken: true }];
  const sent = recording.peers.filter(isWithin);
  if (
    sent.some(
      (one) => one.kind === "other" || one.kind === "pre-vote" || (isVoteRequest(one) && one.term === undefined),
    )
  )
    return { kind: "unknown", title, proof, steps, candidates: ["votes-not-counted", "votes-withheld"] };
  const evidence = `The majority started ${campaigns.length === 0 ? "no" : "only one"} election in that time.`;
  return { kind: "no-election", title, proof, steps, evidence, candidates: ["no-heartbeats"] };
}

function failedCampaigns(
  recording: Recording,
  campaigns: readonly RecordedPeerMessage[],
  facts: Pick<RuleFinding, "title" | "proof">,
): RuleFinding {
  const needed = majoritySize(recording.replicas.length);
  const results = campaigns.map((campaign) => {
    const end = recording.inferredLane(campaign.from).at(campaign.at)?.to ?? Infinity;
    return { campaign, voters: possibleVoters(recording, campaign, recording.eventAt(end)) };
  });
  const won = results.filter(({ voters }) => voters.length >= needed);
  const isWon = won.length > Math.max(2, results.length / 10);
  const steps = (isWon ? won : results).slice(0, 3).map(({ campaign: { from, event, term }, voters }) => {
    const others = voters.filter((id) => id !== from);
    const answers =
      others.length === 0 ? "No vote reached it" : `${listText(others)} sent it an answer that shows no refusal`;
    return { event, name: "Election", text: `${from} asked for votes${inTerm({ term })}. ${answers}.` };
  });
  const found = { ...facts, proof: `${facts.proof} Candidates asked for votes ${campaigns.length} times.`, steps };
  const spanMs = (campaigns.at(-1)?.at ?? 0) - (campaigns[0]?.at ?? 0);
  const intervalMs = (spanMs * new Set(campaigns.map(({ from }) => from)).size) / campaigns.length;
  if (intervalMs < SHORT_MS / 2) {
    const evidence = `Each candidate started a new election about every ${durationText(intervalMs)}.`;
    return { ...found, kind: "timeout-too-short", evidence, candidates: ["votes-not-counted"] };
  }
  const crowds = [...Map.groupBy(campaigns, ({ term }) => term).values()].filter(
    (rivals) => (rivals[needed - 1]?.at ?? Infinity) - (rivals[0]?.at ?? 0) < SHORT_MS / 2,
  );
  const isGranted = isWon && recording.peers.some(({ kind, isYes }) => kind === "vote" && isYes === true);
  if (crowds.flat().length > 0.7 * campaigns.length && !isGranted) {
    const evidence = `In ${count(crowds.length, "term")}, most replicas asked within ${durationText(SHORT_MS / 2)}.`;
    return { ...found, kind: "fixed-timeout", evidence, candidates: ["votes-withheld", "votes-not-counted"] };
  }
  if (isWon) {
    const evidence = `In ${won.length} elections, enough answers for a majority reached the candidate.`;
    return { ...found, kind: "votes-not-counted", evidence, candidates: ["no-heartbeats", "votes-withheld"] };
  }
  if (won.length * 10 > results.length) return { ...found, kind: "unknown", candidates: ["votes-not-counted"] };
  const put = answered(recording, "put").findLast(({ ok }) => ok.event < (campaigns[0]?.event ?? 0));
  if (put && campaigns.every((campaign) => lacks(recording, put, campaign))) {
    const evidence = `Only replicas without the acknowledged put ${markOf(put)} asked, and voters must refuse those.`;
    return { ...found, kind: "no-election", evidence, candidates: ["votes-withheld"] };
  }
  const evidence = "The candidates mostly asked at different times, and still got too few votes.";
  return { ...found, kind: "votes-withheld", evidence, candidates: ["fixed-timeout"] };
}
