// The receiving side of a unary call.
import {
  GrpcMessageReader,
  type HeaderField,
  PREFIX_BYTES,
  type ResponseListener,
  type StreamEnd,
} from "../../protocol/http2/index.ts";
import { type CallFailure, StatusReader } from "./outcome.ts";

/** The encoded response, or the reason why there is none. */
export type CallOutcome = Uint8Array | CallFailure;

/** Collects the response to a unary call, and passes the outcome to `finished` once. */
export class UnaryCall implements ResponseListener {
  readonly #finished: (outcome: CallOutcome) => void;
  readonly #status = new StatusReader();
  #message: Uint8Array | undefined;
  #reader: GrpcMessageReader | undefined;
  /** Whether `#reader` has rejected the response. It has no size limit, so it rejects only compressed messages. */
  #isUnreadable = false;

  constructor(finished: (outcome: CallOutcome) => void) {
    this.#finished = finished;
  }

  headers(fields: readonly HeaderField[]): void {
    this.#status.read(fields);
  }

  /**
   * Receives a chunk of the response body. Most responses arrive in one chunk, and skip the reassembly in `#reader`.
   */
  data(bytes: Uint8Array): void {
    if (this.#reader === undefined && isOneMessage(bytes)) {
      // Copy the bytes with the constructor, because `slice` on a Buffer would return a view.
      this.#message = new Uint8Array(bytes.subarray(PREFIX_BYTES));
      return;
    }
    if (this.#isUnreadable) return;
    this.#reader ??= new GrpcMessageReader(Number.POSITIVE_INFINITY);
    const fault = this.#reader.push(bytes, (message) => {
      this.#message = message;
    });
    this.#isUnreadable = fault !== undefined;
  }

  ended(end: StreamEnd): void {
    const failure = this.#status.failure(end);
    if (failure !== undefined) this.#finished(failure);
    else if (this.#message !== undefined) this.#finished(this.#message);
    else this.#finished({ type: "lost", reason: `the response is ${this.#isUnreadable ? "compressed" : "empty"}` });
  }

  /** Does nothing, because a unary call has no more data to send when its output has drained. */
  drained(): void {}
}

/**
 * Whether `bytes` is exactly one uncompressed gRPC message. A message's prefix consists of a one-byte compression flag
 * and a 32-bit big-endian length.
 */
function isOneMessage(bytes: Uint8Array): boolean {
  if (bytes.length < PREFIX_BYTES || bytes[0] !== 0) return false;
  const [, a = 0, b = 0, c = 0, d = 0] = bytes;
  const messageBytes = ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
  return messageBytes === bytes.length - PREFIX_BYTES;
}
