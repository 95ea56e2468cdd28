// Diagnosis rules for terms and elections (§5.1, §5.2, §5.4.1).
import { isAppend, isVoteRequest, mayCarry, type RecordedPeerMessage } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { listText, seconds } from "../text/words.ts";
import type { RuleFinding, StallFinding } from "./finding.ts";
import {
  campaignsOf,
  inTerm,
  type LeadershipSpan,
  leadershipMoment,
  partitionMoment,
  possibleVoters,
} from "./leadership.ts";
import { type AnsweredOperation, answeredOperations, isUnconfirmed, putMoment, requestLabel } from "./replication.ts";

/** Finds the first leader that cannot have received votes from a majority. */
export function minorityLeader(recording: Recording, leaderships: readonly LeadershipSpan[]): RuleFinding | undefined {
  const { length } = recording.replicas;
  // Without recognizable vote replies nothing can be proven, because they may look exactly like requests.
  if (!recording.peers.some(({ kind, isAnswer }) => kind === "vote" && isAnswer)) return undefined;
  for (const leadership of leaderships) {
    const { leader, campaign, event, from } = leadership;
    if (campaign === undefined || campaign.event > event) continue;
    const voters = possibleVoters(recording, campaign, event);
    if (voters.length >= majoritySize(length)) continue;
    const text = `${leader} began to lead${inTerm(leadership)} at ${seconds(from)}, when only ${listText(voters)} could have voted for it.`;
    const last = { event, name: "No majority", text, isBroken: true };
    return {
      kind: "election-quorum",
      interpretsVotes: true,
      title: `${leader} led without the votes of a majority`,
      proof: `${text} A leader needs ${majoritySize(length)} of ${length} votes.`,
      steps: [partitionMoment(recording, leader, from), voteRequestMoment(campaign), last],
    };
  }
  return undefined;
}

/** Finds a replica that granted its vote to two candidates in one term. */
export function doubleVote(recording: Recording): RuleFinding | undefined {
  const firstVotes = new Map<string, RecordedPeerMessage>();
  const votes = recording.peers.filter(
    (one) =>
      one.kind === "vote" &&
      one.isYes &&
      (one.term === undefined || one.term === one.request?.term) &&
      // A broadcast does not show which candidate got the vote. Maelstrom's messages have no "dst", and no broadcasts.
      (one.fields.get("dst") ?? one.to) === one.to,
  );
  for (const vote of votes) {
    const { from: voter, event } = vote;
    const term = vote.request?.term;
    const first = firstVotes.get(`${voter}/${term}`) ?? vote;
    firstVotes.set(`${voter}/${term}`, first);
    if (term === undefined || first.to === vote.to) continue;
    const restart = restartBetween(recording, first, vote);
    return {
      kind: restart ? "state-lost-in-restart" : "double-vote",
      interpretsVotes: true,
      title: `${voter} voted twice in term ${term}`,
      proof: `${voter} voted for ${first.to} at ${seconds(first.at)} and for ${vote.to} at ${seconds(vote.at)}.${restart ? " It was restarted in between." : ""}`,
      steps: [
        { event: first.event, name: "Vote", text: `${voter} voted for ${first.to} in term ${term}.` },
        restart,
        { event, name: "Second vote", text: `${voter} voted for ${vote.to} in the same term.`, isBroken: true },
      ],
    };
  }
  return undefined;
}

/** Finds two replicas that both requested votes and became the leader in the same term. */
export function twoLeaders(leaderships: readonly LeadershipSpan[]): RuleFinding | undefined {
  const elected = leaderships.filter(({ campaign, event }) => campaign !== undefined && campaign.event < event);
  for (const [first, ...others] of Map.groupBy(elected, ({ term }) => term).values()) {
    const second = others.find(({ leader }) => leader !== first?.leader);
    if (first === undefined || second === undefined) continue;
    return {
      kind: "double-vote",
      interpretsVotes: true,
      title: `Term ${first.term} had two leaders`,
      proof:
        `Both had requested votes in that term. ${first.leader} started sending AppendEntries at ` +
        `${seconds(first.from)}, and ${second.leader} at ${seconds(second.from)}.`,
      steps: [leadershipMoment(first), { ...leadershipMoment(second), isBroken: true }],
      evidence: "Each leader needed a majority, and any two majorities have a replica in common.",
      candidates: ["election-quorum"],
    };
  }
  return undefined;
}

