// The sending half of a connection: the scheduler of frames, within the peer's flow-control windows.
//
// Streams are served round-robin, one frame per turn. A stream with new data precedes those that continue with queued
// data, so a small response overtakes any number of large ones. If streams 1 and 3 send 50 MB each, and stream 5 gets a
// response of 100 bytes, the order is 1 3 1 3 5 1 3 1 3 ...
import {
  ConnectionError,
  DEFAULT_FRAME_BYTES_MAX,
  DEFAULT_WINDOW_BYTES,
  ERROR,
  FLAG,
  FRAME,
  FRAME_BYTES_LIMIT,
  FRAME_HEAD_BYTES,
  type Settings,
  uint32,
  WINDOW_BYTES_LIMIT,
} from "./frames.ts";
import { Output } from "./output.ts";
import type { Stream, StreamPort } from "./stream.ts";

/** The connection is closed when this many bytes of control frames are unread. */
const CONTROL_BYTES_MAX = 262_144;
/** The amount of data that one `take` returns. The rest is sent in later event loop iterations. */
const TURN_BYTES = 262_144;
/** A fixed cost charged for each stream's turn, so that TURN_BYTES also limits the number of tiny frames. */
const STREAM_TURN_BYTES = 256;
/** The maximum size of a frame that is sent. Larger frames would only delay the other streams. */
const FRAME_BYTES_MAX = 65_536;

const DEFAULT_HEADER_TABLE_BYTES = 4096;
/** A dynamic table size update to 0 (RFC 7541, §6.3). */
const EMPTY_HEADER_TABLE = 0x20;

const NO_BYTES = new Uint8Array(0);

export interface SenderOptions {
  /**
   * Resets sent to a client count as control frames, because the client can provoke them. Resets sent to a server
   * don't.
   */
  readonly peer: "client" | "server";
  /** Called when output becomes available. */
  readonly outputReady: () => void;
  /** Called when a stream has ended. */
  readonly ended: (stream: Stream) => void;
  /** Sent before the first frame. */
  readonly preface?: Uint8Array;
}

/** All output of one connection. */
export class Sender implements StreamPort {
  private readonly options: SenderOptions;
  private readonly output = new Output();
  /** Streams with newly queued data that have not been served yet. */
  private newlyQueued: Stream[] = [];
  /** Streams with more data, in the order of their turns. */
  private readonly continuing = new Set<Stream>();
  /** Streams with more data than their own window allows. */
  private readonly blocked = new Set<Stream>();
  private window = DEFAULT_WINDOW_BYTES;
  /** The window of a stream without data sent or window updates received. */
  private initialWindow = DEFAULT_WINDOW_BYTES;
  /** The initial window has grown since the last `take`: blocked streams may continue. */
  private windowsGrew = false;
  private frameBytesMax = DEFAULT_FRAME_BYTES_MAX;
  /** Our HPACK table size as known to the peer. With "due", the next header block must announce a size of 0. */
  private headerTable: "default" | "due" | "empty" = "default";
  private controlBytes = 0;
  /** `outputReady` was called. */
  private signalled = false;
  /** Something was queued during the current `take`. */
  private wasEnqueued = false;
  queuedBytes = 0;

  constructor(options: SenderOptions) {
    this.options = options;
    if (options.preface !== undefined) this.output.append(options.preface);
  }

  /** The size of the encoded frames that `take` has not returned yet. */
  get outputBytes(): number {
    return this.output.bytes;
  }

  /** The next frames, with about TURN_BYTES of data at most. Calls `outputReady` again if more can follow. */
  take(): readonly Uint8Array[] {
    this.controlBytes = 0;
    this.signalled = true; // suppresses `outputReady` for frames queued during this call
    this.wasEnqueued = false;
    const isDone = this.serveStreams();
    this.signalled = false;
    if (this.wasEnqueued || !isDone) this.notifyOutputReady();
    return this.output.take();
  }

  /** Call this when the socket no longer references the result of `take`, so that its memory can be reused. */
  written(): void {
    this.output.written();
  }

  // ---- the peer's windows

