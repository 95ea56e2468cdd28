// A narration of a range of events. Similar events are merged into one line: "n1, n2 and n4 vote for n3".

import { findRule } from "../rules/index.ts";
import type { SendEvent, StateEvent, TimerEvent, TraceEvent, TraceNodeId } from "../trace/index.ts";
import { OUTCOME } from "./recording/messages.ts";
import type { Recording } from "./recording/recording.ts";
import { eventText } from "./text/event-text.ts";
import { code, type Phrase, say, strong } from "./text/phrase.ts";
import { entryNames, guessSuffix, listText, requestText, valueText } from "./text/words.ts";

/** One line of a narration. */
export interface NarrationLine {
  /** The first event that it covers. */
  readonly event: number;
  readonly at: number;
  readonly text: Phrase;
  /** Client activity, or a single step of something that another line summarizes. */
  readonly isMinor?: boolean;
}

/** Equal actions of several replicas within this time are merged into one line. */
const MERGE_WINDOW_MS = 100;

/** In a longer message, only the last entries are likely to be new. */
const RECENT_ENTRIES_MAX = 20;

/** A line that further replicas may still join. */
interface Draft {
  readonly event: number;
  readonly at: number;
  readonly names: TraceNodeId[];
  readonly text: (names: readonly TraceNodeId[]) => Phrase;
  readonly isMinor: boolean;
}

type Line = Pick<Draft, "text"> & {
  /** Drafts with the same key become one line. */
  readonly key?: string;
  readonly name?: TraceNodeId;
  readonly isMinor?: boolean;
  /** "begins" always starts a new line; "adds" only extends an existing one. */
  readonly role?: "begins" | "adds";
};

/** Narrates the events `from` to `to`, both included. */
export function narrate(
  recording: Recording,
  range: { readonly from: number; readonly to: number },
): readonly NarrationLine[] {
  const [from, to] = [Math.max(1, range.from), Math.min(range.to, recording.eventCount)];
  const drafts: Draft[] = [];
  const latest = new Map<string, Draft>();
  for (let number = from; number <= to; number++) {
    const event = recording.event(number);
    for (const { key, name, text, isMinor = false, role } of narrateEvent(recording, event, number)) {
      const existing = key === undefined || role === "begins" ? undefined : latest.get(key);
      if (existing !== undefined && event.at - existing.at <= MERGE_WINDOW_MS) {
        if (name !== undefined && !existing.names.includes(name)) existing.names.push(name);
        continue;
      }
      if (role === "adds") continue;
      const draft = { event: number, at: event.at, names: name === undefined ? [] : [name], text, isMinor };
      drafts.push(draft);
      if (key !== undefined) latest.set(key, draft);
    }
  }
  const { replicas } = recording;
  const inOrder = (names: readonly TraceNodeId[]): readonly TraceNodeId[] =>
    names.length < 2 ? names : replicas.filter((id) => names.includes(id));
  return drafts.map(({ event, at, names, text, isMinor }) => ({
    event,
    at,
    text: text(inOrder(names)),
    ...(isMinor && { isMinor }),
  }));
}

function narrateEvent(recording: Recording, event: TraceEvent, number: number): readonly Line[] {
  switch (event.type) {
    case "kill":
    case "crash":
    case "restart":
    case "pause":
    case "resume":
    case "partition":
    case "heal":
      return [{ text: () => eventText(recording, number) }];
    case "timer":
      return timerLines(recording, event, number);
    case "state":
      return stateLines(recording, event, number);
    case "send":
      return recording.transitions.at(number)?.isVictory
        ? [{ text: () => say`${event.from} acts as the leader` }, ...sendLines(recording, event)]
        : sendLines(recording, event);
    case "client-invoke":
      return [{ text: () => say`${clientName(event.client)} asks: ${code(requestText(event))}`, isMinor: true }];
    case "client-return":
      return [{ text: () => say`${event.client} ${outcomeText(event)}`, isMinor: true }];
    case "violation":
      return [{ text: () => say`${strong(`Rule broken: ${findRule(event.rule)?.words?.name ?? event.rule}`)}` }];
    default:
      return [];
  }
}

/** "client c6": a short id alone doesn't show that it is a client. */
function clientName(client: string): string {
  return client.includes("client") ? client : `client ${client}`;
}

function timerLines(recording: Recording, { replica, timer, action, at }: TimerEvent, number: number): readonly Line[] {
  if (action !== "fire") return [];
  if (timer === "check quorum") return [{ text: () => say`${replica} loses contact with the majority` }];
  if (timer !== "election") return [];
  const leader = recording.transitions.roleStateAfter(replica, number).leader;
  const text =
    leader === undefined
      ? say`${replica} times out waiting for a leader`
      : say`${replica} times out waiting for a heartbeat from ${leader}`;
  return [{ text: () => text, key: `timer:${replica}:${at}` }];
}

