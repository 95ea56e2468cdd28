// The explanation of a client operation's result.
import type { DeliverEvent, DropEvent, SendEvent } from "../../trace/index.ts";
import type { TracedOperation } from "../recording/operations.ts";
import { majoritySize, reachableFrom } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader } from "../recording/role-transitions.ts";
import { code, type Phrase, say, strong } from "../text/phrase.ts";
import { durationText, entryName, listText, requestText, valueText } from "../text/words.ts";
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
  answer?: { readonly event: number; readonly sent: SendEvent; readonly row: number };
}

export function whyOperation(recording: Recording, number: number): Explanation | undefined {
  const operation = recording.operations.of(number);
  if (operation === undefined) return undefined;
  const { invoked, returned } = operation;
  const attempts = attemptsOf(recording, operation);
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
  const last = attempts.findLast(({ answer }) => answer !== undefined);
  const took = durationText(returned.at - invoked.at);
  if (last?.answer === undefined) {
    steps.push({ event: returnedEvent, at: returned.at, text: say`${invoked.client} got a response after ${took}` });
  } else {
    const { event, sent, row } = last.answer;
    steps.push({
      event,
      at: sent.at,
      text: say`${strong(`${sent.from} answered`)}, ${took} after the request`,
      messages: [row],
    });
  }
  // A slow response is often caused by an election.
  const victory = recording.transitions.all.findLast(
    (each) => each.at > invoked.at && each.at < returned.at && becomesLeader(each),
  );
  if (victory !== undefined)
    steps.push({ event: victory.event, at: victory.at, text: say`${victory.replica} became the leader` });
  const origin = recording.entries.ofOperation(invoked.operation);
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
  const before = attempts.filter((attempt) => attempt !== last).slice(-ATTEMPTS_MAX);
  return [...steps, ...before.toReversed().map((attempt) => attemptStep(recording, attempt))];
}

/** For a read: the last write of the key that had committed when it was answered. */
function readSteps(
  recording: Recording,
  { invoked }: TracedOperation,
  answerEvent: number,
): readonly ExplanationStep[] {
  const { entries } = recording;
  const last = entries.last?.index ?? 0;
  for (let index = last; index > last - WRITES_MAX; index--) {
    const commit = entries.commitOf(index);
    const entry = commit && entries.origin(commit)?.entry;
    if (commit === undefined || commit.event > answerEvent || entry?.key !== invoked.key) continue;
    // A compare-and-swap may have failed. Only the response to its client shows that.
    const result =
      entry.operation === undefined ? undefined : recording.operations.of(entry.operation)?.returned?.value;
    if (result === "refused") continue;
    if (entry.text?.startsWith("cas") === true && result !== "swapped") return [];
    return [
      { event: commit.event, at: commit.at, text: say`the last write of that key had committed: ${entryName(entry)}` },
    ];
  }
  return [];
}

function unknownOutcomeSteps(
  recording: Recording,
  operation: TracedOperation,
  attempts: readonly Attempt[],
): readonly ExplanationStep[] {
  const { invoked, returned, returnedEvent } = operation;
  const steps: ExplanationStep[] = [];
  if (returned !== undefined && returnedEvent !== undefined) {
    const text = say`${invoked.client} gave up after ${durationText(returned.at - invoked.at)}`;
    steps.push({ event: returnedEvent, at: returned.at, text });
  }
  const origin = recording.entries.ofOperation(invoked.operation);
  if (origin !== undefined) steps.push(entryOutcomeStep(recording, origin));
  return [
    ...steps,
    ...attempts
      .slice(-ATTEMPTS_MAX)
      .toReversed()
      .map((attempt) => attemptStep(recording, attempt)),
  ];
}

function entryOutcomeStep(
  recording: Recording,
  origin: NonNullable<ReturnType<Recording["entries"]["ofOperation"]>>,
): ExplanationStep {
  const { entry, replica, event } = origin;
  const commit = recording.entries.commitOf(entry.index);
  const { at } = recording.event(event);
  if (commit === undefined)
    return { event, at, text: say`${replica} appended it as entry ${entry.index}, which never committed` };
  const isSame = commit.term === entry.term;
  const text: Phrase = isSame
    ? say`it did take effect: it committed as entry ${entry.index}`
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
  const end = recording.transitions.of(to).find(({ at, after }) => at >= sent.at && after.role === "dead");
  if (answer === undefined && end !== undefined && end.at - sent.at < CRASH_MS_MAX) {
    const when = end.at - sent.at < 1 ? "at that very moment" : `${durationText(end.at - sent.at)} later`;
    return { ...base, text: say`it went to ${to}, which crashed ${when}` };
  }
  if (answer !== undefined) return { ...base, text: say`it went to ${to}, which was not the leader and rejected it` };
  const cut = recording.partitions.at(sent.at);
  const voters = recording.votersAt(sent.at);
  const reachableCount = reachableFrom(cut, to, voters).length;
  if (reachableCount < majoritySize(voters.length)) {
    return { ...base, text: say`it went to ${to}, which reached only ${reachableCount} of ${voters.length} members` };
  }
  return { ...base, text: say`it went to ${to}, which did not respond in time` };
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
      // After a change of leader, another replica may answer.
      const attempt = attempts.findLast(({ sent }) => sent.to === event.from) ?? attempts.at(-1);
      if (message === undefined || attempt === undefined || (message.sent.operation ?? operation) !== operation)
        continue;
      attempt.answer = { event: message.sentEvent, sent: message.sent, row: message.arrival.row };
    } else if ((event.type === "deliver" || event.type === "drop") && event.from === client) {
      const attempt = attempts.findLast(({ sent }) => sent.id === event.id);
      if (attempt !== undefined) attempt.end = event;
    }
  }
  return attempts;
}