  /**
   * SETTINGS_INITIAL_WINDOW_SIZE (§6.9.2). Streams store their windows relative to it, so the cost doesn't depend on
   * their number.
   */
  setInitialWindow(bytes: number): void {
    if (bytes > WINDOW_BYTES_LIMIT)
      throw new ConnectionError(ERROR.flowControl, `invalid initial window size ${bytes}`);
    if (bytes > this.initialWindow && this.blocked.size > 0) {
      this.windowsGrew = true;
      this.notifyOutputReady();
    }
    this.initialWindow = bytes;
  }

  setFrameBytesMax(bytes: number): void {
    if (bytes < DEFAULT_FRAME_BYTES_MAX || bytes > FRAME_BYTES_LIMIT)
      throw new ConnectionError(ERROR.protocol, `invalid maximum frame size ${bytes}`);
    this.frameBytesMax = Math.min(bytes, FRAME_BYTES_MAX);
  }

  /**
   * RFC 7541, §4.2: if the peer reduces the size of our header table, the next block must begin with a size that it
   * allows. Our blocks don't use the table, so its size becomes 0, which every later limit allows.
   */
  setHeaderTableBytesMax(bytes: number): void {
    if (bytes < DEFAULT_HEADER_TABLE_BYTES && this.headerTable === "default") this.headerTable = "due";
  }

  growWindow(bytes: number): void {
    this.window += bytes;
    if (this.window > WINDOW_BYTES_LIMIT) throw new ConnectionError(ERROR.flowControl, "flow control window overflow");
    if (this.continuing.size > 0) this.notifyOutputReady();
  }

  /** Adds `bytes` to a stream's send window. Returns false if the window exceeds HTTP/2's limit. */
  growStreamWindow(stream: Stream, bytes: number): boolean {
    stream.sendCredit += bytes;
    const window = this.windowOf(stream);
    if (window > 0 && this.blocked.delete(stream)) {
      this.continuing.add(stream);
      this.notifyOutputReady();
    }
    return window <= WINDOW_BYTES_LIMIT;
  }

  private windowOf({ sendCredit }: Stream): number {
    return this.initialWindow + sendCredit;
  }

  // ---- frames

  enqueue(stream: Stream): void {
    if (stream.isQueued) return;
    stream.isQueued = true;
    this.newlyQueued.push(stream);
    this.wasEnqueued = true;
    this.notifyOutputReady();
  }

  fitsFirstTurn(stream: Stream): boolean {
    return this.queuedBytes <= this.window && stream.queuedBytes <= Math.min(this.frameBytesMax, this.windowOf(stream));
  }

  forget(stream: Stream): void {
    if (stream.isQueued) {
      this.continuing.delete(stream);
      this.blocked.delete(stream);
    }
    this.options.ended(stream);
  }

  /** Sends headers or trailers. A large block is split into CONTINUATION frames (§6.10). */
  headers({ id }: Stream, block: Uint8Array, { endStream }: { readonly endStream: boolean }): void {
    const end = endStream ? FLAG.endStream : 0;
    let [type, flags, rest]: [number, number, Uint8Array] = [FRAME.headers, end, block];
    if (this.headerTable === "due") {
      this.headerTable = "empty";
      rest = Uint8Array.of(EMPTY_HEADER_TABLE, ...block);
    }
    for (; rest.length > DEFAULT_FRAME_BYTES_MAX; rest = rest.subarray(DEFAULT_FRAME_BYTES_MAX)) {
      this.output.frame(type, { flags, stream: id }, rest.subarray(0, DEFAULT_FRAME_BYTES_MAX));
      [type, flags] = [FRAME.continuation, 0];
    }
    this.output.frame(type, { flags: flags | FLAG.endHeaders, stream: id }, rest);
    this.notifyOutputReady();
  }

  reset({ id }: Pick<Stream, "id">, code: number): void {
    const head = { flags: 0, stream: id };
    if (this.options.peer === "client") this.control(FRAME.resetStream, head, uint32(code));
    else this.frame(FRAME.resetStream, head, uint32(code));
  }

  windowUpdate(stream: number, increment: number): void {
    this.control(FRAME.windowUpdate, { flags: 0, stream }, uint32(increment));
  }

  settings(settings: Settings): void {
    const payload = Uint8Array.from(settings.flatMap(([id, value]) => [0, id, ...uint32(value)]));
    this.frame(FRAME.settings, { flags: 0, stream: 0 }, payload);
  }

