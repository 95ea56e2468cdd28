// The story of a stale read, which missed an entry that had committed before the read began.
import type { TraceEntry, TraceNodeId } from "../../trace/index.ts";
import type { EntryCommit } from "../recording/entries.ts";
import type { TracedOperation } from "../recording/operations.ts";
import { majoritySize, reachesQuorum } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader, type RoleTransition } from "../recording/role-transitions.ts";
import { elapsedText } from "../text/elapsed.ts";
import { partitionWords } from "../text/partition-words.ts";
import { code, type Phrase, say, strong } from "../text/phrase.ts";
import { entryName, listText, seconds } from "../text/words.ts";
import { electionOf, messageEndedBy } from "../why/election.ts";
import { type BrokenRule, brokenStep, type DraftStep, inOrder, type StoryDraft } from "./story-draft.ts";

/** The simulator's wording of this violation. */
const DETAIL =
  /^(?<replica>\S+) answered \w+\((?<key>[^)]*)\) of (?<client>\S+) from its state at (?<had>\d+); (?<needed>\d+) was committed/;

interface StaleRead {
  readonly replica: TraceNodeId;
  readonly key: string;
  readonly operation: TracedOperation | undefined;
  /** The last entry that it had applied, and the last one that had committed. */
  readonly appliedIndex: number;
  readonly commitIndex: number;
  /** The most relevant entry in between: the last write of the key, or else of any key. */
  readonly missed: { readonly commit: EntryCommit; readonly entry: TraceEntry };
  /** The leader of a later term than the one that the replica leads. */
  readonly successor: RoleTransition | undefined;
}

export function readStory(recording: Recording, broken: BrokenRule): StoryDraft | undefined {
  const read = findStaleRead(recording, broken);
  if (read === undefined) return undefined;
  const { replica, key, commitIndex, missed, successor, operation } = read;
  const { commit, entry } = missed;
  const isSameKey = entry.key === key;
  const what = entry.index === commitIndex || isSameKey ? entryName(entry) : say`entry ${commitIndex}`;
  const steps: DraftStep[] = [
    {
      event: commit.event,
      at: commit.at,
      name: "Written",
      text: say`${what} committed on ${listText(commit.holders)}`,
    },
    ...(successor === undefined
      ? confirmationSteps(recording, broken, read)
      : successionSteps(recording, successor, replica)),
  ];
  const answered = {
    ...brokenStep(broken, answerText(recording, broken, read)),
    ...(operation !== undefined && { operation: operation.invoked.operation }),
  };
  return {
    title: titleOf(read, broken),
    detail: detailOf(recording, broken, read),
    question: say`Why did ${operation?.invoked.client ?? "the client"} read an old ${isSameKey ? "value" : "state"}?`,
    steps: [...inOrder(steps), answered],
  };
}

function titleOf(
  { replica, key, missed: { commit, entry }, successor }: StaleRead,
  { violation: { at } }: BrokenRule,
): Phrase {
  const delay = elapsedText({ from: commit.at, to: at });
  if (entry.key === key) {
    return say`${replica} returned an old value of ${code(key)}, ${delay} after ${entryName(entry)} had committed`;
  }
  if (successor !== undefined) {
    return say`${replica} answered a read ${elapsedText({ from: successor.at, to: at })} after ${successor.replica} had replaced it as the leader`;
  }
  return say`${replica} answered a read from an old state, ${delay} after ${entryName(entry)} had committed`;
}

function detailOf(
  { transitions }: Recording,
  { event }: BrokenRule,
  { replica, successor, appliedIndex }: StaleRead,
): Phrase {
  const { role, term, leader } = transitions.roleStateAfter(replica, event);
  if (successor !== undefined) {
    const { replica: other, after, at } = successor;
    return say`${replica} still acts as the leader of term ${term ?? "?"}. ${other} won term ${after.term ?? "?"} at ${seconds(at)}, and ${replica} does not know.`;
  }
  if (role === "leader") return say`${replica} leads, but had applied only the entries up to ${appliedIndex}.`;
  const belief = leader === replica ? "considers itself the leader" : `follows ${leader}`;
  return say`${replica} ${leader === undefined ? "knows of no leader" : belief}, and had applied only the entries up to ${appliedIndex}.`;
}

