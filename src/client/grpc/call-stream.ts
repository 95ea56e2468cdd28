// A streaming gRPC call as a Node stream, with the events that grpc-js emits.
import { Duplex } from "node:stream";
import {
  type ClientStream,
  GrpcMessageReader,
  type HeaderField,
  messagePrefixOf,
  type ResponseListener,
  type StreamEnd,
} from "../../protocol/http2/index.ts";
import { StatusReader } from "./outcome.ts";
import type { SpreadQueue } from "./spread.ts";

export interface StreamCodec<Request, Response> {
  encode(request: Request): Uint8Array;
  decode(bytes: Uint8Array): Response;
}

/** The failure of a stream. `code` is gRPC's number, `details` the server's text. */
export class StreamError extends Error {
  override readonly name = "StreamError";
  readonly code: number;
  readonly details: string;

  constructor(code: number, details: string) {
    super(details);
    this.code = code;
    this.details = details;
  }
}

// gRPC status codes.
const OK = 0;
const CANCELLED = 1;
const INTERNAL = 13;
const UNAVAILABLE = 14;

/**
 * An object-mode Duplex whose backpressure propagates to the server. It emits `metadata` with the response headers (a
 * Map), `status` with `code` and `details` when the call ends, and `error` with a StreamError if the call failed.
 */
export class CallStream<Request, Response> extends Duplex implements ResponseListener {
  readonly #codec: StreamCodec<Request, Response>;
  readonly #stream: ClientStream;
  readonly #failures: SpreadQueue;
  readonly #status = new StatusReader();
  readonly #reader = new GrpcMessageReader(Number.POSITIVE_INFINITY);
  #hasHeaders = false;
  #isFinished = false;
  /** The callback of the pending `_write`. */
  #written: (() => void) | undefined;

  /** Starts the call by passing this stream to `open`. The `failures` queue schedules the stream's `error` event. */
  constructor(
    codec: StreamCodec<Request, Response>,
    open: (listener: ResponseListener) => ClientStream,
    failures: SpreadQueue,
  ) {
    super({ objectMode: true });
    this.#codec = codec;
    this.#failures = failures;
    this.#stream = open(this);
  }

  /** Cancels the call. */
  cancel(): void {
    this.#stream.reset();
    this.#finish({ code: CANCELLED, details: "cancelled by the client" });
  }

  /** @internal Cancels the call without emitting an error. Creating an Error costs as much as a small RPC. */
  abandon(): void {
    this.#stream.reset();
    this.#finish({ code: OK, details: "" });
  }

  // ---- Duplex implementation

  override _read(): void {
    this.#stream.resume();
  }

  override _write(request: Request, _encoding: string, written: () => void): void {
    const message = this.#codec.encode(request);
    this.#written = written;
    this.#stream.sendData(messagePrefixOf(message));
    this.#stream.sendData(message);
  }

  override _final(ended: () => void): void {
    this.#stream.end();
    ended();
  }

  override _destroy(error: Error | null, destroyed: (error?: Error | null) => void): void {
    this.#stream.reset();
    this.#isFinished = true;
    destroyed(error);
  }

  // ---- ResponseListener implementation, called by the HTTP/2 stream

  headers(fields: readonly HeaderField[]): void {
    this.#status.read(fields);
    if (this.#hasHeaders) return; // the second header block holds the trailers
    this.#hasHeaders = true;
    this.emit("metadata", new Map(fields.map(({ name, value }) => [name, value])));
  }

  data(bytes: Uint8Array): void {
    if (!this.#status.hasMessages) return; // `ended` reports the HTTP status
    const fault = this.#reader.push(bytes, (message) => this.#received(message));
    // The reader has no size limit, so it rejects only compressed messages.
    if (fault !== undefined) this.#failUndecodable("it is compressed");
  }

  ended(end: StreamEnd): void {
    const failure = this.#status.failure(end);
    if (failure === undefined) this.#finish({ code: OK, details: "" });
    else if (failure.type === "status") this.#finish(failure);
    else this.#finish({ code: UNAVAILABLE, details: failure.reason });
  }

  drained(): void {
    const written = this.#written;
    this.#written = undefined;
    written?.();
  }

  #received(message: Uint8Array): void {
    if (this.#isFinished) return;
    let response: Response;
    try {
      response = this.#codec.decode(message);
    } catch (error) {
      return this.#failUndecodable(String(error));
    }
    if (!this.push(response)) this.#stream.pause();
  }

  #failUndecodable(reason: string): void {
    this.#stream.reset();
    this.#finish({ code: INTERNAL, details: `the response cannot be decoded: ${reason}` });
  }

  #finish({ code, details }: { readonly code: number; readonly details: string }): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.drained(); // completes a pending write
    if (code === OK) {
      this.push(null);
    } else {
      // Defer the error, because the caller may not have added its listener to a new stream yet.
      this.#failures.add(() => this.#failed(new StreamError(code, details)));
    }
    this.emit("status", { code, details });
    if (code === OK) this.end(); // `push(null)` above ended only the readable side
  }

  /** Emits the error, and then ends the stream. In the other order, the end would look like success. */
  #failed(error: StreamError): void {
    this.emit("error", error);
    this.push(null);
  }
}
