// A request and its response, on the server's side.
import { ERROR } from "./frames.ts";
import { Stream } from "./stream.ts";

/** Receives the events of a stream. */
export interface StreamListener {
  /** Receives part of the request body. `bytes` is valid only during the call. */
  data(bytes: Uint8Array): void;
  /** The client has ended its request. */
  ended(): void;
  /** Called when the client resets the stream or the connection is lost. Nothing more can be sent. */
  cancelled(): void;
  /** All queued data is sent. */
  drained(): void;
}

/** Sends headers, then data, then trailers, as the client's window allows. */
export class ServerStream extends Stream {
  listener: StreamListener | undefined;
  private trailers: Uint8Array | undefined;
  private _endsWithData = false;
  /** The number of request body bytes still expected, if the request has a content-length. */
  missingBytes: number | undefined;
  /** Whether the client may send less than its content-length, because it already has the response. */
  mayStopEarly = false;
  /** How much of the response has been sent. */
  answer: "none" | "begun" | "complete" = "none";

  /** Whether the stream has ended, or its last frame is queued. */
  get isClosed(): boolean {
    return this.isOver || this.trailers !== undefined || this._endsWithData;
  }

  override get endsWithData(): boolean {
    return this._endsWithData;
  }

  protected override get isReading(): boolean {
    return !this.isClosed;
  }

  /** Sends an interim response, such as status 100. The final one follows (§8.1). */
  sendInterim(block: Uint8Array): void {
    if (!this.isClosed) this.port.headers(this, block, { endStream: false });
  }

  sendHeaders(block: Uint8Array): void {
    if (this.isClosed) return;
    this.answer = "begun";
    this.port.headers(this, block, { endStream: false });
  }

  /** Ends the stream after the queued data. */
  end(): void {
    if (this.isClosed) return;
    this._endsWithData = true;
    this.port.enqueue(this);
  }

  /** Ends the stream after the queued data with trailers, or with headers if there was nothing before. */
  sendTrailers(block: Uint8Array): void {
    if (this.isClosed) return;
    this.trailers = block;
    this.port.enqueue(this);
  }

  /** Counts the response as complete although its trailers are delayed, so that the client may reset the stream. */
  expectReset(): void {
    this.answer = "complete";
  }

  /** Called by the connection when all queued data has been sent. Ends the stream or notifies the listener. */
  dataSent(): void {
    if (!this.isClosed) {
      this.listener?.drained();
      return;
    }
    this.answer = "complete";
    if (this.trailers !== undefined) this.port.headers(this, this.trailers, { endStream: true });
    // §8.1: a response may be complete before its request is. The rest of the request isn't wanted.
    if (!this.remoteEnded) this.port.reset(this, ERROR.none);
    this.close();
  }

  /** Called by the connection when the client resets the stream or disconnects. */
  cancel(): void {
    if (this.isOver) return;
    this.close();
    this.listener?.cancelled();
  }
}
