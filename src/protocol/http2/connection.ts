// The stream state machine shared by both sides of an HTTP/2 connection (RFC 9113). It performs no I/O and uses no
// clock. receiver.ts decodes incoming frames, and sender.ts encodes outgoing frames.
import { TransientMap, unreachable } from "../../base/index.ts";
import { ConnectionError, DEFAULT_WINDOW_BYTES, ERROR, FRAME, SETTING, type Settings } from "./frames.ts";
import type { Headers } from "./header-reader.ts";
import { HeaderBlockError } from "./hpack/decoder.ts";
import { type DecodedFrame, type ReceivedData, type ReceivedWindowUpdate, Receiver } from "./receiver.ts";
import { Sender } from "./sender.ts";
import type { Stream } from "./stream.ts";

export interface CommonOptions {
  /** Called when output becomes available. */
  readonly outputReady: () => void;
  /** The maximum total size of the header names and values in one message. */
  readonly headerListBytesMax?: number;
  /** Bytes that the peer may send before a window update, on each stream and on the connection. */
  readonly windowBytes?: number;
}

const WINDOW_BYTES = 1_048_576;
const HEADER_LIST_BYTES_MAX = 65_536;
/** The maximum number of frames handled per event loop iteration. An RPC needs two or three frames. */
const FRAMES_PER_TURN = 512;
const NO_BYTES = new Uint8Array(0);

/** The owner of the socket passes incoming bytes to `receive`, and writes the result of `takeOutput`. */
export abstract class BaseConnection<S extends Stream> {
  protected readonly sender: Sender;
  protected readonly streams = new TransientMap<number, S>();
  protected readonly windowBytes: number;
  protected state: "open" | "going-away" | "closed" = "open";
  private readonly receiver: Receiver;
  private readonly headerListBytesMax: number;
  /** Received bytes for which no connection-level WINDOW_UPDATE has been sent yet. */
  private unacknowledged = 0;
  private _hasSettings = false;

  constructor(options: CommonOptions, { peer, preface }: { peer: "client" | "server"; preface?: Uint8Array }) {
    this.windowBytes = options.windowBytes ?? WINDOW_BYTES;
    this.headerListBytesMax = options.headerListBytesMax ?? HEADER_LIST_BYTES_MAX;
    this.receiver = new Receiver({ peer, headerListBytesMax: this.headerListBytesMax });
    this.sender = new Sender({
      peer,
      outputReady: options.outputReady,
      ended: (stream) => this.streamEnded(stream as S),
      ...(preface === undefined ? {} : { preface }),
    });
  }

  /** Whether to close the socket when all output is written. */
  get isClosed(): boolean {
    return this.state === "closed" || (this.state === "going-away" && this.streams.size === 0);
  }

  /** Whether the peer's first settings have arrived. */
  get hasSettings(): boolean {
    return this._hasSettings;
  }

  /** The stream with an incomplete header block, if any. No other frames may arrive until the block is complete. */
  get unfinishedHeaders(): number | undefined {
    return this.receiver.unfinishedHeaders;
  }

  /** The number of data bytes that are queued behind flow control or other streams. */
  get queuedBytes(): number {
    return this.sender.queuedBytes;
  }

  /** Bytes of frames that can be written now. */
  get outputBytes(): number {
    return this.sender.outputBytes;
  }

  /**
   * Handles bytes from the peer. Returns false if the frame limit for one event loop iteration was reached. In that
   * case, call `receive` without arguments in a later iteration. A protocol error closes the connection with GOAWAY.
   */
  receive(bytes: Uint8Array = NO_BYTES): boolean {
    if (this.state === "closed") return true;
    try {
      if (bytes.length > 0) this.receiver.push(bytes);
      for (let count = 0; count < FRAMES_PER_TURN; count++) {
        const received = this.receiver.next();
        if (received === undefined) return true;
        this.handleFrame(received);
      }
      return false;
    } catch (error) {
      if (error instanceof ConnectionError) this.fail(error.code, error.message);
      else if (error instanceof HeaderBlockError) this.fail(ERROR.compression, error.message);
      else throw error;
      return true;
    }
  }

  /** The next output, in order. If more follows, `outputReady` is called again. */
  takeOutput(): readonly Uint8Array[] {
    return this.sender.take();
  }

  /** Call this when the socket has written the last `takeOutput` result and no longer references its buffers. */
  outputWritten(): void {
    this.sender.written();
  }

  /** Call this when the socket has closed. */
  abstract lost(): void;

