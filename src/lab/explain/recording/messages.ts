// All messages of a run, stored in columns because a timeline draws thousands per frame.
import { type DeliverEvent, type DropEvent, Heartbeats, type SendEvent } from "../../trace/index.ts";
import { Column } from "./column.ts";

/** The outcome of a message. */
export const OUTCOME = { inFlight: 0, delivered: 1, lost: 2 } as const;

/**
 * One row per message, in the order of sending. Each extra copy of a duplicated message gets its own row when it
 * arrives or is lost, so rows are only roughly in order of time.
 */
export class Messages {
  /** The numbers of the send event and the deliver or drop event. `ended` is 0 while the message is in flight. */
  readonly sent = new Column(Uint32Array);
  readonly ended = new Column(Uint32Array);
  /** Their times in ms; `endedAt` is Infinity while it is in flight. */
  readonly sentAt = new Column(Float64Array);
  readonly endedAt = new Column(Float64Array);
  /** Node numbers from `Recording.placeOf`: replicas first, then clients. */
  readonly from = new Column(Uint16Array);
  readonly to = new Column(Uint16Array);
  /** One of OUTCOME. */
  readonly outcome = new Column(Uint8Array);
  /** 1 for a heartbeat or its response, which pages hide. */
  readonly isQuiet = new Column(Uint8Array);
  readonly #heartbeats = new Heartbeats();
  readonly #rows = new Map<number, number>();
  #quietCount = 0;

  get count(): number {
    return this.sent.length;
  }

  /** The number of heartbeats and heartbeat responses. */
  get quietCount(): number {
    return this.#quietCount;
  }

  /** Returns the row of a message. For a duplicated message, this is the row of the first copy. */
  rowOf(id: number): number | undefined {
    return this.#rows.get(id);
  }

  send(event: SendEvent, { number, from, to }: { number: number; from: number; to: number }): void {
    this.#rows.set(event.id, this.count);
    this.#push({ number, at: event.at, from, to, isQuiet: this.#heartbeats.isQuiet(event) ? 1 : 0 });
  }

  /** Records a delivery or a drop. It is ignored if the trace began after the message was sent. */
  end(event: DeliverEvent | DropEvent, number: number): void {
    const first = this.#rows.get(event.id);
    if (first === undefined) return;
    const row = this.ended.values[first] === 0 ? first : this.#duplicateRow(first);
    this.ended.values[row] = number;
    this.endedAt.values[row] = event.at;
    this.outcome.values[row] = event.type === "deliver" ? OUTCOME.delivered : OUTCOME.lost;
  }

  #duplicateRow(row: number): number {
    const [number = 0, at = 0] = [this.sent.values[row], this.sentAt.values[row]];
    const [from = 0, to = 0, isQuiet = 0] = [this.from.values[row], this.to.values[row], this.isQuiet.values[row]];
    this.#push({ number, at, from, to, isQuiet });
    return this.count - 1;
  }

  #push(row: { number: number; at: number; from: number; to: number; isQuiet: number }): void {
    this.sent.push(row.number);
    this.sentAt.push(row.at);
    this.from.push(row.from);
    this.to.push(row.to);
    this.isQuiet.push(row.isQuiet);
    this.#quietCount += row.isQuiet;
    this.ended.push(0);
    this.endedAt.push(Number.POSITIVE_INFINITY);
    this.outcome.push(OUTCOME.inFlight);
  }
}
