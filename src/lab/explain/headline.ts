// The headline above a page's drawing: one sentence on the cluster's state, and one on its cause.

import { ownValue } from "../../base/index.ts";
import type { RunView, TracedReplica, TraceEntry, TraceMembership, TraceNodeId } from "../trace/index.ts";
import { actingLeader } from "./recording/acting-leader.ts";
import type { LaneSpan } from "./recording/lanes.ts";
import type { PartitionSpan } from "./recording/partition-spans.ts";
import { cutOffAmong, formsQuorum, majoritySize, membershipOf, reachableFrom, votersOf } from "./recording/reach.ts";
import type { Recording } from "./recording/recording.ts";
import { becomesLeader } from "./recording/role-transitions.ts";
import { elapsedText } from "./text/elapsed.ts";
import { code, type Phrase, say } from "./text/phrase.ts";
import { tallyText } from "./text/tally.ts";
import { count, entryName, listText, seconds } from "./text/words.ts";
import { latestVictory, leadershipEndOf, previousVictory } from "./why/leadership-end.ts";

/** The headline mentions an entry that stays uncommitted for this long. Replication normally takes milliseconds. */
const SLOW_COMMIT_MS = 1000;

export interface Headline {
  readonly title: Phrase;
  readonly detail?: Phrase;
}

/** The sentence for the moment right after an event. */
export function headline(recording: Recording, event: number): Headline {
  const number = Math.min(Math.max(event, 1), recording.eventCount);
  if (number === 0) return { title: say`Nothing has happened yet.` };
  const moment = new Moment(recording, number);
  const { leader } = moment;
  if (leader === undefined) return leaderlessHeadline(moment);
  return moment.hasJustWon(leader) ? electionHeadline(moment, leader) : leaderHeadline(moment, leader);
}

/** The state of a run after an event. */
class Moment {
  readonly recording: Recording;
  readonly event: number;
  readonly view: RunView;
  /** The leader with the highest term; any others have been replaced. */
  readonly leader: TraceNodeId | undefined;
  /** The membership of that leader, or else of the latest one. */
  readonly membership: TraceMembership;
  readonly voters: readonly TraceNodeId[];

  constructor(recording: Recording, event: number) {
    this.recording = recording;
    this.event = event;
    this.view = recording.stateAfter(event);
    this.leader = this.withRole("leader").toSorted((one, other) => this.termOf(other) - this.termOf(one))[0];
    this.membership =
      this.leader === undefined ? recording.membershipAt(this.at) : membershipOf(this.view, this.leader);
    this.voters = votersOf(this.membership);
  }

  get at(): number {
    return this.recording.event(this.event).at;
  }

  replica(id: TraceNodeId): TracedReplica {
    return ownValue(this.view.replicas, id) ?? { status: "up" };
  }