  /** The last stream of the peer that was processed, for GOAWAY. */
  protected abstract get lastPeerStream(): number;
  /** Whether no stream has used this id yet. */
  protected abstract isIdle(id: number): boolean;
  protected abstract headersReceived(headers: Headers): void;
  protected abstract dataReceived(stream: S, bytes: Uint8Array): void;
  /** Handles a DATA frame on a closed stream. */
  protected abstract lateData(id: number): void;
  /** The peer has ended its side of a stream. */
  protected abstract remoteEnded(stream: S): void;
  protected abstract streamReset(stream: S, code: number): void;
  protected abstract streamEnded(stream: S): void;
  protected abstract goAwayReceived(lastStream: number, code: number): void;
  protected abstract setting(id: number, value: number): void;
  /** The peer's first settings have arrived. */
  protected firstSettingsReceived(): void {}
  protected pingAcknowledged(): void {}

  protected sendSettings(settings: Settings): void {
    this.sender.settings([
      ...settings,
      [SETTING.initialWindowSize, this.windowBytes],
      [SETTING.maxHeaderListSize, this.headerListBytesMax],
    ]);
    if (this.windowBytes > DEFAULT_WINDOW_BYTES) this.sender.windowUpdate(0, this.windowBytes - DEFAULT_WINDOW_BYTES);
  }

  /** Handles a stream error by resetting the stream. Other streams are unaffected. */
  protected failStream(stream: S, code: number): void {
    this.sender.reset(stream, code);
    this.streamReset(stream, code);
  }

  private fail(code: number, reason: string): void {
    this.sender.goAway(this.lastPeerStream, code, reason);
    this.lost();
  }

  private handleFrame(received: DecodedFrame): void {
    switch (received.type) {
      case "headers":
        return this.headersReceived(received.headers);
      case "data":
        return this.handleData(received);
      case "reset":
        return this.handleReset(received.stream, received.code);
      case "window-update":
        return this.handleWindowUpdate(received);
      case "settings":
        return this.handleSettings(received.settings);
      case "ping":
        return this.sender.acknowledge(FRAME.ping, received.payload);
      case "ping-acknowledgement":
        return this.pingAcknowledged();
      case "go-away":
        return this.goAwayReceived(received.lastStream, received.code);
      case "nothing":
        return;
      default:
        return unreachable(received);
    }
  }

  private handleData({ stream: id, bytes, length, endStream }: ReceivedData): void {
    this.replenishWindow(length);
    const stream = this.streams.get(id);
    if (stream === undefined) {
      if (this.isIdle(id)) throw new ConnectionError(ERROR.protocol, "DATA frame on an idle stream");
      return this.lateData(id);
    }
    if (stream.remoteEnded) return this.failStream(stream, ERROR.streamClosed);
    stream.receiveWindow -= length;
    if (stream.receiveWindow < 0) return this.failStream(stream, ERROR.flowControl);
    if (bytes.length > 0) this.dataReceived(stream, bytes);
    if (endStream) this.remoteEnded(stream);
    else stream.refill();
  }

  /** Returns the received bytes to the connection's window when half of it is used. */
  private replenishWindow(received: number): void {
    this.unacknowledged += received;
    if (this.unacknowledged < this.windowBytes / 2) return;
    this.sender.windowUpdate(0, this.unacknowledged);
    this.unacknowledged = 0;
  }

  private handleReset(id: number, code: number): void {
    const stream = this.streams.get(id);
    if (stream !== undefined) {
      stream.remoteEnded = true;
      this.streamReset(stream, code);
    } else if (this.isIdle(id)) throw new ConnectionError(ERROR.protocol, "RST_STREAM frame on an idle stream");
  }

  private handleWindowUpdate({ stream: id, increment }: ReceivedWindowUpdate): void {
    if (id === 0) {
      if (increment === 0) throw new ConnectionError(ERROR.protocol, "WINDOW_UPDATE frame with an increment of 0");
      return this.sender.growWindow(increment);
    }
    if (this.isIdle(id)) throw new ConnectionError(ERROR.protocol, "WINDOW_UPDATE frame on an idle stream");
    const stream = this.streams.get(id);
    if (stream === undefined) return;
    if (increment === 0) this.failStream(stream, ERROR.protocol);
    else if (!this.sender.growStreamWindow(stream, increment)) this.failStream(stream, ERROR.flowControl);
  }

  private handleSettings(settings: Settings): void {
    for (const [id, value] of settings) {
      if (id === SETTING.initialWindowSize) this.sender.setInitialWindow(value);
      else if (id === SETTING.maxFrameSize) this.sender.setFrameBytesMax(value);
      else if (id === SETTING.headerTableSize) this.sender.setHeaderTableBytesMax(value);
      else this.setting(id, value);
    }
    this.sender.acknowledge(FRAME.settings, NO_BYTES);
    if (this._hasSettings) return;
    this._hasSettings = true;
    this.firstSettingsReceived();
  }
}
