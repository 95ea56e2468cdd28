// The messages and timers of one election, found by scanning backwards from an event.
import type { SendEvent, TraceEvent, TraceNodeId } from "../../trace/index.ts";
import type { Recording } from "../recording/recording.ts";
import type { RoleState, RoleTransition } from "../recording/role-transitions.ts";

/** The scan goes back this far, or to the start of the election if the replica has reported that. */
const ELECTION_MS_MAX = 10_000;

interface Moment {
  readonly event: number;
  readonly at: number;
}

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
  readonly handover?: Arrival;
  /** The election timeout that started the election, if any. */
  readonly timer?: Moment;
  /** The simulator's order to start the election, if any. */
  readonly order?: Moment;
  /** The notification of the leader's crash that started the election or shortened the timeout, if any. */
  readonly deathNotice: DeathNotice | undefined;
  /** The candidate's first vote request. */
  readonly voteRequest: Moment | undefined;
}

export type DeathNotice = Moment & { readonly dead: TraceNodeId };

/** The candidate's election that was in progress at an event. */
export function electionOf(recording: Recording, candidate: TraceNodeId, event: number): Election {
  const campaign = campaignOf(recording, candidate, event);
  const candidacy = campaign.find(({ after }) => after.role === "candidate");
  const [start] = campaign;
  const reportedTerm = start && electionTermOf(start.after);
  // A real process reports its state on another channel than its messages, so requests and votes can precede `start`.
  const from = Math.min(start?.event ?? event, recording.eventAt(recording.event(event).at - ELECTION_MS_MAX));
  const request = firstVoteRequest(recording, candidate, { from, to: event });
  const isOfEarlierElection =
    reportedTerm !== undefined && (request?.term ?? candidacy?.after.term ?? 0) < reportedTerm;
  const voteRequest = isOfEarlierElection ? undefined : request;
  const term = voteRequest?.term ?? reportedTerm;
  const votesFrom = voteRequest?.event ?? start?.event ?? from;
  const votes = grantsOf(recording, { candidate, kind: "vote", term, from: votesFrom, to: event });

  const preVotesEnd = candidacy?.event ?? voteRequest?.event ?? event;
  const { since, ...trigger } = triggerOf(recording, candidate, { start, to: preVotesEnd });
  // Implementations disagree on the term that a pre-vote carries. In Keelson, it is the term of the election.
  const preVoteTerm = recording.isCourseRun ? undefined : term;
  const preVotes = grantsOf(recording, {
    candidate,
    kind: "pre-vote",
    term: preVoteTerm,
    from: since,
    to: preVotesEnd,
  });
  const before = start && recording.transitions.last(candidate, start.event - 1);
  const deathNotice = deathNoticeOf(recording, start) ?? (trigger.timer && deathNoticeOf(recording, before));
  return {
    votes,
    preVotes,
    voteRequest: voteRequest && { event: voteRequest.event, at: voteRequest.at },
    deathNotice,
    ...trigger,
  };
}

/** The term that a replica leads or campaigns for. A pre-candidate has not entered that term yet. */
export function electionTermOf({ role, term }: RoleState): number | undefined {
  return role === "pre-candidate" && term !== undefined ? term + 1 : term;
}

/** The notification that caused a transition, if the replica gave up its leader because it was told of its death. */
export function deathNoticeOf(recording: Recording, transition: RoleTransition | undefined): DeathNotice | undefined {
  if (transition?.before.leader === undefined || reasonOf(recording, transition) !== "death") return undefined;
  return { event: transition.event, at: transition.at, dead: transition.before.leader };
}

/** The reason that the trace gives for a transition, such as "election timer". */
export function reasonOf(recording: Recording, { event }: RoleTransition): string | undefined {
  const state = recording.event(event);
  return state.type === "state" ? state.why : undefined;
}

