// The state of the run at the displayed time, as the stage draws it.
import { cutOffAmong, type Recording } from "../../../src/lab/explain/index.ts";
import type { RunView, SendEvent, TracedReplica, TraceEntry, TraceRole } from "../../../src/lab/trace/index.ts";
import { roleOrLearner } from "../../shared/learners.ts";
import { textOfEntry } from "../../shared/log-entry.ts";
import { isHousekeeping } from "./log-columns.ts";
import { Readings } from "./readings.ts";

export interface Moment {
  /** The number of the last event up to this time; 0 if there is none. */
  readonly event: number;
  readonly at: number;
  /** The trace's state, without the logs on lost disks, and with the role "learner". */
  readonly view: RunView;
  readonly readings: Readings;
  /** All past and present members in display order, excluding spare machines that have not joined. */
  readonly members: readonly string[];
  readonly voters: readonly string[];
  /** The leader with the highest term. */
  readonly leader: string | undefined;
  readonly cutOff: ReadonlySet<string>;
  /** The members that have an entry on their disks. */
  readonly holdersOf: (entry: TraceEntry) => readonly string[];
}

const EMPTY_VIEW: RunView = { replicas: {}, underway: [], operations: [] };

export function momentAt(recording: Recording, at: number, readings = new Readings()): Moment {
  const event = recording.eventCount === 0 ? 0 : recording.eventAt(at);
  const view = event === 0 ? EMPTY_VIEW : displayedView(recording, { event, at, readings });
  const members = recording.replicas.filter((id) => {
    const { role, status, term = 0, membership } = view.replicas[id] ?? {};
    if (role === undefined && status !== "dead") return false;
    // A spare machine is still in term 0, and is not in any membership.
    return term > 0 || membership?.voters.includes(id) === true || recording.memberships.has(id, at);
  });
  const leaders = members.filter((id) => isLeading(view.replicas[id]));
  const leader = leaders.toSorted((one, other) => termOf(view, other) - termOf(view, one))[0];
  const membership = view.replicas[leader ?? members[0] ?? ""]?.membership;
  const voters = membership?.voters ?? members;
  const cutOff = new Set(cutOffAmong(view.partition, members, recording.membershipAt(at)));
  const holdersOf = (entry: TraceEntry) => recording.holdersOf(entry, event);
  return { event, at, view, readings, members, voters, leader, cutOff, holdersOf };
}

function displayedView(
  recording: Recording,
  { event, at, readings }: Pick<Moment, "event" | "at" | "readings">,
): RunView {
  const view = recording.stateAfter(event);
  const replicas = Object.entries(view.replicas).map(([id, traced]) => {
    const role = roleOrLearner(recording, { replica: id, role: traced.role, at });
    const replica = { ...traced, ...(role && { role }) };
    const { log, durable, ...rest } = replica;
    return [id, readings.latestAt(id, at)?.isDiskLost === true ? rest : replica] as const;
  });
  return { ...view, replicas: Object.fromEntries(replicas) };
}

/** The role to display. A crash or a pause overrides the Raft role. */
export function roleOf(view: TracedReplica | undefined): TraceRole | undefined {
  if (view === undefined) return undefined;
  return view.status === "up" ? view.role : view.status;
}

export function isUp({ view }: Moment, member: string): boolean {
  return view.replicas[member]?.status === "up";
}

/** A candidate if there is one, otherwise a pre-candidate. */
export function candidateOf(moment: Moment): string | undefined {
  const withRole = (role: TraceRole) => moment.members.find((member) => roleOf(moment.view.replicas[member]) === role);
  return withRole("candidate") ?? withRole("pre-candidate");
}

function isLeading(view: TracedReplica | undefined): boolean {
  return roleOf(view) === "leader";
}

function termOf(view: RunView, member: string): number {
  return view.replicas[member]?.term ?? 0;
}

