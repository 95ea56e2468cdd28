// Converts the runner's trace events to merged log entries.

import { probeText, sidesText, verdictText } from "../../lab/analysis/index.ts";
import type { PartitionEvent, TraceEvent } from "../../lab/trace/index.ts";
import type { LogLine, LogRole } from "./log-line.ts";

/** A runner action or observation, such as a kill or a leader change. */
export interface LogEvent {
  /** A single word that `keelson course log --type` can filter on: "kill", "partition", "heal", ... */
  readonly type: string;
  /** Additional details, or an empty string. */
  readonly text: string;
  /** In ms since the run began. */
  readonly at: number;
  /** The affected replica, if any, and its new role. */
  readonly about?: { readonly replica: string; readonly role: LogRole };
}

/** A stall of the runner this long can cause an election, so the log shows it. Shorter ones are only in the trace. */
const LOGGED_STALL_MS = 100;

/**
 * Converts a trace event to a log entry. Returns undefined for events that are not logged: messages, client operations,
 * replica output and short runner stalls.
 */
export function logEventOf(event: TraceEvent): LogEvent | undefined {
  const { at, type } = event;
  switch (event.type) {
    case "run":
      return { at, type, text: `${event.name} seed ${event.seed}` };
    case "kill":
      return {
        at,
        type,
        text: [event.signal, event.detail].filter((word) => word !== undefined).join(" "),
        about: { replica: event.replica, role: "dead" },
      };
    case "crash":
      return { at, type, text: event.detail, about: { replica: event.replica, role: "dead" } };
    case "restart": {
      const text = event.wiped === true ? "with a wiped disk" : "";
      return { at, type, text, about: { replica: event.replica, role: "follower" } };
    }
    case "resume":
      return { at, type, text: "", about: { replica: event.replica, role: "follower" } };
    case "pause":
      return { at, type, text: "", about: { replica: event.replica, role: "paused" } };
    case "partition":
      return { at, type, text: partitionText(event) };
    case "heal":
      return { at, type, text: "" };
    case "state":
      return event.role === "leader"
        ? { at, type: "leader", text: "", about: { replica: event.replica, role: "leader" } }
        : undefined;
    case "annotation":
      if (event.lateness !== undefined && event.lateness.longestMs < LOGGED_STALL_MS) return undefined;
      return { at, type: "remark", text: withReplica(event.text, event.replica) };
    case "violation":
      return { at, type, text: violationText(event) };
    case "probe":
      return { at, type, text: probeText(event) };
    case "verdict":
      return { at, type, text: verdictText(event) };
    default:
      return undefined;
  }
}

/** Converts an entry to a log line whose text is the event type followed by the details. */
export function toLogLine({ at, type, text, about }: LogEvent): LogLine {
  return {
    at,
    replica: about?.replica,
    role: about?.role,
    source: "run",
    text: text === "" ? type : `${type} ${text}`,
  };
}

function partitionText(event: PartitionEvent): string {
  const links = (event.oneWay ?? []).map(({ from, to }) => `${from} cannot reach ${to}`);
  return [sidesText(event), ...links].join(", ");
}

function violationText({ oracle, replica, rule, detail }: Extract<TraceEvent, { type: "violation" }>): string {
  return `${oracle === undefined ? "" : `(${oracle}) `}${withReplica(`${rule}: ${detail}`, replica)}`;
}

function withReplica(text: string, replica: string | undefined): string {
  return replica === undefined ? text : `${replica}: ${text}`;
}
