// A request and its response, on the server's side.
import { ERROR } from "./frames.ts";
import { Stream } from "./stream.ts";

/** Receives the events of a stream. */
export interface StreamListener {
  /** A view, valid during the call only. */
  data(bytes: Uint8Array): void;
  /** The client has ended its request. */
  ended(): void;
  /** The stream has ended: reset by the client, or its connection is lost. Nothing can be sent. */
  cancelled(): void;
  /** All queued data is sent. */
  drained(): void;
}

/** Sends headers, then data, then trailers, as the client's window allows. */
export class ServerStream extends Stream {
  listener: StreamListener | undefined;
  private trailers: Uint8Array | undefined;
  private _endsWithData = false;
  /** The bytes of the request that are still due, if it has a content-length. */
  missingBytes: number | undefined;
  /** The client has its response, and may end the request before everything is sent. */
  mayStopEarly = false;
  /** The progress of the answer. */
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

  /** For the connection: the data is sent. Ends the stream, or notifies the listener. */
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

  /** For the connection: the client has reset the stream, or is gone. */
  cancel(): void {
    if (this.isOver) return;
    this.close();
    this.listener?.cancelled();
  }
}
