// gRPC's message framing: a compression flag, a length, and that many bytes.

/** The size of the message prefix: a one-byte compression flag and a four-byte length. */
export const PREFIX_BYTES = 5;
/** The first allocation for a message that is still arriving. */
const FIRST_BYTES = 4096;

/** Why the rest of a stream can't be read. */
export type MessageFault = { readonly fault: "compressed" } | { readonly fault: "too large"; readonly bytes: number };

/** Reassembles the gRPC messages of one stream. */
export class GrpcMessageReader {
  private readonly bytesMax: number;
  /** How many bytes of the current message's prefix have arrived. The next two fields hold the decoded prefix. */
  private prefixBytes = 0;
  private isCompressed = false;
  private length = 0;
  /** The current message. The buffer grows as data arrives, instead of trusting the declared length. */
  private message: Uint8Array | undefined;
  private messageBytes = 0;

  /** Messages larger than `bytesMax` are rejected. */
  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Whether a message is incomplete. */
  get isWithinMessage(): boolean {
    return this.prefixBytes > 0;
  }

  /** The declared length of the incomplete message, or 0. */
  get expectedBytes(): number {
    return this.message === undefined ? 0 : this.length;
  }

  /** Calls `received` with a copy of each message that `bytes` completes. Don't call again after it returns a fault. */
  push(bytes: Uint8Array, received: (message: Uint8Array) => void): MessageFault | undefined {
    let at = 0;
    while (at < bytes.length) {
      if (this.message === undefined) {
        at = this.readPrefix(bytes, at);
        const fault = this.beginMessage(bytes.length - at);
        if (fault !== undefined) return fault;
      }
      at = this.readMessage(bytes, at, received);
    }
    return undefined;
  }

  /** Frees an incomplete message. Don't call `push` afterwards. */
  discard(): void {
    this.message = undefined;
  }

  private readPrefix(bytes: Uint8Array, from: number): number {
    let at = from;
    for (; at < bytes.length && this.prefixBytes < PREFIX_BYTES; this.prefixBytes++) {
      const byte = bytes[at++] ?? 0;
      if (this.prefixBytes === 0) this.isCompressed = byte !== 0;
      this.length = this.prefixBytes === 0 ? 0 : this.length * 256 + byte;
    }
    return at;
  }

  private beginMessage(available: number): MessageFault | undefined {
    if (this.prefixBytes < PREFIX_BYTES) return undefined;
    if (this.isCompressed) return { fault: "compressed" };
    const length = this.length;
    if (length > this.bytesMax) return { fault: "too large", bytes: length };
    this.message = new Uint8Array(Math.min(length, Math.max(available, FIRST_BYTES)));
    this.messageBytes = 0;
    return undefined;
  }

  private readMessage(bytes: Uint8Array, at: number, received: (message: Uint8Array) => void): number {
    if (this.message === undefined) return at;
    const taken = Math.min(this.length - this.messageBytes, bytes.length - at);
    const message = this.ensureCapacity(this.message, this.messageBytes + taken);
    message.set(taken === bytes.length ? bytes : bytes.subarray(at, at + taken), this.messageBytes);
    this.messageBytes += taken;
    if (this.messageBytes === this.length) {
      this.message = undefined;
      this.prefixBytes = 0;
      received(message);
    }
    return at + taken;
  }

  private ensureCapacity(message: Uint8Array, bytes: number): Uint8Array {
    if (bytes <= message.length) return message;
    const larger = new Uint8Array(Math.min(this.length, Math.max(bytes, 2 * message.length)));
    larger.set(message.subarray(0, this.messageBytes));
    this.message = larger;
    return larger;
  }
}

/** The prefix of a message in the data of a stream. */
export function messagePrefixOf({ length }: { readonly length: number }): Uint8Array {
  const prefix = new Uint8Array(PREFIX_BYTES);
  writePrefix(prefix, 0, length);
  return prefix;
}

/** Writes the prefix of a message of `length` bytes into `bytes`, from `at` on. */
export function writePrefix(bytes: Uint8Array, at: number, length: number): void {
  bytes[at] = 0;
  for (let byte = 1; byte < PREFIX_BYTES; byte++) bytes[at + byte] = length >>> (32 - 8 * byte);
}
