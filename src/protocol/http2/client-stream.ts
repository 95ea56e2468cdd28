// A request and its response, on the client's side.
import { ERROR } from "./frames.ts";
import type { HeaderField } from "./hpack/static-table.ts";
import { Stream } from "./stream.ts";

/**
 * How a stream ended:
 * - `complete`: the entire response arrived.
 * - `refused`: the server is guaranteed not to have processed the request.
 * - `reset`: the stream was reset for another reason. `code` is one of ERROR.
 * - `lost`: the connection was lost.
 */
export type StreamEnd =
  | { readonly type: "complete" }
  | { readonly type: "refused" }
  | { readonly type: "reset"; readonly code: number }
  | { readonly type: "lost" };

/** Receives the response. */
export interface ResponseListener {
  /** The headers of the response, or the trailers after its data. */
  headers(fields: readonly HeaderField[]): void;
  /** Receives part of the response body. `bytes` is valid only during the call. */
  data(bytes: Uint8Array): void;
  /** The stream has ended. Called once, and not after `reset()`. */
  ended(end: StreamEnd): void;
  /** Called when all queued data has been sent. */
  drained(): void;
}

/** Data is sent as the server's window allows. `end()` ends the request; the response may continue. */
export class ClientStream extends Stream {
  listener: ResponseListener | undefined;
  /** Whether the headers of the response have arrived. */
  hasResponse = false;
  private request: "open" | "ending" | "ended" = "open";
  private onSent: (() => void) | undefined;

  get isClosed(): boolean {
    return this.isOver || this.request !== "open";
  }

  /** Ends the request after any queued data. */
  end(): void {
    if (this.isClosed) return;
    this.request = "ending";
    this.port.enqueue(this);
  }

  /**
   * Calls `listener` once no later request can overtake this one: immediately if the request fits into one frame, and
   * otherwise after its last frame, unless the stream is closed first. Call this directly after `end`.
   */
  whenSent(listener: () => void): void {
    if (this.port.fitsFirstTurn(this)) listener();
    else this.onSent = listener;
  }

  override get endsWithData(): boolean {
    return this.request === "ending";
  }

  dataSent(): void {
    if (this.request === "ending") this.request = "ended";
    else if (this.request === "open") this.listener?.drained();
    this.onSent?.();
  }

  /** As `reset`, but reports the stream to its listener as lost. */
  abandon(): void {
    if (this.isOver) return;
    this.port.reset(this, ERROR.cancel);
    this.finish({ type: "lost" });
  }

  /** Called by the connection to close the stream and notify the listener. */
  finish(end: StreamEnd): void {
    if (this.isOver) return;
    // §8.1: the response may be complete before the request is. The server wants no more of the request.
    if (end.type === "complete" && this.request !== "ended") this.port.reset(this, ERROR.none);
    this.close();
    this.listener?.ended(end);
  }
}
