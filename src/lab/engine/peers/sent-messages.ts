// Tracks the messages that one member has sent to another and that have not yet arrived.
import type { PeerMessage } from "../../../db/replica/index.ts";

export interface SentMessage {
  readonly message: PeerMessage;
  readonly atMs: number;
  /** Whether a later AppendEntries made this message unnecessary. See db/adapters/peers/commit-updates.ts. */
  isSuperseded: boolean;
}

/** An append supersedes an empty one that was sent at most this long before. */
const SUPERSEDED_MS = 3;

export class SentMessages {
  /** The undelivered messages, oldest first. */
  readonly #undelivered: SentMessage[] = [];
  #lastAppend: SentMessage | undefined;

  add(message: PeerMessage, atMs: number): void {
    const sent = { message, atMs, isSuperseded: false };
    this.#undelivered.push(sent);
    if (message.type !== "AppendEntries") return;
    const last = this.#lastAppend;
    if (last !== undefined && !hasEntries(last.message)) last.isSuperseded = atMs - last.atMs <= SUPERSEDED_MS;
    this.#lastAppend = sent;
  }

  /** Removes and returns the newest sent message that equals `arrived`. */
  take(arrived: PeerMessage): SentMessage | undefined {
    const at = this.#undelivered.findLastIndex(({ message }) => isSameMessage(message, arrived));
    return at === -1 ? undefined : this.#undelivered.splice(at, 1)[0];
  }

  /** Returns the messages sent between `fromMs` and `toMs` (exclusive) that are neither delivered nor superseded. */
  undeliveredBetween({ fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }): readonly SentMessage[] {
    const first = this.#undelivered.findLastIndex(({ atMs }) => atMs <= fromMs) + 1;
    return this.#undelivered.slice(first).filter(({ atMs, isSuperseded }) => atMs < toMs && !isSuperseded);
  }

  /** Returns whether an identical message is undelivered, in which case it is ambiguous which of them arrived. */
  hasEqual(arrived: PeerMessage): boolean {
    return this.#undelivered.some(({ message }) => isSameMessage(message, arrived));
  }
}

export function hasEntries(message: PeerMessage): boolean {
  return message.type === "AppendEntries" && message.entries.length > 0;
}

/** Whether a message may queue behind large ones: it may be large itself, or must follow entries. */
export function mayQueue(message: PeerMessage): boolean {
  if (message.type === "AppendEntries") return message.mayOvertake !== true;
  return message.type === "StoreChunk" || message.type === "ProposalsForwarded";
}

/**
 * Compares messages, allowing for two differences: the transport may clear `replyWanted` on an empty AppendEntries, and
 * it does not transmit the `mayOvertake` hint.
 */
function isSameMessage(sent: PeerMessage, arrived: PeerMessage): boolean {
  if (sent.type !== arrived.type) return false;
  if (sent.type !== "AppendEntries" || arrived.type !== "AppendEntries") return isEqual(sent, arrived);
  if (sent.sentAt !== arrived.sentAt) return false;
  const replyWanted = hasEntries(sent) ? sent.replyWanted : sent.replyWanted && arrived.replyWanted;
  return isEqual({ ...sent, replyWanted, mayOvertake: undefined }, arrived);
}

/** Deep equality. Unlike in node:util, a Buffer may equal a Uint8Array, and a missing field equals undefined. */
function isEqual(sent: unknown, arrived: unknown): boolean {
  if (typeof sent !== "object" || typeof arrived !== "object" || sent === null || arrived === null)
    return sent === arrived;
  if (sent instanceof Uint8Array) return arrived instanceof Uint8Array && Buffer.compare(sent, arrived) === 0;
  if (Array.isArray(sent))
    return (
      Array.isArray(arrived) && sent.length === arrived.length && sent.every((item, at) => isEqual(item, arrived[at]))
    );
  for (const field in sent) if (!isEqual(Reflect.get(sent, field), Reflect.get(arrived, field))) return false;
  for (const field in arrived) if (!(field in sent) && Reflect.get(arrived, field) !== undefined) return false;
  return true;
}
