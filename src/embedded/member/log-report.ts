// Converts a server log line into the LogReport message that the member sends to its applications.
import type { LogEvent } from "../../db/member/index.ts";
import type { LogLine } from "../../server/index.ts";
import type { LogReport } from "../protocol.ts";

const TOPIC_BY_EVENT: Readonly<Record<LogEvent, NonNullable<LogReport["topic"]>>> = {
  removed: "exit",
  "no-leader": "peer-gone",
  "transfer-failed": "peer-gone",
  "peer-unreachable": "peer-gone",
};

export function logReportOf(line: LogLine): LogReport {
  return { type: "log", line: line.text, stream: line.stream, topic: topicOf(line) };
}

function topicOf({ level, event }: LogLine): NonNullable<LogReport["topic"]> {
  if (level === "fatal") return "exit";
  if (event === undefined) return "other";
  return TOPIC_BY_EVENT[event] ?? "other";
}
