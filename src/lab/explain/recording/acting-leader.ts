// Who behaves like a leader, where no member tells its role: it sends entries and heartbeats, and the others don't.
import type { TraceNodeId } from "../../trace/index.ts";
import { messageEndedBy } from "../why/election.ts";
import type { Recording } from "./recording.ts";

/** Heartbeats come several times in this time. */
const RECENT_MS = 1000;

export interface ActingLeader {
  readonly replica: TraceNodeId;
  /** Whom it has sent entries or heartbeats lately. */
  readonly to: readonly TraceNodeId[];
}

/** The replica that sent the last entries or heartbeats before an event; undefined when nobody did lately. */
export function actingLeader(recording: Recording, event: number): ActingLeader | undefined {
  const { at: end } = recording.event(event);
  const to = new Set<TraceNodeId>();
  let replica: TraceNodeId | undefined;
  for (let number = event; number >= 1; number--) {
    const each = recording.event(number);
    if (each.at < end - RECENT_MS) break;
    if (each.type !== "send") continue;
    const { kind, isAnswer } = recording.meaningOf(each);
    if (kind !== "append" || isAnswer || (replica !== undefined && each.from !== replica)) continue;
    replica = each.from;
    to.add(each.to);
  }
  return replica === undefined ? undefined : { replica, to: recording.replicas.filter((id) => to.has(id)) };
}

/** The last vote for a replica that reached it before an event. */
export function lastVoteFor(recording: Recording, replica: TraceNodeId, event: number): number | undefined {
  for (let number = event; number >= 1; number--) {
    const each = recording.event(number);
    if (each.type !== "deliver" || each.to !== replica) continue;
    const sent = messageEndedBy(recording, number)?.sent;
    const meaning = sent && recording.meaningOf(sent);
    if (meaning?.kind === "vote" && meaning.isYes === true) return number;
  }
  return undefined;
}
