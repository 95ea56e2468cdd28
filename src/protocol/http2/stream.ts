// The base class of client and server streams, with the send queue and the flow control windows.
import { ERROR } from "./frames.ts";

/** The connection operations that a stream uses. */
export interface StreamPort {
  /** Bytes that all streams have queued. */
  queuedBytes: number;
  /** Schedules a stream that has something to send. */
  enqueue(stream: Stream): void;
  /** Whether all data of a newly scheduled stream will be sent in its first turn, ahead of any later stream's data. */
  fitsFirstTurn(stream: Stream): boolean;
  headers(stream: Stream, block: Uint8Array, options: { readonly endStream: boolean }): void;
  reset(stream: Stream, code: number): void;
  windowUpdate(stream: number, increment: number): void;
  /** Removes a closed stream from the connection. */
  forget(stream: Stream): void;
}

/** Data is sent in order, as the peer's windows allow. */
export abstract class Stream {
  readonly id: number;
  protected readonly port: StreamPort;
  /**
   * The peer's window updates minus what was sent. Together with the connection's initial window this is the stream's
   * window (§6.9).
   */
  sendCredit = 0;
  /** Bytes that the peer may still send, at most `windowBytes`. */
  receiveWindow: number;
  private readonly windowBytes: number;
  /** The peer has ended its side. */
  remoteEnded = false;
  /** Whether the stream is in one of the connection's send queues. Maintained by the connection. */
  isQueued = false;
  private queue: Uint8Array[] = [];
  private _queuedBytes = 0;
  private _isOver = false;
  private isPaused = false;

  constructor(id: number, { port, windowBytes }: { readonly port: StreamPort; readonly windowBytes: number }) {
    this.id = id;
    this.port = port;
    this.receiveWindow = windowBytes;
    this.windowBytes = windowBytes;
  }

  /** Bytes of queued data. */
  get queuedBytes(): number {
    return this._queuedBytes;
  }

  /** Whether the stream is closed in both directions. */
  get isOver(): boolean {
    return this._isOver;
  }

  /** Whether no more data may be queued. */
  abstract get isClosed(): boolean;

  /** Queues data. The caller must not modify `bytes` afterwards. */
  sendData(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.queue.push(bytes);
    this.adjustQueuedBytes(bytes.length);
    this.port.enqueue(this);
  }

  /** Ends the stream immediately, and drops its queue. */
  reset(code: number = ERROR.cancel): void {
    if (this._isOver) return;
    this.port.reset(this, code);
    this.close();
  }

  /** Called by the connection to dequeue at most `bytesMax` bytes. */
  takeData(bytesMax: number): Uint8Array {
    const first = this.queue[0] ?? new Uint8Array(0);
    const taken = first.length <= bytesMax ? first : first.subarray(0, bytesMax);
    if (taken === first) this.queue.shift();
    else this.queue[0] = first.subarray(bytesMax);
    this.adjustQueuedBytes(-taken.length);
    return taken;
  }

  /** Whether the last queued DATA frame must carry END_STREAM. */
  get endsWithData(): boolean {
    return false;
  }

  /** Called by the connection when all queued data has been sent, including END_STREAM if `endsWithData` is set. */
  abstract dataSent(): void;

  /** Applies backpressure by withholding WINDOW_UPDATE frames until `resume` is called. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.refill();
  }

  /** Whether the stream still wants data from the peer. */
  protected get isReading(): boolean {
    return !this._isOver;
  }

  /** Sends a WINDOW_UPDATE if more than half of the receive window has been used. */
  refill(): void {
    if (this.receiveWindow >= this.windowBytes / 2 || this.remoteEnded) return;
    if (this.isPaused || !this.isReading) return;
    this.port.windowUpdate(this.id, this.windowBytes - this.receiveWindow);
    this.receiveWindow = this.windowBytes;
  }

  /** Discards queued data and removes the stream from the connection. */
  close(): void {
    if (this._isOver) return;
    this._isOver = true;
    this.queue = [];
    this.adjustQueuedBytes(-this._queuedBytes);
    this.port.forget(this);
  }

  private adjustQueuedBytes(bytes: number): void {
    this._queuedBytes += bytes;
    this.port.queuedBytes += bytes;
  }
}
