// The explanation of a client operation's result.
import type { DeliverEvent, DropEvent, SendEvent } from "../../trace/index.ts";
import type { EntryOrigin } from "../recording/entries.ts";
import type { TracedOperation } from "../recording/operations.ts";
import { formsQuorum, membershipOf, reachableFrom, votersOf } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader } from "../recording/role-transitions.ts";
import { elapsedText } from "../text/elapsed.ts";
import { code, say, strong } from "../text/phrase.ts";
import { entryName, listText, requestText, valueText } from "../text/words.ts";
import { messageEndedBy } from "./election.ts";
import type { Explanation, ExplanationStep } from "./question.ts";

/** At most this many earlier attempts of a request are listed. */
const ATTEMPTS_MAX = 3;

/** The search for a key's last write covers this many entries. */
const WRITES_MAX = 10_000;

/** A crash explains a missing response only if it happens within this time after the request. */
const CRASH_MS_MAX = 1000;

/** One attempt at a request, and its outcome. */
interface Attempt {
  readonly event: number;
  readonly sent: SendEvent;
  readonly row: number;
  /** The delivery or loss of the request. */
  end?: DeliverEvent | DropEvent;
  answer?: { readonly event: number; readonly sent: SendEvent; readonly row: number; readonly arrived: number };
}

export function whyOperation(recording: Recording, number: number): Explanation | undefined {
  const operation = recording.operations.of(number);
  if (operation === undefined) return undefined;
  const { invoked, returned } = operation;
  const attempts =
    operation.attempts.length > 0 ? courseAttemptsOf(recording, operation) : attemptsOf(recording, operation);
  const what = code(requestText(invoked));
  const first = { event: operation.event, at: invoked.at, text: say`${invoked.client} sent the request` };
  if (returned?.outcome === "ok") {
    const question =
      returned.value === undefined || (returned.value === null && invoked.value !== undefined)
        ? say`Why did ${what} succeed?`
        : say`Why did ${what} return ${code(valueText(returned.value))}?`;
    return { question, steps: [...answerSteps(recording, operation, attempts), first] };
  }
  const question =
    returned?.outcome === "fail" ? say`Why did ${what} fail?` : say`Why is the outcome of ${what} unknown?`;
  return { question, steps: [...unknownOutcomeSteps(recording, operation, attempts), first] };
}

function answerSteps(
  recording: Recording,
  operation: TracedOperation,
  attempts: readonly Attempt[],
): readonly ExplanationStep[] {
  const { invoked, returned, returnedEvent } = operation;
  if (returned === undefined || returnedEvent === undefined) return [];
  const steps: ExplanationStep[] = [];
  // The response that ended the operation arrived last, but may belong to an early attempt.
  const last = attempts.toSorted((one, other) => (one.answer?.arrived ?? 0) - (other.answer?.arrived ?? 0)).at(-1);
  if (last?.answer === undefined) {
    const took = elapsedText({ from: invoked.at, to: returned.at });
    steps.push({ event: returnedEvent, at: returned.at, text: say`${invoked.client} got a response after ${took}` });
  } else {
    const { event, sent, row } = last.answer;
    steps.push({
      event,
      at: sent.at,
      text: say`${strong(`${sent.from} answered`)}, ${elapsedText({ from: invoked.at, to: sent.at })} after the request`,
      messages: [row],
    });
  }
  // A slow response is often caused by an election.
  const victory = recording.transitions.all.findLast(
    (each) => each.at > invoked.at && each.at < returned.at && becomesLeader(each),
  );
  if (victory !== undefined)
    steps.push({ event: victory.event, at: victory.at, text: say`${victory.replica} became the leader` });
  const origin = decisiveEntryOf(recording, invoked.operation);
  const commit = origin === undefined ? undefined : recording.entries.commitOf(origin.entry.index);
  if (origin !== undefined && commit !== undefined && commit.term === origin.entry.term) {
    const text = say`${entryName(origin.entry)} committed: ${listText(commit.holders)} had it on disk`;
    steps.push({ event: commit.event, at: commit.at, text, rule: "Raft §5.3" });
    steps.push({
      event: origin.event,
      at: recording.event(origin.event).at,
      text: say`${origin.replica}, the leader, appended it`,
    });
  }
  if (origin === undefined) steps.push(...readSteps(recording, operation, last?.answer?.event ?? returnedEvent));
  const before = attempts.filter((attempt) => attempt !== last || last.answer === undefined).slice(-ATTEMPTS_MAX);
  // Among other attempts, the one that succeeded needs a step too.
  if (last?.answer !== undefined && before.length > 0) {
    const { event, sent, row, answer } = last;
    const outcome = answer.sent.from === sent.to ? ", which answered" : "";
    steps.push({ event, at: sent.at, text: say`it went to ${sent.to}${outcome}`, messages: [row] });
  }
  return [...steps, ...before.toReversed().map((attempt) => attemptStep(recording, attempt))];
}