function stateLines(recording: Recording, event: StateEvent, number: number): readonly Line[] {
  const { replica, role, log = [] } = event;
  const lines: Line[] = [];
  if (role !== undefined) lines.push(...roleLines(recording, event, number));
  for (const change of log) {
    if (change.kind !== "append" || change.entries.length === 0) continue;
    // If a bug elects a second leader in the same term, its new entries reuse the index and term of known entries.
    const { role: currentRole, term } = recording.transitions.roleStateAfter(replica, number);
    const own = change.entries.filter(
      (entry) => recording.entries.origin(entry)?.event === number || (currentRole === "leader" && entry.term === term),
    );
    const [first] = change.entries;
    if (own.length > 0) {
      const text = (names: readonly TraceNodeId[]): Phrase =>
        say`${replica} appends ${entryNames(own)}${names.length === 0 ? "" : ` and sends ${own.length === 1 ? "it" : "them"} to ${listText(names)}`}`;
      lines.push({ text, key: `append:${replica}:${own.at(-1)?.index}`, role: "begins" });
    } else if (first !== undefined) {
      const text = (names: readonly TraceNodeId[]): Phrase =>
        say`${listText(names)} ${names.length === 1 ? "receives" : "receive"} ${entryNames(change.entries)}`;
      lines.push({
        text,
        key: `receive:${first.index}:${first.term}:${first.text}:${change.entries.length}`,
        name: replica,
        isMinor: true,
      });
    }
  }
  const commits = recording.entries.committedBy(number);
  // A replica that holds the last entry holds all of them.
  const last = commits.at(-1);
  if (last !== undefined) {
    const entries = commits.flatMap((commit) => recording.entries.origin(commit)?.entry ?? []);
    const isOne = entries.length === 1;
    const have = last.holders.length === 1 ? "has" : "have";
    lines.push({
      text: () =>
        say`${entryNames(entries)} ${isOne ? "commits" : "commit"}: ${listText(last.holders)} ${have} ${isOne ? "it" : "them"}`,
    });
  }
  return lines;
}

function roleLines(recording: Recording, { replica, role, term }: StateEvent, number: number): readonly Line[] {
  const before = recording.transitions.roleStateBefore(replica, number).role;
  const inTerm = term ?? recording.transitions.roleStateAfter(replica, number).term;
  if (role === before) return [];
  // The course runner guesses the leader from messages, and may be wrong.
  if (recording.isInferred(replica)) return [];
  if (inTerm === undefined) return role === "leader" ? [{ text: () => say`${replica} acts as the leader` }] : [];
  switch (role) {
    case "leader":
      return [{ text: () => say`${replica} wins the election for term ${inTerm}` }];
    case "candidate":
      return [{ text: () => say`${replica} starts an election in term ${inTerm}` }];
    case "pre-candidate":
      return [{ text: () => say`${replica} starts a pre-vote` }];
    case "follower":
      return before === "leader" ? [{ text: () => say`${replica} steps down` }] : [];
    default:
      return [];
  }
}

function sendLines(recording: Recording, event: SendEvent): readonly Line[] {
  const { from, to, term } = event;
  const { kind, isAnswer, isYes, isGuess } = recording.meaningOf(event);
  if (kind === "append" && !isAnswer) return sentEntryLines(recording, event);
  if (kind === "vote" && !isAnswer) {
    return [
      { key: `ask:${from}:${term}`, name: to, text: (names) => say`${from} asks ${listText(names)} for their votes` },
    ];
  }
  if (kind === "vote" && isYes === true) {
    const text = (names: readonly TraceNodeId[]): Phrase =>
      say`${listText(names)} ${names.length === 1 ? "votes" : "vote"} for ${to}${guessSuffix(isGuess)}`;
    return [{ key: `vote:${to}:${term}`, name: from, text }];
  }
  if (kind === "handover" && !isAnswer) {
    return [{ key: `handover:${from}:${to}`, text: () => say`${from} hands leadership to ${to}` }];
  }
  return [];
}

/** Adds the receiver to the lines that announced the entries in this message. */
function sentEntryLines({ messages }: Recording, { id, at, from, to, summary = "" }: SendEvent): readonly Line[] {
  const row = messages.rowOf(id) ?? 0;
  const isDroppedAtOnce = messages.outcome.values[row] === OUTCOME.lost && messages.endedAt.values[row] === at;
  const { first, last } = /entries (?<first>\d+)\.\.(?<last>\d+)/.exec(summary)?.groups ?? {};
  if (isDroppedAtOnce || first === undefined || last === undefined) return [];
  const count = Math.min(Number(last) - Number(first) + 1, RECENT_ENTRIES_MAX);
  return Array.from({ length: count }, (_, offset): Line => {
    return { key: `append:${from}:${Number(last) - offset}`, name: to, role: "adds", text: () => [] };
  });
}

function outcomeText({ outcome, value }: Extract<TraceEvent, { type: "client-return" }>): Phrase {
  if (outcome === "ok") return say`gets a response: ${value === undefined ? "done" : code(valueText(value))}`;
  return outcome === "fail" ? say`gets an error` : say`gets no response`;
}
