// A line of the server's log as a report for the programs.
import type { LogEvent } from "../../db/member/index.ts";
import type { LogLine } from "../../server/index.ts";
import type { LogReport } from "../protocol.ts";

const TOPIC_BY_EVENT: Readonly<Record<LogEvent, NonNullable<LogReport["topic"]>>> = {
  removed: "exit",
  "no-leader": "peer-gone",
  "transfer-failed": "peer-gone",
  "peer-unreachable": "peer-gone",
};

export function logReportOf({ text, stream, level, event }: LogLine): LogReport {
  const topic = level === "fatal" ? "exit" : event && TOPIC_BY_EVENT[event];
  return { type: "log", line: text, stream, topic: topic ?? "other" };
}