/**
 * The entry that decides the outcome of an operation, whose retries can create several entries: the first one that
 * committed, or else one that still may.
 */
function decisiveEntryOf({ entries }: Recording, operation: number): EntryOrigin | undefined {
  const origins = entries.allOfOperation(operation);
  return (
    origins.find(({ entry }) => entries.commitOf(entry.index)?.term === entry.term) ??
    origins.find(({ entry }) => entries.commitOf(entry.index) === undefined) ??
    origins[0]
  );
}

/** For a read: the last write of the key that had committed when it was answered, if that explains the result. */
function readSteps(recording: Recording, read: TracedOperation, answerEvent: number): readonly ExplanationStep[] {
  const { entries, operations } = recording;
  const last = entries.last?.index ?? 0;
  for (let index = last; index > last - WRITES_MAX; index--) {
    const commit = entries.commitOf(index);
    const entry = commit && entries.origin(commit)?.entry;
    if (commit === undefined || commit.event > answerEvent || entry?.key !== read.invoked.key) continue;
    const write = entry.operation === undefined ? undefined : operations.of(entry.operation);
    if (write?.returned?.value === "refused") continue;
    if (write === undefined ? entry.text?.startsWith("cas") : !explainsRead(recording, write, read)) return [];
    return [
      { event: commit.event, at: commit.at, text: say`the last write of that key had committed: ${entryName(entry)}` },
    ];
  }
  return [];
}

/**
 * Whether a read returned the value of a write, or had to. It need not reflect a concurrent write, and an entry has no
 * effect if it is a duplicate or its comparison fails.
 */
function explainsRead({ entries }: Recording, write: TracedOperation, read: TracedOperation): boolean {
  const { name, value, operation } = write.invoked;
  const isAcknowledged = write.returned?.outcome === "ok" && write.returned.at < read.invoked.at;
  if (isAcknowledged && entries.allOfOperation(operation).length === 1) return true;
  if (name === "append") return String(read.returned?.value).endsWith(String(value));
  return read.returned?.value === ((name === "cas" && Array.isArray(value) ? value[1] : value) ?? null);
}

function unknownOutcomeSteps(
  recording: Recording,
  operation: TracedOperation,
  attempts: readonly Attempt[],
): readonly ExplanationStep[] {
  const { invoked, returned, returnedEvent } = operation;
  const steps: ExplanationStep[] = [];
  if (returned !== undefined && returnedEvent !== undefined) {
    const text = say`${invoked.client} gave up after ${elapsedText({ from: invoked.at, to: returned.at })}`;
    steps.push({ event: returnedEvent, at: returned.at, text });
  }
  const origin = decisiveEntryOf(recording, invoked.operation);
  if (origin !== undefined) steps.push(entryOutcomeStep(recording, origin));
  return [
    ...steps,
    ...attempts
      .slice(-ATTEMPTS_MAX)
      .toReversed()
      .map((attempt) => attemptStep(recording, attempt)),
  ];
}

function entryOutcomeStep(recording: Recording, origin: EntryOrigin): ExplanationStep {
  const { entry, replica, event } = origin;
  const commit = recording.entries.commitOf(entry.index);
  const { at } = recording.event(event);
  if (commit === undefined)
    return { event, at, text: say`${replica} appended it as entry ${entry.index}, which has not committed` };
  const isSame = commit.term === entry.term;
  const text = isSame
    ? say`it did commit, as entry ${entry.index}`
    : say`it had no effect: another entry committed at index ${entry.index}`;
  return { event: commit.event, at: commit.at, text, rule: "Raft §5.3" };
}

