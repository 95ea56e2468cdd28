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
  /** The leader asked it to take over. */
  readonly handover: Arrival | undefined;
  /** Its election timer went off. */
  readonly timer: { readonly event: number; readonly at: number } | undefined;
  /** It was notified of the leader's death. */
  readonly deathNotice: { readonly event: number; readonly at: number; readonly dead: TraceNodeId } | undefined;
  /** Its first request for votes. */
  readonly asked: { readonly event: number; readonly at: number } | undefined;
}

/** The candidate's election that was in progress at an event. */
export function electionOf(recording: Recording, candidate: TraceNodeId, event: number): Election {
  const [votes, preVotes]: [Arrival[], Arrival[]] = [[], []];
  const { at: end } = recording.event(event);
  let asked: Election["asked"];
  let handover: Arrival | undefined;
  for (let number = event; number >= 1; number--) {
    const each = recording.event(number);
    if (each.at < end - ELECTION_MS_MAX) break;
    if (each.type === "timer" && each.replica === candidate && each.timer === "election" && each.action === "fire") {
      return { votes, preVotes, handover, timer: { event: number, at: each.at }, deathNotice: undefined, asked };
    }
    const dead = deathNoticeFor(candidate, each);
    if (dead !== undefined)
      return { votes, preVotes, handover, timer: undefined, deathNotice: { event: number, at: each.at, dead }, asked };
    if (each.type === "send" && each.from === candidate) {
      const { kind, isAnswer } = recording.meaningOf(each);
      if (kind === "vote" && !isAnswer) asked = { event: number, at: each.at };
      // Messages from before its vote requests are not part of this election.
      else if (asked !== undefined && asked.at !== each.at && kind !== "pre-vote") break;
    }
    if (each.type !== "deliver" || each.to !== candidate) continue;
    const heard = messageEndedBy(recording, number);
    if (heard === undefined) continue;
    const { kind, isYes, isAnswer } = recording.meaningOf(heard.sent);
    if (isVote("vote", { kind, isYes })) add(votes, heard.heard);
    else if (isVote("pre-vote", { kind, isYes })) add(preVotes, heard.heard);
    else if (kind === "handover" && !isAnswer) {
      handover = heard.heard;
      break;
    }
  }
  return { votes, preVotes, handover, timer: undefined, deathNotice: undefined, asked };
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
): { readonly heard: Arrival; readonly sent: SendEvent; readonly sentEvent: number } | undefined {
  const end = recording.event(event);
  if (end.type !== "deliver" && end.type !== "drop") return undefined;
  const row = recording.messages.rowOf(end.id);
  const sentEvent = row === undefined ? undefined : recording.messages.sent.values[row];
  if (row === undefined || sentEvent === undefined) return undefined;
  const sent = recording.event(sentEvent);
  if (sent.type !== "send") return undefined;
  return { heard: { event, at: end.at, from: end.from, row }, sent, sentEvent };
}

function isVote(wanted: MessageKind, { kind, isYes }: { kind: MessageKind; isYes: boolean | undefined }): boolean {
  return kind === wanted && isYes === true;
}

/** The scan runs backwards, so each vote goes in front, and replaces a later copy of itself. */
function add(votes: Arrival[], vote: Arrival): void {
  const known = votes.findIndex(({ from }) => from === vote.from);
  if (known >= 0) votes.splice(known, 1);
  votes.unshift(vote);
}
