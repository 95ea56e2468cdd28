// How a replica came to lead, or to ask for votes: the messages and timers of one election.
import type { SendEvent, TraceEvent, TraceNodeId } from "../../trace/index.ts";
import type { MessageKind } from "../recording/message-meaning.ts";
import type { Recording } from "../recording/recording.ts";

/** An election is looked for no further back than this. */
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
  /** Yes to the request for votes, in time for the end. */
  readonly votes: readonly Arrival[];
  readonly preVotes: readonly Arrival[];
  /** The leader asked it to take over. */
  readonly handover: Arrival | undefined;
  /** Its election timer went off. */
  readonly timer: { readonly event: number; readonly at: number } | undefined;
  /** It was told that the leader had died. */
  readonly deathNotice: { readonly event: number; readonly at: number; readonly dead: TraceNodeId } | undefined;
  /** Its first request for votes. */
  readonly asked: { readonly event: number; readonly at: number } | undefined;
}

/** What happened to a candidate in the election that was going on at an event. */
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
      // What it said before it asked for votes belongs to no election.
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

/** Who has died, according to what this replica was told. */
function deathNoticeFor(replica: TraceNodeId, event: TraceEvent): TraceNodeId | undefined {
  if (event.type !== "annotation" || event.text !== "death-notice" || event.replica !== replica) return undefined;
  return /"dead":"(\w+)"/.exec(event.detail ?? "")?.[1];
}

/** The message that a `deliver` event ends; undefined when the trace began after its sending. */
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

/** Found from the last to the first: earlier ones go in front, and copies are left out. */
function add(votes: Arrival[], vote: Arrival): void {
  const known = votes.findIndex(({ from }) => from === vote.from);
  if (known >= 0) votes.splice(known, 1);
  votes.unshift(vote);
}
