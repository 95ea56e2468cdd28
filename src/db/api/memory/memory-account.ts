// The memory that a member holds for one client connection, as a part of the budget (client-memory.ts).
import type { ClientSocket } from "../client-socket.ts";

/** Bytes, by what they hold. */
export interface Usage {
  /** Requests, from their first byte to the end of their call. */
  requests: number;
  /** Responses that are being prepared or sent in chunks, and the events of watchers. */
  reserved: number;
  /** Bytes that wait for the client to read them. */
  unread: number;
}

/** The sum of all accounts. */
export interface Ledger {
  add(kind: keyof Usage, bytes: number): void;
  remove(account: MemoryAccount): void;
}

export class MemoryAccount {
  readonly socket: ClientSocket;
  readonly usage: Usage = { requests: 0, reserved: 0, unread: 0 };
  isClosed = false;
  /** How long the client has read nothing although it could. It advances only while memory is short. */
  stalledMs = 0;
  private readonly ledger: Ledger;

  constructor(socket: ClientSocket, ledger: Ledger) {
    this.socket = socket;
    this.ledger = ledger;
  }

  get bytes(): number {
    const { requests, reserved, unread } = this.usage;
    return requests + reserved + unread;
  }

  /** Counts `bytes` more, or fewer if negative, whether or not there is room. */
  add(kind: keyof Usage, bytes: number): void {
    if (bytes === 0 || this.isClosed) return;
    this.usage[kind] += bytes;
    if (bytes < 0 && kind === "unread") this.stalledMs = 0;
    this.ledger.add(kind, bytes);
  }

  /** Stops counting anything for this connection. */
  close(): void {
    for (const kind of ["requests", "reserved", "unread"] as const) this.add(kind, -this.usage[kind]);
    this.isClosed = true;
    this.ledger.remove(this);
  }
}
