// Limits the bandwidth between replicas. As in the server, each link has two connections that send their messages in
// sequence: "bulk" carries entries, proposals and snapshot chunks, and "urgent" carries the rest. Urgent messages are
// small, so the model gives both connections the full rate.
import type { PeerMessage } from "../../../db/replica/index.ts";
import type { EventQueue } from "../event-queue.ts";

/** The approximate size of a message on the wire, without its payload. */
const ENVELOPE_BYTES = 64;

interface Link {
  /** When each connection will have sent everything that it holds. */
  readonly busyUntil: { bulk: number; urgent: number };
  entryBytes: number;
}

export class Bandwidth {
  readonly bytesPerMs: number;
  readonly #queue: EventQueue;
  readonly #links = new Map<string, Link>();

  constructor(queue: EventQueue, bytesPerMs: number) {
    this.#queue = queue;
    this.bytesPerMs = bytesPerMs;
  }

  /** Calls `depart` when the last byte of the message has left its sender. */
  send(message: PeerMessage, depart: () => void): void {
    const link = this.#linkOf(message);
    const lane = isBulk(message) ? "bulk" : "urgent";
    const payloadBytes = payloadBytesOf(message);
    if (message.type === "AppendEntries") link.entryBytes += payloadBytes;
    const startsAt = Math.max(this.#queue.now, link.busyUntil[lane]);
    link.busyUntil[lane] = startsAt + (ENVELOPE_BYTES + payloadBytes) / this.bytesPerMs;
    this.#queue.at(link.busyUntil[lane], depart);
  }

  /** Returns the total size of the commands that AppendEntries messages have carried on a link, including resends. */
  entryBytes(ends: Pick<PeerMessage, "from" | "to">): number {
    return this.#linkOf(ends).entryBytes;
  }

  #linkOf({ from, to }: Pick<PeerMessage, "from" | "to">): Link {
    const name = `${from}>${to}`;
    const link = this.#links.get(name) ?? { busyUntil: { bulk: 0, urgent: 0 }, entryBytes: 0 };
    this.#links.set(name, link);
    return link;
  }
}

function isBulk(message: PeerMessage): boolean {
  if (message.type === "AppendEntries") return message.mayOvertake !== true;
  return message.type === "StoreChunk" || message.type === "ProposalsForwarded";
}

function payloadBytesOf(message: PeerMessage): number {
  switch (message.type) {
    case "AppendEntries":
      return message.entries.reduce((sum, entry) => sum + (entry.type === "command" ? entry.command.length : 0), 0);
    case "ProposalsForwarded":
      return message.proposals.reduce((sum, proposal) => sum + proposal.length, 0);
    case "InstallSnapshot":
    case "StoreChunk":
      return message.chunk.length;
    default:
      return 0;
  }
}
