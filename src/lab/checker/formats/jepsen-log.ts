// Parses Jepsen's logs and history.txt, which have one line per event. Lines from other loggers are skipped.
//   INFO  jepsen.util - 0	:invoke	:cas	[3 4]
//   INFO [2026-03-01 12:00:00,123] jepsen worker 0 - jepsen.util 0	:invoke	:cas	[3 4]
//   2026-03-01 12:00:00,123{GMT}	INFO	[jepsen worker 0] jepsen.util: 0	:info	:cas	[3 4]	:timed-out

import type { CellValue } from "../models/cell-value.ts";
import { EdnReader } from "./edn.ts";
import { cellValueOfEdn } from "./edn-history.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { EventType, HistoryEvent } from "./history-event.ts";
import { linesOf } from "./lines.ts";
import { type SkippedInput, skipExtraValues, skipHelperProcess } from "./skipped.ts";

/** Matches a logger name and its message. The message is an event if it starts with a process and a keyword. */
const LOG_LINE = /\bjepsen\.[\w.-]+(?:\s*[-:])?\s+(?<message>.*)$/;
const EVENT = /^(?<process>-?\d+|:[\w.-]+)\s+:(?<type>[\w-]+)(?:\s+(?<rest>.*))?$/;
const OPERATION = /^:(?<name>[^\s,]+)(?:\s+(?<values>.*))?$/;
/** Matches a line that resembles an event, but has the wrong logger, an invalid process, or a type without a colon. */
const ALMOST_EVENT = /(?:^|\s)(?:\w[\w-]*\s+:|\d+\s+)(?:invoke|ok|fail|info)\s+:\w/;

/** Whether a line is an event. `bare` lines have no logger prefix, as in history.txt. */
export function isJepsenEvent(line: string, { bare }: { readonly bare: boolean }): boolean {
  const message = LOG_LINE.exec(line)?.groups?.["message"];
  return message !== undefined ? EVENT.test(message) : bare && EVENT.test(line.trim());
}

/** The events of a log, without those of the nemesis. Throws HistoryFormatError. */
export function* readJepsenLog(text: string, skipped: SkippedInput): Generator<HistoryEvent> {
  let number = 0;
  for (const line of linesOf(text)) {
    number += 1;
    const message = (LOG_LINE.exec(line)?.groups?.["message"] ?? line).trim();
    const match = EVENT.exec(message);
    if (match === null) {
      if (ALMOST_EVENT.test(message)) {
        skipped.warnings.addUnchecked(
          "line",
          number,
          () => `ignoring ${excerpt(message)}: expected an event like "3 :ok :read 1"`,
        );
      }
      continue;
    }
    const { process = "", type = "", rest = "" } = match.groups ?? {};
    if (process.startsWith(":")) {
      if (type === "invoke") skipHelperProcess(skipped, { process, line: number });
      continue;
    }
    yield {
      process,
      type: eventType(type, number),
      ...operationOf(rest, { type, line: number, skipped }),
      time: undefined,
      line: number,
    };
  }
}

function eventType(type: string, line: number): EventType {
  if (type === "invoke" || type === "ok" || type === "fail" || type === "info") return type;
  throw new HistoryFormatError(line, `:${type} is not an event type; allowed: :invoke, :ok, :fail, :info`);
}

interface LoggedEvent {
  readonly type: string;
  readonly line: number;
  readonly skipped: SkippedInput;
}

function operationOf(rest: string, event: LoggedEvent): Pick<HistoryEvent, "name" | "key" | "value" | "revision"> {
  const { line } = event;
  const match = OPERATION.exec(rest.trim());
  const name = match?.groups?.["name"];
  if (name === undefined)
    throw new HistoryFormatError(line, `expected an operation like :read, found ${excerpt(rest)}`);
  const value = loggedValue(match?.groups?.["values"] ?? "nil", event);
  return { name, key: undefined, value, revision: undefined };
}

/**
 * Returns the first value in `text`. For a failed operation, a single additional value is the failure reason and is
 * returned instead. Trailing fields such as ":hint 3" are not treated as a reason.
 */
function loggedValue(text: string, { type, line, skipped }: LoggedEvent): CellValue {
  const reader = new EdnReader(text, { firstLine: line });
  const [first, second, third] = [reader.next(), reader.next(), reader.next()];
  if (first === undefined) return null;
  if (second !== undefined && (type === "invoke" || type === "ok"))
    skipExtraValues(skipped, { item: second.value, line });
  const reason = third === undefined ? second : undefined;
  return cellValueOfEdn(type === "fail" ? (reason ?? first).value : first.value);
}