  /** Sends GOAWAY, which tells the peer that its streams above `lastStream` will not be processed. */
  goAway(lastStream: number, code: number, reason: string): void {
    const text = Uint8Array.from(reason, (character) => character.charCodeAt(0));
    const payload = Uint8Array.from([...uint32(lastStream), ...uint32(code), ...text]);
    this.frame(FRAME.goAway, { flags: 0, stream: 0 }, payload);
  }

  ping(): void {
    this.frame(FRAME.ping, { flags: 0, stream: 0 }, new Uint8Array(8));
  }

  /** Acknowledges a SETTINGS or PING frame. */
  acknowledge(type: number, payload: Uint8Array): void {
    this.control(type, { flags: FLAG.ack, stream: 0 }, payload);
  }

  /** Sends a control frame. Throws ConnectionError if the peer triggers too many without reading them. */
  control(type: number, head: { readonly flags: number; readonly stream: number }, payload: Uint8Array): void {
    this.controlBytes += payload.length + FRAME_HEAD_BYTES;
    if (this.controlBytes > CONTROL_BYTES_MAX)
      throw new ConnectionError(ERROR.enhanceYourCalm, "too many control frames");
    this.frame(type, head, payload);
  }

  frame(type: number, head: { readonly flags: number; readonly stream: number }, payload: Uint8Array): void {
    this.output.frame(type, head, payload);
    this.notifyOutputReady();
  }

  // ---- round-robin scheduling

  /** Serves the queued streams. Returns true if everything that flow control allows has been sent. */
  private serveStreams(): boolean {
    if (this.windowsGrew) this.unblock();
    const newlyQueued = this.newlyQueued;
    this.newlyQueued = [];
    let bytesLeft = TURN_BYTES;
    let at = 0;
    for (; at < newlyQueued.length && bytesLeft > 0; at++) bytesLeft -= this.serveStream(newlyQueued[at] as Stream);
    if (at < newlyQueued.length) this.newlyQueued = [...newlyQueued.slice(at), ...this.newlyQueued];
    bytesLeft = Math.max(bytesLeft, 1); // a flood of small responses must not starve large ones
    // A stream with still more data comes back at the end of the set, and is visited again.
    for (const stream of this.continuing) {
      if (bytesLeft <= 0 || this.window <= 0) break;
      this.continuing.delete(stream);
      bytesLeft -= this.serveStream(stream);
    }
    return this.newlyQueued.length === 0 && (this.continuing.size === 0 || this.window <= 0);
  }

  /** Sends a frame of a stream's data, and its trailers if no data is left. Returns the cost. */
  private serveStream(stream: Stream): number {
    stream.isQueued = false;
    if (stream.isOver) return 0;
    const sent = this.sendData(stream);
    if (stream.queuedBytes === 0) {
      if (sent === 0 && stream.endsWithData)
        this.output.frame(FRAME.data, { flags: FLAG.endStream, stream: stream.id }, NO_BYTES);
      stream.dataSent();
    } else {
      stream.isQueued = true;
      (this.windowOf(stream) > 0 ? this.continuing : this.blocked).add(stream);
    }
    return sent + STREAM_TURN_BYTES;
  }

  private sendData(stream: Stream): number {
    const length = Math.min(this.window, this.windowOf(stream), this.frameBytesMax, stream.queuedBytes);
    if (length <= 0) return 0;
    this.window -= length;
    stream.sendCredit -= length;
    const isEnd = length === stream.queuedBytes && stream.endsWithData;
    this.output.head(FRAME.data, { flags: isEnd ? FLAG.endStream : 0, stream: stream.id, length });
    for (let rest = length; rest > 0;) {
      const piece = stream.takeData(rest);
      this.output.append(piece);
      rest -= piece.length;
    }
    return length;
  }

  private unblock(): void {
    this.windowsGrew = false;
    for (const stream of this.blocked) {
      if (this.windowOf(stream) <= 0) continue;
      this.blocked.delete(stream);
      this.continuing.add(stream);
    }
  }

  private notifyOutputReady(): void {
    if (this.signalled) return;
    this.signalled = true;
    this.options.outputReady();
  }
}