/** Finds a replica whose term decreased, because it accepted a request from an older term or was restarted. */
export function decreasedTerm(recording: Recording): RuleFinding | undefined {
  const highest = new Map<string, RecordedPeerMessage>();
  for (const message of recording.peers) {
    const { from, kind, isAnswer, isYes, term, at, event, type } = message;
    if (term === undefined || (kind !== "append" && kind !== "vote") || (isAnswer && isYes !== true)) continue;
    const before = highest.get(from) ?? message;
    if (term >= (before.term ?? 0)) {
      highest.set(from, message);
      continue;
    }
    const restart = restartBetween(recording, before, message);
    // A reply may be delayed by a disk write or another thread while the term increases.
    if (!restart && (message.request?.arrived ?? 0) < before.event) continue;
    const text = `${from} sent ${type} in term ${term} at ${seconds(at)}.`;
    return {
      kind: restart ? "state-lost-in-restart" : "stale-term-accepted",
      title: `${from} went back from term ${before.term} to term ${term}`,
      proof: `${text} It had sent ${before.type} in term ${before.term} at ${seconds(before.at)}${restart ? ", before its restart" : ""}.`,
      steps: [
        { event: before.event, name: "Newer term", text: `${from} sent ${before.type} in term ${before.term}.` },
        restart,
        { event, name: "Older term", text, isBroken: true },
      ],
      ...(!restart && { evidence: "A term never decreases, unless a replica copies it from an old message." }),
    };
  }
  return undefined;
}

/** A busy replica works through its queue within this time. */
const BACKLOG_MS = 1000;

/**
 * Finds a leader that kept sending appends after it received a higher term, either in its old term or in the new term
 * without an election.
 */
export function noStepDown(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  suspects = leaderships,
): StallFinding | undefined {
  const campaigns = campaignsOf(recording);
  for (const leadership of suspects) {
    const finding = ledWithoutElection(leadership, leaderships, campaigns) ?? ignoredHigherTerm(recording, leadership);
    if (finding !== undefined) return finding;
  }
  return undefined;
}

/** Finds a leader that adopted a higher term, and kept leading in it. */
function ledWithoutElection(
  leadership: LeadershipSpan,
  leaderships: readonly LeadershipSpan[],
  campaigns: readonly RecordedPeerMessage[],
): StallFinding | undefined {
  const { leader, term, event, to: end } = leadership;
  const before = leaderships.findLast((each) => each.leader === leader && each.event < event);
  if (term === undefined || before?.term === undefined || term <= before.term) return undefined;
  const lastCampaign = campaigns.findLast((each) => each.from === leader && each.event < event);
  if (lastCampaign === undefined || lastCampaign !== before.campaign) return undefined;
  const text =
    `${leader} started sending AppendEntries in term ${term} at ${seconds(leadership.from)}, without requesting ` +
    "votes in that term.";
  return {
    kind: "no-step-down",
    interpretsVotes: true,
    title: `${leader} sent AppendEntries in a term for which it was not elected`,
    proof: `${text} It had been the leader of term ${before.term}.`,
    steps: [leadershipMoment(before), { event, name: "Still leading", text, isBroken: true }],
    explains: ({ last }) => last.event > event && last.at <= end,
  };
}

/** Finds a leader that kept leading in its own term long after it had received a higher one. */
function ignoredHigherTerm(recording: Recording, leadership: LeadershipSpan): StallFinding | undefined {
  const { leader, term, event, to: end } = leadership;
  if (term === undefined) return undefined;
  const during = recording.peersBetween(event, recording.eventAt(end));
  const vote = during.find(
    (one) => one.from === leader && one.kind === "vote" && one.isYes && (one.request?.term ?? 0) > term,
  );
  const higher =
    vote?.request ??
    during.find((one) => one.to === leader && one.kind === "append" && (one.term ?? 0) > term && one.arrivedAt < end);
  const last = during.findLast((one) => one.from === leader && isAppend(one));
  if (higher === undefined || last === undefined) return undefined;
  const informedAt = vote?.at ?? higher.arrivedAt;
  if (last.at - informedAt < BACKLOG_MS) return undefined;
  const arrivalText = `A message with term ${higher.term} from ${higher.from} reached ${leader} at ${seconds(higher.arrivedAt)}${vote ? ", and it granted its vote" : ""}.`;
  const text = `${leader} still sent AppendEntries${inTerm(last)} at ${seconds(last.at)}.`;
  return {
    kind: "no-step-down",
    interpretsVotes: true,
    title: `${leader} kept leading after a higher term had reached it`,
    proof: `${arrivalText} ${text}`,
    steps: [
      { event: higher.arrived, name: "Higher term", text: arrivalText, isBroken: true },
      { event: last.event, name: "Still leading", text },
    ],
    ...(!vote && { evidence: "The only other explanation is a long backlog of unread messages." }),
    explains: ({ last: attempt }) => attempt.to === leader && attempt.event > event && attempt.at <= end,
    replicas: [leader, higher.from],
  };
}

