// The trace of a live cluster (docs/reference/trace-format.md), merged from the recordings of all members. Each member
// has its own clock. Its offset is estimated from the round trip of its response, and a message never arrives before it
// was sent.
import type { Steps } from "../../base/index.ts";
import { RPC_CODES } from "../../protocol/etcd/index.ts";
import { type DecodedNote, decodeNote, type MessageNote } from "./decode-note.ts";
import type { MemberRecording } from "./recorder.ts";
import { type LocalLog, LogTracker } from "./trace-log.ts";

/** The length of the trace; less if no member has run that long. */
const TRACE_MS = 30_000;
/** Clients whose requests overlap get a row each, up to this many per member. */
const CLIENTS_MAX = 4;
/** A send and a delivery that are further apart are not paired. */
const TRAVEL_MS_MAX = 5000;
/**
 * The number of recorded notes (recorder.ts) or output lines to process between yields: less than a millisecond of
 * work.
 */
const ITEMS_PER_STEP = 100;

export interface RecordedMember {
  /** In hexadecimal. */
  readonly id: string;
  readonly name: string;
  /** Undefined if the member did not respond. */
  readonly recording: MemberRecording | undefined;
  /** Whether the member is up, but this member cannot fetch its recording. */
  readonly isUnrecorded?: boolean;
  /** The offset in ms that converts the member's clock to the local clock. */
  readonly offset: number;
}

export interface TraceOptions {
  /** The current time on the local monotonic clock. */
  readonly now: number;
  /** The same moment, in ms since 1970. */
  readonly date: number;
  readonly version: string;
  readonly log: LocalLog;
}

type Event = { readonly type: string; readonly at: number } & Readonly<Record<string, unknown>>;

/** The trace as lines of JSON. */
export function* traceOf(members: readonly RecordedMember[], options: TraceOptions): Steps<string> {
  const { now, date, version, log } = options;
  const startTimes = members.flatMap(({ recording, offset }) =>
    recording === undefined ? [] : recording.begin + offset,
  );
  const begin = Math.max(now - TRACE_MS, Math.min(now, ...startTimes));
  const timelines: MemberTimeline[] = [];
  for (const { recording, offset, ...member } of members) {
    const recordingStart = recording === undefined ? Number.POSITIVE_INFINITY : recording.begin + offset - begin;
    const { name } = member;
    const notes = (recording?.notes ?? [])
      .map(decodeNote)
      .map((note) => ({ name, note, at: note.recordedAt + offset - begin }));
    timelines.push({ ...member, notes, recordingStart });
    yield;
  }
  const events: Event[] = [];
  for (const member of timelines) yield* addStates(events, member, { members: timelines, log });
  yield* addMessages(events, timelines);
  const clients = yield* addCalls(events, timelines);
  const run = {
    type: "run",
    at: 0,
    format: "keelson-trace",
    version: 1,
    // The producer "keelson" would denote the course protocol's messages, but these are Raft messages.
    producer: `keelson-member ${version}`,
    name: "live cluster",
    seed: "",
    replicas: members.map(({ name }) => name),
    clients,
    startedAt: new Date(date - (now - begin)).toISOString(),
  };
  let text = lineOf(run);
  const inOrder = events.filter(({ at }) => at <= now - begin).sort((a, b) => a.at - b.at);
  for (const [index, event] of inOrder.entries()) {
    if (index % ITEMS_PER_STEP === 0) yield;
    text += lineOf(event);
  }
  return text;
}

function lineOf(event: Event): string {
  return `${JSON.stringify({ ...event, at: Math.round(event.at * 1000) / 1000 })}\n`;
}

interface TimedNote {
  /** The member that recorded it. */
  readonly name: string;
  readonly note: DecodedNote;
  /** Relative to the beginning of the trace; negative before it. */
  readonly at: number;
}

type TimedMessage = TimedNote & { readonly note: MessageNote };

interface MemberTimeline extends Pick<RecordedMember, "id" | "name" | "isUnrecorded"> {
  /** In order of time. */
  readonly notes: readonly TimedNote[];
  /** When the member last started, and so began recording. Infinite if there is no recording. */
  readonly recordingStart: number;
}

