// Messages as entries of the column view. A broadcast is one entry, and an arrival within 1 ms shares the row of its
// sending:
//
//   ← append │ append →all │ ✗ append (loss)
//
// So a row is held back for 2 ms of trace time, and later entries queue behind it. Memory doesn't grow with the length
// of the trace.
import { classifyMessage } from "../../../../lab/explain/index.ts";
import type { DropReason, JsonValue, TraceEvent } from "../../../../lab/trace/index.ts";
import type { ColumnEntry, EntryCell } from "./entries.ts";

type SendEvent = Extract<TraceEvent, { type: "send" }>;
type EndEvent = Extract<TraceEvent, { type: "deliver" | "drop" }>;

/** A delivery shares the sender's row if the message arrived within this time. */
const SAME_ROW_MS = 1;

/** One entry that may still grow. */
interface Row {
  readonly at: number;
  readonly number: number | undefined;
  readonly sends: SendEvent[];
  /** The outcome of the message to each receiver. */
  readonly outcomes: Map<string, DropReason | "arrived">;
  /** Finished entries that wait for this one, because they come after it. */
  readonly queuedEntries: ColumnEntry[];
}

/** An event's number, and whether --around names it. */
export interface EventContext {
  readonly number?: number | undefined;
  readonly marked?: boolean;
}

/** Rows of messages, and other entries between them, in order of time. */
export class MessageRows {
  readonly #replicas: ReadonlySet<string>;
  readonly #rows: Row[] = [];
  /** Messages in flight, with their rows. */
  readonly #inFlight = new Map<number, { readonly send: SendEvent; readonly row: Row }>();
  #markedNumber: number | undefined;

  /** `replicas` lists the replicas that have a column. */
  constructor(replicas: readonly string[]) {
    this.#replicas = new Set(replicas);
  }

  /** Adds a sent message, and returns the finished entries. */
  send(send: SendEvent, { number, marked = false }: EventContext = {}): readonly ColumnEntry[] {
    const finished = this.#finishBefore(send.at);
    if (marked) this.#markedNumber = number;
    const last = this.#rows.at(-1);
    if (last !== undefined && isSameBroadcast(last, send)) {
      last.sends.push(send);
      this.#inFlight.set(send.id, { send, row: last });
    } else {
      const row: Row = { at: send.at, number, sends: [send], outcomes: new Map(), queuedEntries: [] };
      this.#rows.push(row);
      this.#inFlight.set(send.id, { send, row });
    }
    return finished;
  }

  /** Adds a delivery or a drop. A delayed or duplicate message gets a separate entry. */
  outcome(event: EndEvent, { number, marked = false }: EventContext = {}): readonly ColumnEntry[] {
    const finished = this.#finishBefore(event.at);
    const { id, from, to, message } = event;
    const sent = this.#inFlight.get(id);
    this.#inFlight.delete(id);
    const sharesRow = sent !== undefined && this.#rows.includes(sent.row) && event.at - sent.send.at <= SAME_ROW_MS;
    if (sharesRow && !marked && !sent.row.outcomes.has(to)) {
      sent.row.outcomes.set(to, event.type === "deliver" ? "arrived" : event.reason);
      return finished;
    }
    const cell = this.#replicas.has(to) ? lateCell(event, sent?.send) : undefined;
    const entry: ColumnEntry = {
      at: event.at,
      type: message,
      cells: cell === undefined ? [] : [cell],
      ...named(number, marked),
    };
    if (cell === undefined && event.type === "drop" && this.#replicas.has(from)) {
      const lost: EntryCell = { replica: from, text: `✗ ${message} →${to} (${event.reason})`, tone: "lost" };
      return [...finished, ...this.add({ ...entry, cells: [lost] })];
    }
    return [...finished, ...this.add(entry)];
  }

  /** Queues an entry that isn't a message, in order of time. */
  add(entry: ColumnEntry): readonly ColumnEntry[] {
    const finished = this.#finishBefore(entry.at);
    const last = this.#rows.at(-1);
    if (last === undefined) return [...finished, entry];
    last.queuedEntries.push(entry);
    return finished;
  }