function findStaleRead(recording: Recording, { violation, event }: BrokenRule): StaleRead | undefined {
  const {
    replica,
    key,
    client,
    had: appliedIndex = 0,
    needed: commitIndex = 0,
  } = DETAIL.exec(violation.detail)?.groups ?? {};
  if (replica === undefined || key === undefined) return undefined;
  const operation = recording.operations.all.findLast(
    ({ invoked, event: invokeEvent }) => invokeEvent < event && invoked.client === client && invoked.key === key,
  );
  const missed = [];
  for (let index = Number(commitIndex); index > Number(appliedIndex); index--) {
    const commit = recording.entries.commitOf(index);
    const entry = commit && recording.entries.origin(commit)?.entry;
    if (commit !== undefined && entry !== undefined) missed.push({ commit, entry });
  }
  const main =
    missed.find(({ entry }) => entry.key === key) ?? missed.find(({ entry }) => entry.key !== undefined) ?? missed[0];
  if (main === undefined) return undefined;
  const successor = newerLeader(recording, event, replica);
  return {
    replica,
    key,
    operation,
    appliedIndex: Number(appliedIndex),
    commitIndex: Number(commitIndex),
    missed: main,
    successor,
  };
}

function newerLeader({ transitions }: Recording, event: number, replica: TraceNodeId): RoleTransition | undefined {
  const own = transitions.roleStateAfter(replica, event);
  if (own.role !== "leader") return undefined;
  return transitions.all.find(
    (each) => each.event < event && becomesLeader(each) && (each.after.term ?? 0) > (own.term ?? 0),
  );
}

/** The successor's election, and the reason why the old leader didn't notice it. */
function successionSteps(recording: Recording, successor: RoleTransition, old: TraceNodeId): readonly DraftStep[] {
  const { handover } = electionOf(recording, successor.replica, successor.event);
  const cut = recording.partitions.all.findLast(
    (each) =>
      each.from <= successor.at + 1000 &&
      each.to > successor.at &&
      !reachesQuorum(each, old, recording.membershipAt(each.from)),
  );
  const steps: DraftStep[] = [
    {
      event: successor.event,
      at: successor.at,
      name: "New leader",
      text: say`${successor.replica} won the election for term ${successor.after.term ?? "?"}`,
    },
  ];
  if (cut !== undefined) {
    steps.push({
      event: cut.event,
      at: cut.from,
      name: "Partition",
      text: say`a partition: ${partitionWords(recording, cut, cut.from)}`,
    });
  }
  if (handover !== undefined) {
    const text = say`${handover.from} handed leadership to ${successor.replica}`;
    steps.push({ event: handover.event, at: handover.at, name: "Handover", text, messages: [handover.row] });
  }
  return steps;
}

/** The leader's read index response, if the replica asked for one. */
function confirmationSteps(
  recording: Recording,
  { event }: BrokenRule,
  { replica, operation, commitIndex }: StaleRead,
): readonly DraftStep[] {
  for (let number = event; number > (operation?.event ?? event); number--) {
    const message = recording.event(number).type === "deliver" ? messageEndedBy(recording, number) : undefined;
    if (message?.sent.to !== replica) continue;
    const { kind, isAnswer } = recording.meaningOf(message.sent);
    const { index } = / at (?<index>\d+)$/.exec(message.sent.summary ?? "")?.groups ?? {};
    if (kind !== "read" || !isAnswer || index === undefined) continue;
    const { from, at } = message.sent;
    const text =
      Number(index) < commitIndex
        ? say`${strong(`${from} said that entry ${index} is enough`)}, though ${commitIndex} had committed`
        : say`${from} said that the read needs entry ${index}`;
    return [{ event: message.sentEvent, at, name: "Asked", text, messages: [message.arrival.row] }];
  }
  return [];
}

/** A leader confirmed its leadership only if it heard from a majority between the request and its answer. */
function answerText(
  recording: Recording,
  { event }: BrokenRule,
  { replica, operation, appliedIndex, commitIndex }: StaleRead,
): Phrase {
  const answered = strong(`${replica} answered from its own store`);
  const isLeader = recording.transitions.roleStateAfter(replica, event).role === "leader";
  const voters = recording.votersAt(recording.event(event).at);
  if (isLeader && countResponders(recording, { replica, operation, event }) < majoritySize(voters.length)) {
    return say`${answered}, without asking a majority whether it still leads`;
  }
  return say`${answered} at entry ${appliedIndex}, without waiting for entry ${commitIndex}`;
}

/** Counts the replica itself and the peers from which it received a message that was sent after the request arrived. */
function countResponders(
  recording: Recording,
  {
    replica,
    operation,
    event,
  }: { readonly replica: TraceNodeId; readonly operation: TracedOperation | undefined; readonly event: number },
): number {
  const responders = new Set([replica]);
  let requestAt = Number.POSITIVE_INFINITY;
  for (let number = operation?.event ?? event; number < event; number++) {
    const each = recording.event(number);
    if (each.type !== "deliver" || each.to !== replica) continue;
    if (each.from === operation?.invoked.client) requestAt = Math.min(requestAt, each.at);
    const sentAt = messageEndedBy(recording, number)?.sent.at ?? 0;
    if (sentAt >= requestAt && recording.replicas.includes(each.from)) responders.add(each.from);
  }
  return responders.size;
}
