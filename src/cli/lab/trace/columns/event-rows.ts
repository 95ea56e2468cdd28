// The conversion of events to entries of the column view, for `keelson trace print` and `keelson course log`.
import { logEventOf, toLogLine } from "../../../../course/log/index.ts";
import {
  clockText,
  invokeText,
  persistText,
  returnText,
  stateText,
  timerText,
} from "../../../../lab/analysis/index.ts";
import type { RunState, TraceEvent } from "../../../../lab/trace/index.ts";
import { type ColumnEntry, type EntryCell, entryOfLine } from "./entries.ts";
import { type EventContext, MessageRows, named } from "./message-rows.ts";

/** The column of the clients' operations. */
export const CLIENTS_COLUMN = "clients";

/** Converts events to rows, one at a time. */
export class EventRows {
  readonly #rows: MessageRows;
  readonly #state: RunState;
  #heartbeats = 0;

  /** `columns` lists the replicas to show. The caller must apply each event to `state` before calling `add`. */
  constructor({ columns, state }: { readonly columns: readonly string[]; readonly state: RunState }) {
    this.#rows = new MessageRows(columns);
    this.#state = state;
  }

  /** Counts an omitted heartbeat. It is queued like a row, so that the count appears on the row that follows it. */
  omitHeartbeat({ at }: TraceEvent): readonly ColumnEntry[] {
    return this.#annotate(this.#rows.add({ at, type: HEARTBEAT, cells: [] }));
  }

  /** Adds an event, and returns the finished rows. `begun` is the operation that a client-return ends. */
  add(
    event: TraceEvent,
    { number, marked = false, begun }: EventContext & { readonly begun?: Invocation | undefined } = {},
  ): readonly ColumnEntry[] {
    if (event.type === "send") return this.#annotate(this.#rows.send(event, { number, marked }));
    if (event.type === "deliver" || event.type === "drop") {
      return this.#annotate(this.#rows.outcome(event, { number, marked }));
    }
    const entry = eventEntry(event, begun);
    return this.#annotate(this.#rows.add({ ...entry, ...named(number, marked) }));
  }

  /** The last rows. */
  end(): readonly ColumnEntry[] {
    return this.#annotate(this.#rows.end());
  }

  /** Adds the roles and the number of omitted heartbeats to finished entries. */
  #annotate(entries: readonly ColumnEntry[]): readonly ColumnEntry[] {
    return entries.flatMap((entry) => {
      if (entry.type === HEARTBEAT && entry.cells.length === 0) {
        this.#heartbeats += 1;
        return [];
      }
      // A message between nodes that are not shown.
      if (entry.cells.length === 0 && entry.banner === undefined) return [];
      const cells = entry.cells.map((cell) => ({ ...cell, role: this.#state.roleOf(cell.replica) }));
      const folded = this.#heartbeats;
      this.#heartbeats = 0;
      return [folded === 0 ? { ...entry, cells } : { ...entry, cells, folded }];
    });
  }
}

const HEARTBEAT = "heartbeat";

type Invocation = { readonly name: string; readonly key: string; readonly invokedAt: number };

function eventEntry(
  event: Exclude<TraceEvent, { type: "send" | "deliver" | "drop" }>,
  invocation: Invocation | undefined,
): ColumnEntry {
  const { at, type } = event;
  const cell = (replica: string, text: string, tone?: EntryCell["tone"]): ColumnEntry => ({
    at,
    type,
    cells: [tone === undefined ? { replica, text } : { replica, text, tone }],
  });
  switch (event.type) {
    case "state":
      return { ...cell(event.replica, stateText(event)), type: event.role === "leader" ? "leader" : type };
    case "timer":
      return cell(event.replica, timerText(event));
    case "persist":
      return cell(event.replica, persistText(event), isFailedPhase(event.phase) ? "error" : undefined);
    case "client-invoke":
      return cell(CLIENTS_COLUMN, invokeText(event));
    case "client-return":
      return cell(CLIENTS_COLUMN, returnText(event, invocation), event.outcome === "ok" ? undefined : "lost");
    case "clock":
      return cell(event.replica, clockText(event), "runner");
    case "annotation":
      return annotationEntry(event);
    case "replica-output": {
      const { replica, stream, text } = event;
      return entryOfLine({ at, replica, role: undefined, source: stream === "stderr" ? "err" : "out", text });
    }
    default: {
      const logEvent = logEventOf(event);
      return logEvent === undefined ? { at, type, banner: type, cells: [] } : entryOfLine(toLogLine(logEvent));
    }
  }
}

function isFailedPhase(phase: string): boolean {
  return phase === "failed" || phase === "lost";
}

function annotationEntry({
  at,
  text,
  detail,
  topic,
  replica,
}: Extract<TraceEvent, { type: "annotation" }>): ColumnEntry {
  const words = [topic === undefined ? undefined : `${topic}:`, text, detail === undefined ? undefined : `(${detail})`];
  const remark = words.filter((word) => word !== undefined).join(" ");
  if (replica !== undefined) return { at, type: "remark", cells: [{ replica, text: remark, tone: "runner" }] };
  return { at, type: "remark", banner: remark, cells: [] };
}
