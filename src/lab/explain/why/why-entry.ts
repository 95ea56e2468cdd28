// The explanation of a log entry: committed, not committed yet, or replaced.
import type { RunView, TraceEntry, TraceNodeId } from "../../trace/index.ts";
import type { EntryCommit } from "../recording/entries.ts";
import { formsQuorum, majoritySize, membershipOf, reachableFrom, votersOf } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { type Phrase, say } from "../text/phrase.ts";
import { tallyText } from "../text/tally.ts";
import { entryName, listText } from "../text/words.ts";
import type { Explanation, ExplanationStep } from "./question.ts";

export function whyEntry(
  recording: Recording,
  { replica, index, event }: { readonly replica: TraceNodeId; readonly index: number; readonly event: number },
): Explanation | undefined {
  const view = recording.stateAfter(event);
  const log = view.replicas[replica]?.log;
  const entry = log?.entries[index - log.snapshotIndex - 1];
  if (entry === undefined) return undefined;
  const known = recording.entries.commitOf(index);
  const commit = known !== undefined && known.event <= event ? known : undefined;
  const outcomeStep =
    commit === undefined
      ? waitingStep(recording, { view, entry, event, replica })
      : commitStep(recording, { commit, entry });
  return { question: questionOf(entry, commit), steps: [outcomeStep, ...originSteps(recording, entry)] };
}

function questionOf(entry: TraceEntry, commit: EntryCommit | undefined): Phrase {
  const name = entryName(entry);
  if (commit === undefined) return say`Why is ${name} not committed?`;
  return commit.term === entry.term ? say`Why is ${name} committed?` : say`Why was ${name} replaced?`;
}

function commitStep(
  recording: Recording,
  { commit, entry }: { readonly commit: EntryCommit; readonly entry: TraceEntry },
): ExplanationStep {
  const { event, at, holders, term, index } = commit;
  const base = { event, at, rule: "Raft §5.3" };
  if (term === entry.term) {
    // The commit itself can change the membership, by ending joint consensus.
    const membership = membershipOf(recording.stateAfter(event - 1), commit.replica);
    const voters = holders.filter((id) => votersOf(membership).includes(id));
    return { ...base, text: say`${listText(voters)} had it on disk: ${tallyText(membership, voters)}` };
  }
  const other = recording.entries.origin(commit)?.entry;
  return {
    ...base,
    text: say`another entry committed in its place: ${other === undefined ? `entry ${index}` : entryName(other)}`,
  };
}

function waitingStep(
  recording: Recording,
  {
    view,
    entry,
    event,
    replica,
  }: { readonly view: RunView; readonly entry: TraceEntry; readonly event: number; readonly replica: TraceNodeId },
): ExplanationStep {
  const { at } = recording.event(event);
  const membership = membershipOf(view, replica);
  const holders = recording.holdersOf(entry, event);
  const copies = `it is on ${tallyText(membership, holders, "disks")}`;
  if (!formsQuorum(membership, holders)) {
    const majority = majoritySize(membership.voters.length);
    const isJoint = (membership.outgoing ?? []).length > 0;
    const needed = isJoint ? "a majority of each is" : `${majority} ${majority === 1 ? "is" : "are"}`;
    return { event, at, text: say`${copies}, and ${needed} needed`, rule: "Raft §5.3" };
  }
  const [leader] = Object.values(view.replicas)
    .filter(({ role, status }) => role === "leader" && status === "up")
    .toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0));
  const { log, term = entry.term } = leader ?? {};
  if (log?.entries[entry.index - log.snapshotIndex - 1]?.term !== entry.term)
    return { event, at, text: say`${copies}, but no current leader has it`, rule: "Raft §5.4.2" };
  if (term > entry.term) {
    return {
      event,
      at,
      text: say`${copies}, but it is from term ${entry.term}: it commits with the first entry of term ${term}`,
      rule: "Raft §5.4.2",
    };
  }
  return { event, at, text: say`${copies}: the leader commits it when the acknowledgements arrive`, rule: "Raft §5.3" };
}

/** The leader that appended the entry, and the client that requested it. */
function originSteps(recording: Recording, entry: TraceEntry): readonly ExplanationStep[] {
  const origin = recording.entries.origin(entry);
  if (origin === undefined) return [];
  const { event, replica } = origin;
  const view = recording.stateAfter(event);
  const voters = votersOf(membershipOf(view, replica));
  const side = reachableFrom(view.partition, replica, voters);
  const reach = side.length < voters.length ? `, while it reached ${side.length} of ${voters.length} members` : "";
  const text = say`${replica}, the leader of term ${entry.term}, appended it${reach}`;
  const steps: ExplanationStep[] = [{ event, at: recording.event(event).at, text }];
  const operation = entry.operation === undefined ? undefined : recording.operations.of(entry.operation);
  if (operation !== undefined) {
    const { client, at } = operation.invoked;
    steps.push({ event: operation.event, at, text: say`${client} sent the request` });
  }
  return steps;
}