function attemptStep(recording: Recording, { event, sent, row, end: arrival, answer }: Attempt): ExplanationStep {
  const base = { event, at: sent.at, messages: answer === undefined ? [row] : [row, answer.row] };
  const { to } = sent;
  if (arrival?.type === "drop") {
    const why = arrival.reason === "dead" ? `, which was down` : `, and the message was lost`;
    return { ...base, text: say`it went to ${to}${why}` };
  }
  if (answer !== undefined) return { ...base, text: say`it went to ${to}, which ${refusalText(recording, answer)}` };
  const crash = recording.transitions.of(to).find((each) => each.event > event && each.after.role === "dead");
  if (crash !== undefined && crash.at - sent.at < CRASH_MS_MAX) {
    const elapsed = elapsedText({ from: sent.at, to: crash.at });
    const when = elapsed === "0 ms" ? "at that very moment" : `${elapsed} later`;
    return { ...base, text: say`it went to ${to}, which crashed ${when}` };
  }
  const membership = membershipOf(recording.stateAfter(event), to);
  const voters = votersOf(membership);
  const reached = reachableFrom(recording.partitions.at(sent.at), to, voters);
  if (reached.length < voters.length && !formsQuorum(membership, reached))
    return { ...base, text: say`it went to ${to}, which reached only ${reached.length} of ${voters.length} members` };
  return { ...base, text: say`it went to ${to}, and no response arrived in time` };
}

/** Describes a response that did not complete the operation. A leader can reject a request too. */
function refusalText({ transitions }: Recording, { event, sent }: NonNullable<Attempt["answer"]>): string {
  if (sent.summary === "indeterminate") return "could not tell the outcome";
  const { role, term } = transitions.roleStateAfter(sent.from, event);
  // Without a term, the role is at best the test runner's guess.
  const isFollower = term === undefined ? sent.message === "redirect" : role !== "leader" && role !== "paused";
  return isFollower ? "was not the leader and rejected it" : "rejected it";
}

/** A course's client has several requests pending at once, so its messages are matched by their IDs. */
function courseAttemptsOf(recording: Recording, { attempts, ok }: TracedOperation): readonly Attempt[] {
  const messageAt = (event: number) => {
    const sent = recording.events[event - 1];
    const row = sent?.type === "send" ? recording.messages.rowOf(sent.id) : undefined;
    if (sent?.type !== "send" || row === undefined) return undefined;
    return { event, sent, row, arrived: recording.messages.ended.values[row] ?? 0 };
  };
  return attempts.flatMap(({ event, answers }) => {
    const request = messageAt(event);
    if (request === undefined) return [];
    const end = recording.events[request.arrived - 1];
    const accepted = answers.find((each) => each === ok) ?? answers[0];
    const answer = accepted && messageAt(accepted.event);
    const hasArrived = answer !== undefined && recording.events[answer.arrived - 1]?.type === "deliver";
    return { ...request, ...(end?.type === "drop" && { end }), ...(hasArrived && { answer }) };
  });
}

function attemptsOf(
  recording: Recording,
  { event: begin, invoked, returnedEvent }: TracedOperation,
): readonly Attempt[] {
  const { client, operation } = invoked;
  const attempts: Attempt[] = [];
  for (let number = begin + 1; number <= (returnedEvent ?? recording.eventCount); number++) {
    const event = recording.event(number);
    if (event.type === "client-invoke" && event.client === client) break;
    if (event.type === "send" && event.from === client && (event.operation ?? operation) === operation) {
      attempts.push({ event: number, sent: event, row: recording.messages.rowOf(event.id) ?? 0 });
    } else if (event.type === "deliver" && event.to === client) {
      const message = messageEndedBy(recording, number);
      if (message === undefined || (message.sent.operation ?? operation) !== operation) continue;
      const received = attempts.filter(
        (each) => each.sent.to === event.from && each.end?.type !== "drop" && each.event < message.sentEvent,
      );
      // After a change of leader, another replica may answer.
      const attempt = received.findLast(({ answer }) => answer === undefined) ?? received.at(-1) ?? attempts.at(-1);
      if (attempt === undefined) continue;
      attempt.answer = { event: message.sentEvent, sent: message.sent, row: message.arrival.row, arrived: number };
    } else if ((event.type === "deliver" || event.type === "drop") && event.from === client) {
      const attempt = attempts.findLast(({ sent }) => sent.id === event.id);
      if (attempt !== undefined) attempt.end = event;
    }
  }
  return attempts;
}
