// The changes that an event makes to a replica's state, in words.

import { ownValue } from "../../base/index.ts";
import type { TracedReplica, TraceEntry, TraceEvent, TraceNodeId } from "../trace/index.ts";
import type { Recording } from "./recording/recording.ts";
import { type Phrase, say, strong } from "./text/phrase.ts";
import { entryName, entryNames } from "./text/words.ts";

/**
 * All changes in one replica at the event's time: "n3: candidate → leader", "n3: new entry 53, the first of term 6".
 */
export function changesAt(recording: Recording, event: number): readonly Phrase[] {
  if (event < 1 || event > recording.eventCount) return [];
  const replica = affectedReplica(recording.event(event));
  if (replica === undefined) return [];
  const [first, last] = simultaneousEventRange(recording, event, replica);
  const before = first === 1 ? { status: "up" as const } : ownValue(recording.stateAfter(first - 1).replicas, replica);
  const after = ownValue(recording.stateAfter(last).replicas, replica);
  if (after === undefined) return [];
  return [
    ...roleChanges(before ?? { status: "up" }, after),
    ...logChanges(before ?? { status: "up" }, after),
    ...indexChanges(before ?? { status: "up" }, after),
  ].map((change) => say`${replica}: ${change}`);
}

/** The replica whose state an event can change; for a message, its receiver. */
function affectedReplica(event: TraceEvent): TraceNodeId | undefined {
  if (event.type === "deliver") return event.to;
  return "replica" in event && event.type !== "client-return" ? event.replica : undefined;
}

/** The range of adjacent events with the same replica and the same time. */
function simultaneousEventRange(
  recording: Recording,
  event: number,
  replica: TraceNodeId,
): readonly [first: number, last: number] {
  const { at } = recording.event(event);
  const isSame = (number: number): boolean => {
    if (number < 1 || number > recording.eventCount) return false;
    const other = recording.event(number);
    return other.at === at && other.type !== "deliver" && affectedReplica(other) === replica;
  };
  let [first, last] = [event, event];
  while (isSame(first - 1)) first--;
  while (isSame(last + 1)) last++;
  return [first, last];
}

function roleChanges(before: TracedReplica, after: TracedReplica): readonly Phrase[] {
  const [oldRole, newRole] = [before, after].map(({ status, role }) => (status === "up" ? role : status));
  const changes: Phrase[] = [];
  if (newRole !== undefined && oldRole !== newRole)
    changes.push(oldRole === undefined ? say`${strong(newRole)}` : say`${oldRole} → ${strong(newRole)}`);
  if (after.term !== undefined && after.term !== before.term) {
    changes.push(before.term === undefined ? say`term ${after.term}` : say`term ${before.term} → ${after.term}`);
  }
  if (after.votedFor != null && (after.votedFor !== before.votedFor || after.term !== before.term)) {
    changes.push(say`votes for ${after.votedFor} in term ${after.term ?? "?"}`);
  }
  if (after.leader != null && after.leader !== before.leader && newRole !== "leader")
    changes.push(say`follows ${after.leader}`);
  return changes;
}

function logChanges(before: TracedReplica, after: TracedReplica): readonly Phrase[] {
  if (after.log === undefined || after.log === before.log) return [];
  const { snapshotIndex, entries } = after.log;
  const [old, changes]: [readonly TraceEntry[], Phrase[]] = [before.log?.entries ?? [], []];
  const termBefore = (index: number): number | undefined => old[index - (before.log?.snapshotIndex ?? 0) - 1]?.term;
  const removed = old.filter(
    ({ index, term }) => index > snapshotIndex && entries[index - snapshotIndex - 1]?.term !== term,
  );
  const added = entries.filter(
    ({ index, term }) => index > (before.log?.snapshotIndex ?? 0) && termBefore(index) !== term,
  );
  if (removed.length > 0) changes.push(say`drops ${entryNames(removed)}`);
  const [entry] = added;
  if (entry !== undefined) {
    const what = entry.kind === "noop" ? say`the first of term ${entry.term}` : entryName(entry);
    const more = added.length === 1 ? say`` : say` and ${added.length - 1} more`;
    changes.push(say`new entry ${entry.index}, ${what}${more}`);
  }
  if (snapshotIndex > (before.log?.snapshotIndex ?? 0))
    changes.push(say`a snapshot replaces the entries up to ${snapshotIndex}`);
  return changes;
}

function indexChanges(before: TracedReplica, after: TracedReplica): readonly Phrase[] {
  const changes: Phrase[] = [];
  const { commitIndex, lastApplied, durable } = after;
  if (commitIndex !== undefined && commitIndex > (before.commitIndex ?? 0))
    changes.push(say`committed up to entry ${commitIndex}`);
  if (lastApplied !== undefined && lastApplied > (before.lastApplied ?? 0))
    changes.push(say`applied up to entry ${lastApplied}`);
  if (durable?.lastIndex !== undefined && durable.lastIndex !== before.durable?.lastIndex) {
    changes.push(say`its disk holds the entries up to ${durable.lastIndex}`);
  }
  return changes;
}