/** The reported transitions to pre-candidate and candidate of the election at an event, in chronological order. */
function campaignOf({ transitions }: Recording, candidate: TraceNodeId, event: number): readonly RoleTransition[] {
  const running = transitions.of(candidate).filter((each) => each.event <= event && each.after.role !== "paused");
  const last = running.at(-1);
  const term = last && electionTermOf(last.after);
  if (term === undefined) return [];
  const earlier = running.findLastIndex(({ after }) => electionTermOf(after) !== term || !isCampaigning(after));
  return running.slice(earlier + 1).filter(({ after }) => after.role !== "leader");
}

function isCampaigning({ role }: RoleState): boolean {
  return role === "pre-candidate" || role === "candidate" || role === "leader";
}

/**
 * The first request of the candidate's last election in a range of events. A candidate may repeat its requests. If they
 * carry no term, a repetition cannot be told from a new election, and any other message in between separates the two.
 */
function firstVoteRequest(
  recording: Recording,
  candidate: TraceNodeId,
  { from, to }: { readonly from: number; readonly to: number },
): (Moment & { readonly term: number | undefined }) | undefined {
  let first: ReturnType<typeof firstVoteRequest>;
  for (let number = to; number >= from; number--) {
    const each = recording.event(number);
    if (each.type !== "send" || each.from !== candidate) continue;
    const { kind, isAnswer, term } = recording.meaningOf(each);
    if (kind === "vote" && !isAnswer) {
      if (first !== undefined && term !== first.term) break;
      first = { event: number, at: each.at, term };
    } else if (first !== undefined && first.term === undefined && first.at !== each.at) break;
  }
  return first;
}

/**
 * Finds what made the candidate start the election, by scanning backwards from the end of its pre-vote phase. `since` is
 * the event at which the scan ended.
 */
function triggerOf(
  recording: Recording,
  candidate: TraceNodeId,
  { start, to }: { readonly start: RoleTransition | undefined; readonly to: number },
): Pick<Election, "timer" | "handover" | "order"> & { readonly since: number } {
  const startedAt = start?.at ?? recording.event(to).at;
  for (let number = to; number >= 1; number--) {
    const each = recording.event(number);
    const moment = { event: number, at: each.at };
    if (isElectionTimeout(candidate, each)) return { since: number, timer: moment };
    if (number === start?.event) {
      const reason = reasonOf(recording, start);
      if (reason === "campaign") return { since: number, order: moment };
      if (reason === "death") return { since: number };
    }
    // Whatever else arrives during an election did not start it.
    if (start !== undefined && number >= start.event) continue;
    const message = each.type === "deliver" && each.to === candidate ? messageEndedBy(recording, number) : undefined;
    const received = message && recording.meaningOf(message.sent);
    if (message && received?.kind === "handover" && !received.isAnswer)
      return { since: number, handover: message.arrival };
    const isEarlierSend = each.type === "send" && each.from === candidate && each.at !== startedAt;
    if (isEarlierSend && recording.meaningOf(each).kind !== "pre-vote") return { since: number };
    if (start === undefined && each.at < startedAt - ELECTION_MS_MAX) return { since: number };
  }
  return { since: 1 };
}

function isElectionTimeout(replica: TraceNodeId, event: TraceEvent): boolean {
  return event.type === "timer" && event.replica === replica && event.timer === "election" && event.action === "fire";
}

/** The first vote or pre-vote from each replica that arrived in a range of events, except those for other terms. */
function grantsOf(
  recording: Recording,
  wanted: {
    readonly candidate: TraceNodeId;
    readonly kind: "vote" | "pre-vote";
    readonly term: number | undefined;
    readonly from: number;
    readonly to: number;
  },
): readonly Arrival[] {
  const grants = new Map<TraceNodeId, Arrival>();
  for (let number = wanted.from; number <= wanted.to; number++) {
    const each = recording.event(number);
    const message = each.type === "deliver" && each.to === wanted.candidate && messageEndedBy(recording, number);
    if (!message || grants.has(message.arrival.from)) continue;
    const { kind, isYes, term } = recording.meaningOf(message.sent);
    const isOtherTerm = term !== undefined && wanted.term !== undefined && term !== wanted.term;
    if (kind === wanted.kind && isYes === true && !isOtherTerm) grants.set(message.arrival.from, message.arrival);
  }
  return [...grants.values()];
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