/** Finds the first leader that lacked one of the puts, although a majority may have stored it in an earlier term. */
export function outdatedLeader(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  puts = answeredOperations(recording, "put"),
): RuleFinding | undefined {
  for (const leadership of leaderships) {
    const { leader, campaign, event } = leadership;
    if (campaign === undefined) continue;
    const put = puts.findLast(({ ok }) => ok.event < campaign.event && termAt(recording, ok) < (leadership.term ?? 0));
    if (put === undefined || !lacks(recording, put, campaign) || isUnconfirmed(recording, put, put.ok)) continue;
    const holders = recording
      .peersBetween(put.event, campaign.event)
      .filter(({ puts, arrived }) => puts.includes(put) && arrived < campaign.event)
      .flatMap(({ from, to }) => [from, to]);
    const votes = recording
      .peersBetween(campaign.event, event)
      .filter(({ kind, isYes, to }) => kind === "vote" && isYes === true && to === leader);
    const vote = votes.find(({ from }) => holders.includes(from));
    const text = `${leader} began to lead${inTerm(leadership)} at ${seconds(leadership.from)}. It had not received that put in any valid AppendEntries request.`;
    const voteText = vote && `${vote.from}, which had received the put, voted for ${leader}.`;
    return {
      kind: "vote-without-log-check",
      title: `${leader} was elected without an acknowledged put`,
      proof: `${put.ok.from} acknowledged the put ${requestLabel(put)} at ${seconds(put.ok.at)}. ${text}`,
      steps: [
        partitionMoment(recording, leader, put.ok.at),
        putMoment(put),
        vote && { event: vote.event, name: "Vote", text: voteText ?? "" },
        { event, name: "New leader", text, isBroken: true },
      ],
      evidence:
        voteText ?? "A majority may have stored the put, and a candidate needs at least one vote from that majority.",
      candidates: ["no-consistency-check", "commit-quorum", "election-quorum"],
    };
  }
  return undefined;
}

/** Whether a replica cannot have received a put before an event. Appends from a stale term don't count. */
export function lacks(
  recording: Recording,
  put: AnsweredOperation,
  { from: replica, event }: Pick<RecordedPeerMessage, "from" | "event">,
): boolean {
  if (put.attempts.some(({ to, answers }) => to === replica && answers[0]?.type !== "redirect")) return false;
  return !recording.peersBetween(put.event, event).some((message) => {
    const { to, arrived, arrivedAt, term = Infinity } = message;
    if (to !== replica || arrived >= event || !mayCarry(message, put)) return false;
    const isStale = term < termAt(recording, { from: to, at: arrivedAt }, 0);
    return !isStale && !isVoteRequest(message);
  });
}

function termAt(recording: Recording, { from, at }: { from: string; at: number }, fallback = Infinity): number {
  return recording.inferredLane(from).at(at)?.term ?? fallback;
}

function voteRequestMoment(campaign: RecordedPeerMessage) {
  return { event: campaign.event, name: "Election", text: `${campaign.from} asked for votes${inTerm(campaign)}.` };
}

function restartBetween({ lifecycleEvents }: Recording, first: RecordedPeerMessage, second: RecordedPeerMessage) {
  const restart = lifecycleEvents.find(
    ({ type, replica, event }) =>
      type === "restart" && replica === first.from && event > first.event && event < second.event,
  );
  return restart && { event: restart.event, name: "Restart", text: `${restart.replica} was restarted.` };
}