type Members = readonly MemberTimeline[];

function isMessage(entry: TimedNote): entry is TimedMessage {
  return entry.note.type === "send" || entry.note.type === "deliver";
}

function memberName(members: Members, id: string | undefined): string | undefined {
  return members.find((member) => member.id === id)?.name;
}

/**
 * Adds a member's states. For the time before its recording, because it is down or was restarted, they come from the
 * other members.
 */
function* addStates(
  events: Event[],
  member: MemberTimeline,
  { members, log }: { readonly members: Members; readonly log: LocalLog },
): Steps<void> {
  const { name, notes, recordingStart } = member;
  if (recordingStart > 0) events.push(...eventsInferredFromPeers(member, members));
  const logTracker = new LogTracker(log);
  const states = notes.filter(({ note }) => note.type === "state");
  const first = states.findLastIndex(({ at }) => at <= 0);
  let last: Readonly<Record<string, unknown>> = {};
  for (const [index, { note, at }] of states.slice(Math.max(0, first)).entries()) {
    if (index % ITEMS_PER_STEP === 0) yield;
    if (note.type !== "state") continue;
    const { role, term, leader, commitIndex, lastApplied, lastIndex, lastTerm } = note;
    const state = { role, term, leader: memberName(members, leader) ?? null, commitIndex, lastApplied };
    const before = last;
    const changed = Object.fromEntries(Object.entries(state).filter(([field, value]) => before[field] !== value));
    last = state;
    const changes = logTracker.advanceTo({ index: lastIndex, term: lastTerm });
    events.push({
      type: "state",
      at: Math.max(0, at, recordingStart),
      replica: name,
      ...changed,
      ...(changes.length > 0 && { log: changes }),
    });
  }
}

function eventsInferredFromPeers(member: MemberTimeline, members: Members): readonly Event[] {
  const { name, id, recordingStart, isUnrecorded } = member;
  const events: Event[] = [];
  const seen = members
    .flatMap(
      ({ notes }) =>
        notes.find(({ note, at }) => note.type === "state" && note.leader !== undefined && at < recordingStart) ?? [],
    )
    .at(0);
  const heardAt = lastHeard(member, members);
  if (seen?.note.type === "state" && heardAt !== undefined) {
    const { term, leader } = seen.note;
    const role = leader === id ? "leader" : "follower";
    events.push({
      type: "state",
      at: Math.max(0, seen.at),
      replica: name,
      role,
      term,
      why: `as observed by ${seen.name}`,
    });
  }
  if (isUnrecorded !== true) {
    const detail = heardAt === undefined ? "not running" : "it stopped responding";
    events.push({ type: "kill", at: heardAt ?? 0, replica: name, detail });
  }
  if (recordingStart !== Number.POSITIVE_INFINITY) events.push({ type: "restart", at: recordingStart, replica: name });
  return events;
}

/** Returns when any peer last received a message from the member before its recording began. */
function lastHeard({ id, recordingStart }: MemberTimeline, members: Members): number | undefined {
  const times = members.flatMap(
    ({ notes }) =>
      notes.findLast(({ note, at }) => note.type === "deliver" && note.peer === id && at > 0 && at < recordingStart)
        ?.at ?? [],
  );
  return times.length === 0 ? undefined : Math.max(...times);
}

