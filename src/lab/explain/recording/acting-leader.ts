// The acting leader in a trace that reports no roles: the replica that sends entries and heartbeats.
import type { TraceNodeId } from "../../trace/index.ts";
import { messageEndedBy } from "../why/election.ts";
import type { Recording } from "./recording.ts";

/** Any leader sends several heartbeats within this time. */
const RECENT_MS = 1000;

export interface ActingLeader {
  readonly replica: TraceNodeId;
  /** The recent receivers of its entries or heartbeats. */
  readonly to: readonly TraceNodeId[];
}

/** The replica that sent the last entries or heartbeats before an event; undefined if there were none recently. */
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