  /** Returns the entries that are still queued. */
  end(): readonly ColumnEntry[] {
    return this.#finishBefore(Number.POSITIVE_INFINITY);
  }

  /** The rows that are complete at this time. */
  #finishBefore(now: number): readonly ColumnEntry[] {
    const entries: ColumnEntry[] = [];
    while (this.#rows[0] !== undefined && now - this.#rows[0].at > 2 * SAME_ROW_MS) {
      const row = this.#rows.shift();
      if (row !== undefined) entries.push(this.#entryOf(row), ...row.queuedEntries);
    }
    return entries;
  }

  #entryOf({ at, number, sends, outcomes }: Row): ColumnEntry {
    const { from = "", message = "", body, summary } = sends[0] ?? {};
    const note = messageNote(body, summary);
    const cells: EntryCell[] = [];
    if (this.#replicas.has(from)) {
      cells.push({ replica: from, text: `${message} →${formatReceivers(sends, this.#replicas)}${note}` });
    }
    const sender = this.#replicas.has(from) ? "" : ` ${from}`;
    for (const { to } of sends) {
      const outcome = outcomes.get(to);
      if (!this.#replicas.has(to) || outcome === undefined) continue;
      if (outcome === "arrived") {
        cells.push({
          replica: to,
          text: `← ${message}${sender}${this.#replicas.has(from) ? requestIdSuffix(body) : note}`,
        });
      } else {
        cells.push({ replica: to, text: `✗ ${message} (${outcome})`, tone: "lost" });
      }
    }
    return { at, type: message, cells, ...named(number, number !== undefined && number === this.#markedNumber) };
  }
}

/** The optional fields `number` and `marked` of an entry. */
export function named(number: number | undefined, marked: boolean): { number?: number; marked?: boolean } {
  return { ...(number !== undefined && { number }), ...(marked && { marked }) };
}

/** Whether a send belongs to the broadcast of the last row. */
function isSameBroadcast({ sends, outcomes, queuedEntries }: Row, next: SendEvent): boolean {
  const [first] = sends;
  return (
    first !== undefined &&
    queuedEntries.length === 0 &&
    first.from === next.from &&
    first.message === next.message &&
    next.at - first.at < SAME_ROW_MS &&
    !outcomes.has(next.to) &&
    sends.every(({ to }) => to !== next.to)
  );
}

function lateCell(event: EndEvent, sent: SendEvent | undefined): EntryCell {
  const { from, to: replica, message } = event;
  if (event.type === "drop") return { replica, text: `✗ ${message} ${from} (${event.reason})`, tone: "lost" };
  return { replica, text: `← ${message} ${from}${sent === undefined ? "" : messageNote(sent.body, sent.summary)}` };
}

/** The text after a message's type. */
function messageNote(body: JsonValue | undefined, summary: string | undefined): string {
  return `${requestIdSuffix(body)}${electionSuffix(body)}${summary === undefined ? "" : `: ${summary}`}`;
}

/**
 * Formats a message's term and result, such as " t5 refused". Uses only the body, because the type is already shown.
 */
function electionSuffix(body: JsonValue | undefined): string {
  const { term, isYes } = classifyMessage({ message: "", body });
  return `${term === undefined ? "" : ` t${term}`}${isYes === false ? " refused" : ""}`;
}

/** The start of the MID in a client's request or in its response; empty for other messages. */
function requestIdSuffix(body: JsonValue | undefined): string {
  if (typeof body !== "object" || body === null || !("MID" in body)) return "";
  return typeof body.MID === "string" ? ` #${body.MID.slice(0, 4)}` : "";
}

function formatReceivers(sends: readonly SendEvent[], replicas: ReadonlySet<string>): string {
  const others = replicas.size - 1;
  return others > 1 && sends.length === others ? "all" : sends.map(({ to }) => to).join(" ");
}