  withRole(role: TracedReplica["role"]): readonly TraceNodeId[] {
    const replicas = Object.entries(this.view.replicas);
    const roleOf = (id: TraceNodeId) => (this.#inferred(id) ?? this.replica(id)).role;
    return replicas.filter(([id, view]) => view.status === "up" && roleOf(id) === role).map(([id]) => id);
  }

  termOf(id: TraceNodeId): number {
    return (this.#inferred(id) ?? this.replica(id)).term ?? 0;
  }

  #inferred(id: TraceNodeId): LaneSpan | undefined {
    const { recording, event } = this;
    return recording.isInferred(id) ? recording.lane(id).spans.findLast((span) => span.event <= event) : undefined;
  }

  /** The running voters that can exchange messages with a replica, itself included. */
  reachableVoters(id: TraceNodeId): readonly TraceNodeId[] {
    return reachableFrom(this.view.partition, id, this.voters).filter((other) => this.replica(other).status === "up");
  }

  hasJustWon(leader: TraceNodeId): boolean {
    const transition = this.recording.transitions.last(leader, this.event, becomesLeader);
    return transition !== undefined && transition.at === this.at && transition.after.term !== undefined;
  }
}

function electionHeadline(moment: Moment, leader: TraceNodeId): Headline {
  const title = say`${leader} wins the election for term ${moment.termOf(leader)}`;
  const { recording } = moment;
  const victory = recording.transitions.last(leader, moment.event, becomesLeader);
  const ending = victory && leadershipEndOf(recording, previousVictory(recording, victory), victory.event);
  return { title, ...(ending && { detail: say`${ending.text}.` }) };
}

function leaderHeadline(moment: Moment, leader: TraceNodeId): Headline {
  const { voters, membership } = moment;
  const reach = moment.reachableVoters(leader);
  const isReported = moment.replica(leader).term !== undefined;
  const leads = isReported ? "leads" : "acts as the leader";
  const detail =
    oldLeaderDetail(moment, leader) ?? cutOffDetail(moment, { leader, reach }) ?? entryDetail(moment, leader);
  const withDetail = (title: Phrase): Headline => ({ title, ...(detail && { detail }) });
  if (!formsQuorum(membership, reach)) {
    const few = reach.every((id) => id === leader)
      ? "no other member"
      : `only ${reach.length} of ${voters.length} members`;
    return withDetail(say`${leader} ${leads}, but reaches ${few}: no write can commit.`);
  }
  const waiting = waitingEntry(moment, leader);
  if (waiting !== undefined) {
    return withDetail(
      say`${leader} leads, but ${entryName(waiting.entry)} has waited for ${elapsedText({ from: waiting.since, to: moment.at })} to commit.`,
    );
  }
  if (reach.length === voters.length)
    return withDetail(say`${leader} ${leads}, and reaches all ${voters.length} members.`);
  const consequence = isReported ? "so writes still commit" : "which is enough for writes";
  return withDetail(say`${leader} ${leads}. It reaches ${reach.length} of ${voters.length} members, ${consequence}.`);
}

/** The first uncommitted entry, if it is older than SLOW_COMMIT_MS. */
function waitingEntry(
  { recording, view, at }: Moment,
  leader: TraceNodeId,
): { readonly entry: TraceEntry; readonly since: number } | undefined {
  const { log, commitIndex = 0 } = view.replicas[leader] ?? {};
  const entry = log?.entries.find(({ index }) => index === commitIndex + 1);
  const origin = entry && recording.entries.origin(entry);
  if (entry === undefined || origin === undefined) return undefined;
  const since = recording.event(origin.event).at;
  return at - since < SLOW_COMMIT_MS ? undefined : { entry, since };
}

/** A leader of an earlier term that hasn't heard of the new one. */
function oldLeaderDetail(moment: Moment, leader: TraceNodeId): Phrase | undefined {
  const [old] = moment.withRole("leader").filter((id) => id !== leader);
  if (old === undefined || moment.replica(old).term === undefined) return undefined;
  return say`${old} still acts as the leader of term ${moment.termOf(old)}, and does not know of ${leader}.`;
}

/** The members that are cut off or down, and the outcome of their newest entry. */
function cutOffDetail(
  { voters, membership, recording, view, event }: Moment,
  { leader, reach }: { readonly leader: TraceNodeId; readonly reach: readonly TraceNodeId[] },
): Phrase | undefined {
  const missing = voters.filter((id) => !reach.includes(id));
  if (missing.length === 0) return undefined;
  if (missing.every((id) => view.replicas[id]?.status !== "up")) return absenceDetail(view, missing);
  const partition = recording.partitions.all.findLast((span) => span.event <= event);
  if (partition === undefined) return undefined;
  const since = (holds: (span: PartitionSpan) => boolean) =>
    seconds(recording.partitions.firstOfSeries(partition, holds).from);
  const isolated = cutOffAmong(partition, voters.includes(leader) ? voters : [leader, ...voters], membership);
  if (isolated.length === 0) {
    const far = missing.filter((id) => reachableFrom(partition, leader, [id]).length === 0);
    const from = since((span) => reachableFrom(span, leader, far).length === 0);
    return say`${leader} has had no working link to ${listText(far)} since ${from}.`;
  }
  const from = since((span) => cutOffAmong(span, isolated, membership).length === isolated.length);
  const cut = say`${listText(isolated)} ${isolated.length === 1 ? "has" : "have"} been cut off since ${from}.`;
  const lost = isolated.includes(leader) ? undefined : replacedEntry(view, { leader, missing: isolated });
  if (lost === undefined || recording.entries.commitOf(lost.entry.index)?.term === lost.entry.term) return cut;
  return say`${cut} The newest entry of ${lost.replica}, ${entryName(lost.entry)}, never committed: ${leader} has another one in its place.`;
}

/** "a1 and a2 are down. a3 is paused." */
function absenceDetail({ replicas }: RunView, absent: readonly TraceNodeId[]): Phrase {
  const groups = Map.groupBy(absent, (id) => (replicas[id]?.status === "paused" ? "paused" : "down"));
  return [[...groups].map(([state, ids]) => `${listText(ids)} ${ids.length === 1 ? "is" : "are"} ${state}.`).join(" ")];
}

/** The last entry of one of these members, if it conflicts with the leader's log. */
function replacedEntry(
  { replicas }: RunView,
  { leader, missing }: { readonly leader: TraceNodeId; readonly missing: readonly TraceNodeId[] },
): { readonly replica: TraceNodeId; readonly entry: TraceEntry } | undefined {
  const log = replicas[leader]?.log;
  for (const replica of missing) {
    const entry = replicas[replica]?.log?.entries.at(-1);
    const leaderEntry = entry && log?.entries[entry.index - log.snapshotIndex - 1];
    if (entry !== undefined && leaderEntry !== undefined && leaderEntry.term !== entry.term) return { replica, entry };
  }
  return undefined;
}

/** The replication progress of the first uncommitted entry. */
function entryDetail({ recording, event, view, membership }: Moment, leader: TraceNodeId): Phrase | undefined {
  const { log, commitIndex = 0, term } = view.replicas[leader] ?? {};
  const next = log?.entries.find(({ index }) => index === commitIndex + 1);
  if (next === undefined) return undefined;
  const holders = recording.holdersOf(next, event);
  const copies = say`${capitalized(entryName(next))} is on ${tallyText(membership, holders, "disks")}`;
  if (!formsQuorum(membership, holders)) return say`${copies}, and commits when a majority has it.`;
  if (term !== undefined && next.term < term)
    return say`${copies}. It is from term ${next.term}, so it commits with the first entry of term ${term}.`;
  return say`${copies}: a majority has it.`;
}

/** Capitalizes a phrase. */
function capitalized([first, ...rest]: Phrase): Phrase {
  return typeof first === "string"
    ? [`${first.charAt(0).toUpperCase()}${first.slice(1)}`, ...rest]
    : [...(first ? [first] : []), ...rest];
}

function leaderlessHeadline(moment: Moment): Headline {
  const { recording, event } = moment;
  const { voters } = moment.membership;
  if (recording.transitions.all.length === 0) return messagesOnlyHeadline(recording, event);
  const ending = leadershipEndOf(recording, latestVictory(recording, event), event);
  const isReported = Object.values(moment.view.replicas).some(({ term }) => term !== undefined);
  if (!isReported)
    return { title: say`No member acts as the leader.`, ...(ending && { detail: say`${ending.text}.` }) };
  const wait = say`Writes wait until a new leader is elected.`;
  const detail = ending === undefined ? wait : say`${ending.text}. ${wait}`;
  const running = voters.filter((id) => moment.replica(id).status === "up");
  const majority = majoritySize(voters.length);
  if (running.length < majority) {
    return {
      title: say`No leader: only ${running.length} of ${voters.length} members are up, and ${majority} are needed to elect a leader.`,
    };
  }
  return { title: say`No leader. ${campaignText(moment)}`, detail };
}

/** The headline for a trace that reports no roles, taken from its messages. */
function messagesOnlyHeadline(recording: Recording, event: number): Headline {
  const acting = actingLeader(recording, event);
  const title =
    acting === undefined
      ? say`${count(recording.replicas.length, "member")} exchange messages.`
      : say`${acting.replica} acts as the leader: it sends entries and heartbeats to ${listText(acting.to)}.`;
  return { title, detail: HOW_TO_REPORT_STATE };
}

function campaignText(moment: Moment): string {
  const candidates = moment.withRole("candidate");
  const [first] = moment.withRole("pre-candidate");
  if (candidates.length > 1) return `${listText(candidates)} compete for the votes.`;
  if (candidates.length === 1) return `${listText(candidates)} asks the others for their votes.`;
  if (first !== undefined) return `${first} starts a pre-vote.`;
  return "The first member whose election timer fires will ask for votes.";
}

const HOW_TO_REPORT_STATE = say`This trace has only messages. To see roles, terms and logs, print a line when they change: ${code('{"keelson": "state", "role": "leader", "term": 3}')}`;
