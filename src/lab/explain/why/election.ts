// The messages and timers of one election, found by scanning backwards from an event.
import type { SendEvent, TraceEvent, TraceNodeId } from "../../trace/index.ts";
import type { MessageKind } from "../recording/message-meaning.ts";
import type { Recording } from "../recording/recording.ts";

/** The scan goes back at most this far. */
const ELECTION_MS_MAX = 10_000;

/** A message that arrived, with the replica at its other end. */
export interface Arrival {
  readonly event: number;
  readonly at: number;
  readonly from: TraceNodeId;
  /** Its row in `recording.messages`. */
  readonly row: number;
}

export interface Election {
  /** The granted votes that arrived before the event. */
  readonly votes: readonly Arrival[];
  readonly preVotes: readonly Arrival[];
  /** The leadership transfer request that started the election, if any. */
  readonly handover: Arrival | undefined;
  /** The election timeout that started the election, if any. */
  readonly timer: { readonly event: number; readonly at: number } | undefined;
  /** The notification of the leader's crash that started the election, if any. */
  readonly deathNotice: { readonly event: number; readonly at: number; readonly dead: TraceNodeId } | undefined;
  /** The candidate's first vote request. */
  readonly voteRequest: { readonly event: number; readonly at: number } | undefined;
}

type ElectionDraft = { -readonly [Field in keyof Election]: Election[Field] };

/** The candidate's election that was in progress at an event. */
export function electionOf(recording: Recording, candidate: TraceNodeId, event: number): Election {
  const election: ElectionDraft = {
    votes: [],
    preVotes: [],
    handover: undefined,
    timer: undefined,
    deathNotice: undefined,
    voteRequest: undefined,
  };
  const earliestAt = recording.event(event).at - ELECTION_MS_MAX;
  for (let number = event; number >= 1; number--) {
    const each = recording.event(number);
    if (each.at < earliestAt) break;
    const moment = { event: number, at: each.at };
    if (isElectionTimeout(candidate, each)) return { ...election, timer: moment };
    const dead = deathNoticeFor(candidate, each);
    if (dead !== undefined) return { ...election, deathNotice: { ...moment, dead } };
    if (each.type === "send" && each.from === candidate) {
      const { kind, isAnswer } = recording.meaningOf(each);
      if (kind === "vote" && !isAnswer) election.voteRequest = moment;
      else if (precedesElection(election, kind, each.at)) break;
    } else if (each.type === "deliver" && each.to === candidate) {
      noteArrival(election, recording, number);
      if (election.handover !== undefined) break;
    }
  }
  return election;
}

function isElectionTimeout(replica: TraceNodeId, event: TraceEvent): boolean {
  return event.type === "timer" && event.replica === replica && event.timer === "election" && event.action === "fire";
}

/** Of the messages that a candidate sent before its vote requests, only pre-votes belong to the election. */
function precedesElection({ voteRequest }: Election, kind: MessageKind, sentAt: number): boolean {
  return voteRequest !== undefined && voteRequest.at !== sentAt && kind !== "pre-vote";
}

function noteArrival(election: ElectionDraft, recording: Recording, event: number): void {
  const message = messageEndedBy(recording, event);
  if (message === undefined) return;
  const { kind, isYes, isAnswer } = recording.meaningOf(message.sent);
  if (kind === "vote" && isYes) election.votes = withEarlierVote(election.votes, message.arrival);
  if (kind === "pre-vote" && isYes) election.preVotes = withEarlierVote(election.preVotes, message.arrival);
  if (kind === "handover" && !isAnswer) election.handover = message.arrival;
}

/** The dead member, if this event is a death notice to the replica. */
function deathNoticeFor(replica: TraceNodeId, event: TraceEvent): TraceNodeId | undefined {
  if (event.type !== "annotation" || event.text !== "death-notice" || event.replica !== replica) return undefined;
  return /"dead":"(\w+)"/.exec(event.detail ?? "")?.[1];
}

/** The message that a `deliver` or `drop` event ends; undefined if the trace began after it was sent. */
export function messageEndedBy(
  recording: Recording,
  event: number,
): { readonly arrival: Arrival; readonly sent: SendEvent; readonly sentEvent: number } | undefined {
  const end = recording.event(event);
  if (end.type !== "deliver" && end.type !== "drop") return undefined;
  const row = recording.messages.rowOf(end.id);
  const sentEvent = row === undefined ? undefined : recording.messages.sent.values[row];
  if (row === undefined || sentEvent === undefined) return undefined;
  const sent = recording.event(sentEvent);
  if (sent.type !== "send") return undefined;
  return { arrival: { event, at: end.at, from: end.from, row }, sent, sentEvent };
}

/** The scan runs backwards, so each vote goes in front, and replaces a later copy of itself. */
function withEarlierVote(votes: readonly Arrival[], vote: Arrival): readonly Arrival[] {
  return [vote, ...votes.filter(({ from }) => from !== vote.from)];
}