/** A message that is in flight, or was just lost. */
export interface MessageChip {
  readonly id: number;
  readonly from: string;
  readonly to: string;
  /** The fraction of its path that it has travelled. */
  readonly share: number;
  /** The time from its sending to its arrival, in virtual ms. */
  readonly flightMs: number;
  readonly term: number | undefined;
  readonly text: string | undefined;
  /** The shape: a box for "entry", a pill for "vote", and a dot for "dot" and "quiet" (a heartbeat). */
  readonly form: "entry" | "vote" | "dot" | "quiet";
  readonly isLost: boolean;
}

/** A cross stays this long where a message was lost, virtual ms. */
const CROSS_MS = 25;
/** The fraction of the path at which a message that never left its sender is drawn. */
const LOST_SHARE = 0.28;

/** The messages between members that are in flight, or were just lost. */
export function messageChipsAt(recording: Recording, { at, event, view, members }: Moment): readonly MessageChip[] {
  const { messages } = recording;
  const chips: MessageChip[] = [];
  for (const { id, from, to } of view.underway) {
    const row = messages.rowOf(id);
    if (row === undefined || !members.includes(from) || !members.includes(to)) continue;
    const [sentAt = 0, endedAt = 0] = [messages.sentAt.values[row], messages.endedAt.values[row]];
    // If its arrival isn't simulated yet, assume the usual delay.
    const end = Number.isFinite(endedAt) ? endedAt : sentAt + 20;
    const share = end <= sentAt ? 0 : Math.min(1, (at - sentAt) / (end - sentAt));
    chips.push({ ...chipAppearance(recording, row, view), id, from, to, share, flightMs: end - sentAt, isLost: false });
  }
  for (let number = event; number >= 1; number--) {
    const dropped = recording.event(number);
    if (dropped.at < at - CROSS_MS) break;
    if (dropped.type !== "drop" || !members.includes(dropped.from) || !members.includes(dropped.to)) continue;
    const row = messages.rowOf(dropped.id);
    if (row === undefined || messages.isQuiet.values[row] === 1) continue;
    const { id, from, to } = dropped;
    const share = dropped.reason === "dead" ? 0.93 : LOST_SHARE;
    chips.push({ ...chipAppearance(recording, row, view), id, from, to, share, flightMs: 0, isLost: true });
  }
  return chips;
}

function chipAppearance(recording: Recording, row: number, view: RunView): Pick<MessageChip, "term" | "text" | "form"> {
  const { messages } = recording;
  const sent = recording.event(messages.sent.values[row] ?? 1);
  if (sent.type !== "send") return { term: undefined, text: undefined, form: "dot" };
  const { term, message, summary } = sent;
  if (messages.isQuiet.values[row] === 1) return { term, text: undefined, form: "quiet" };
  switch (message) {
    case "RequestVote":
      return { term, text: "vote?", form: "vote" };
    case "PreVote":
      return { term, text: "pre-vote?", form: "vote" };
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return { term, text: summary === "granted" ? "yes" : "no", form: "vote" };
    case "TimeoutNow":
      return { term, text: "take over", form: "vote" };
    default: {
      const entries = entriesIn(sent, view).filter((entry) => !isHousekeeping(entry));
      const [first] = entries;
      if (first === undefined) return { term, text: undefined, form: "dot" };
      return {
        term: first.term,
        text: entries.length === 1 ? textOfEntry(first) : `${entries.length} entries`,
        form: "entry",
      };
    }
  }
}

/** The entries that a message carries, as its sender's log has them. */
function entriesIn(sent: SendEvent, view: RunView): readonly TraceEntry[] {
  const [, from, to] = /entries (\d+)\.\.(\d+)/.exec(sent.summary ?? "") ?? [];
  const entries = view.replicas[sent.from]?.log?.entries ?? [];
  if (from === undefined || to === undefined) return [];
  return entries.filter(({ index }) => index >= Number(from) && index <= Number(to));
}