/** Pairs sends with deliveries. An unpaired message is left out, unless its receiver was down. */
function* addMessages(events: Event[], members: Members): Steps<void> {
  const sent = new Map<string, TimedMessage[]>();
  const names = new Map(members.map(({ id, name }) => [id, name]));
  const pairingKeyOf = ({ name, note }: TimedMessage): string => {
    const { type, peer, message, term, key } = note;
    const other = names.get(peer);
    return type === "send"
      ? `${name} ${other} ${message} ${term} ${key}`
      : `${other} ${name} ${message} ${term} ${key}`;
  };
  let id = 0;
  const send = ({ note, name, at }: TimedMessage) => {
    const { peer, message, term, summary } = note;
    const to = names.get(peer);
    if (to === undefined) return undefined;
    const envelope = { id: ++id, from: name, to, message };
    const isHeartbeat = message === "AppendEntries" && summary === "";
    const rest = { ...(isHeartbeat && { heartbeat: true }), ...(summary !== "" && { summary }) };
    events.push({ type: "send", at, ...envelope, term, ...rest });
    return envelope;
  };
  const received: TimedMessage[] = [];
  for (const { notes } of members) {
    for (const [index, entry] of notes.entries()) {
      if (index % ITEMS_PER_STEP === 0) yield;
      if (!isMessage(entry)) continue;
      if (entry.note.type === "deliver") received.push(entry);
      if (entry.note.type !== "send" || entry.at < 0) continue;
      const pairingKey = pairingKeyOf(entry);
      const queue = sent.get(pairingKey);
      if (queue === undefined) sent.set(pairingKey, [entry]);
      else queue.push(entry);
    }
  }
  for (const [index, delivery] of received.sort((a, b) => a.at - b.at).entries()) {
    if (index % ITEMS_PER_STEP === 0) yield;
    const queue = sent.get(pairingKeyOf(delivery));
    const matchingSend = queue?.[0];
    if (matchingSend === undefined || delivery.at - matchingSend.at > TRAVEL_MS_MAX) continue;
    queue?.shift();
    const envelope = send(matchingSend);
    if (envelope !== undefined)
      events.push({ type: "deliver", at: Math.max(delivery.at, matchingSend.at + 0.01), ...envelope });
  }
  /** Each member's downtime: from the last message that a peer received from it until its restart. */
  const downtimes = new Map(
    members.flatMap((member) =>
      member.isUnrecorded === true || member.recordingStart <= 0
        ? []
        : [[member.id, { from: lastHeard(member, members) ?? 0, to: member.recordingStart }] as const],
    ),
  );
  for (const lost of [...sent.values()].flat()) {
    const downtime = downtimes.get(lost.note.peer);
    if (downtime === undefined || lost.at <= downtime.from || lost.at > downtime.to) continue;
    const envelope = send(lost);
    if (envelope !== undefined) events.push({ type: "drop", at: lost.at + 0.01, ...envelope, reason: "dead" });
  }
}

const OPERATION_NAMES: Readonly<Record<string, string>> = {
  Range: "get",
  RangeStream: "get",
  Put: "put",
  DeleteRange: "delete",
  Txn: "txn",
  Increment: "increment",
  Compact: "compact",
};

/**
 * Adds the client requests, and returns the client names. Members don't record client addresses, so overlapping
 * requests are assigned to separate synthetic clients.
 */
function* addCalls(events: Event[], members: Members): Steps<readonly string[]> {
  const busyUntil = new Map<string, number>();
  let operation = 0;
  for (const { name, notes } of members) {
    const calls = notes.flatMap(({ note, at }) =>
      note.type === "call" && at - note.durationMs >= 0 ? [{ note, at, from: at - note.durationMs }] : [],
    );
    const rows = Array.from({ length: CLIENTS_MAX }, (_, row) => `${name} client ${row + 1}`);
    for (const [index, { note, at, from }] of calls.sort((a, b) => a.from - b.from).entries()) {
      if (index % ITEMS_PER_STEP === 0) yield;
      const client = rows.find((row) => (busyUntil.get(row) ?? 0) <= from);
      if (client === undefined) continue;
      busyUntil.set(client, at + 0.01);
      const { method, status } = note;
      operation++;
      events.push({
        type: "client-invoke",
        at: from,
        operation,
        client,
        name: OPERATION_NAMES[method] ?? method,
        key: "",
      });
      const outcome = outcomeOf(status);
      events.push({ type: "client-return", at, operation, client, outcome, replica: name });
    }
  }
  return [...busyUntil.keys()].sort();
}

/**
 * Maps a gRPC status code to the outcome in the trace. After a timeout or an outage, the request may have succeeded.
 */
function outcomeOf(status: number): "ok" | "unknown" | "fail" {
  if (status === 0) return "ok";
  if (status === RPC_CODES["deadline-exceeded"] || status === RPC_CODES.unavailable) return "unknown";
  return "fail";
}
