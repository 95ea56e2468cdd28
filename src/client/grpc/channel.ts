// One HTTP/2 connection to one server. It carries unary calls and streams, batches their socket writes, and detects a
// silent server: one that keeps the connection open but stops responding (see liveness.ts).

import type { Duplex } from "node:stream";
import { assert, TransientMap } from "../../base/index.ts";
import {
  ClientConnection,
  type ClientStream,
  messagePrefixOf,
  type ResponseListener,
} from "../../protocol/http2/index.ts";
import { clearTimeout, performance, RealDate, setImmediate, setTimeout } from "../real-time.ts";
import { NOT_HTTP2 } from "../tls/connection-problem.ts";
import { type Background, TIMER_MS_MAX } from "../within.ts";
import { Liveness, type LivenessOptions, type Owed } from "./liveness.ts";
import { UnansweredCalls } from "./unanswered-calls.ts";
import { type CallOutcome, UnaryCall } from "./unary-call.ts";

/** A socket, or any other byte stream. */
type ByteStream = Duplex & { ref?(): void; unref?(): void };

export interface ChannelOptions extends LivenessOptions, Background {
  /** Called when the server's settings have arrived: calls can be made. */
  readonly ready: () => void;
  /**
   * Called when the server is silent or the connection is lost. `error` is undefined if the server closed the
   * connection. It is called at most once, and never after `destroy`.
   */
  readonly failed: (error: Error | undefined) => void;
}

/**
 * What an HTTP/2 stream is used for. A "movable call" is a call that is safe to retry on another member. When the
 * server is silent, movable calls and long-lived streams fail immediately so that they can be retried. A plain "call"
 * keeps waiting until its deadline, because its response may still arrive. A "download" is a stream that cannot resume
 * on another member, such as a backup. It fails only if the server stays silent for another DOWNLOAD_GRACE_MS.
 */
type StreamKind = "call" | "movable call" | "stream" | "download";

interface OpenStream {
  readonly stream: ClientStream;
  readonly kind: StreamKind;
  /** When the stream was opened, in wall-clock milliseconds. */
  readonly openedAt: number;
  readonly onMemberLeft: (() => void) | undefined;
}

interface UnaryOptions {
  readonly isMovable: boolean;
  readonly finished: (outcome: CallOutcome) => void;
  /** Called, possibly more than once, if the server is silent or the client switches members during the call. */
  readonly onMemberLeft?: (() => void) | undefined;
}

/** A request that is sent just before the connection closes. Its response is ignored. */
export interface LastRequest {
  readonly headers: Uint8Array;
  readonly message: Uint8Array;
}

const WATCH_MICROTASKS = 32;
/**
 * How long a completed round trip counts as proof that the connection is alive. This must exceed any round-trip time,
 * or a write on a saturated network would wait forever for a recent proof.
 */
const PROOF_LASTS_MS = 5000;
/**
 * The proof also expires if nothing arrives for this long. A process that was suspended even briefly may not have
 * noticed yet that the connection was closed.
 */
const QUIET_MS_MAX = 1000;
/** How long a closing connection may take to flush its output and receive the responses to its last requests. */
const CLOSE_TIMEOUT_MS = 500;
/** How long a download waits for a silent server to respond again. This equals etcdctl's default keepalive timeout. */
const DOWNLOAD_GRACE_MS = 6000;

export class Channel {
  /** Called when a stream has ended, and another can be opened in its place. */
  onFreeStream: (() => void) | undefined;
  /** The calls that were cancelled or timed out since the last response. */
  readonly unanswered = new UnansweredCalls();
  readonly #socket: ByteStream;
  readonly #options: ChannelOptions;
  readonly #connection: ClientConnection;
  readonly #liveness: Liveness;
  readonly #streams = new TransientMap<number, OpenStream>();
  /** The number of open streams whose kind is "call" or "movable call". */
  #calls = 0;
  #livenessTimer: NodeJS.Timeout | undefined;
  /** When the next liveness check is due, or Infinity if none is scheduled. */
  #nextCheckMs = Number.POSITIVE_INFINITY;
  #isWriteScheduled = false;
  /** A "retired" connection finishes its calls in flight, but accepts no new calls. */
  #state: "open" | "retired" | "failed" = "open";
  #isSilent = false;
  /**
   * The latest time at which the connection is known to have been alive: the send time of the last request or ping that
   * got a response. The arrival time would prove nothing, because a suspended process reads old bytes when it resumes.
   * This and the next two fields use the wall clock, because `performance.now` stops while a machine sleeps.
   */
  #aliveAt = RealDate.now();
  #pingedAt = 0;
  #receivedAt = RealDate.now();
  /** Pending while writes wait for the acknowledgement of a ping. */
  #proof: PromiseWithResolvers<void> | undefined;

  /** Takes ownership of a socket, which may still be connecting. */
  constructor(socket: ByteStream, options: ChannelOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#liveness = new Liveness(options, performance.now());
    this.#connection = new ClientConnection({
      outputReady: () => void this.#scheduleWrite(),
      ready: () => {
        socket.unref?.(); // an idle client must not keep the process alive
        options.ready();
      },
      closed: (stream) => this.#streamClosed(stream),
    });
    if (options.isBackground) socket.unref?.();
    socket.on("data", (bytes: Uint8Array) => this.#received(bytes));
    socket.on("drain", () => void this.#scheduleWrite());
    socket.on("error", (error) => this.#fail(error));
    socket.on("end", () => {
      this.#fail(undefined);
      // A TCP socket closes automatically after "end", but a custom dialer's stream may not.
      this.#flushAndClose();
    });
    socket.on("close", () => {
      this.#fail(undefined);
      this.#connection.lost();
    });
  }

  /** Whether a call can be made now. */
  get canOpen(): boolean {
    return this.isUsable && this.#connection.canOpen;
  }

  /** The number of calls that can be made now. */
  get freeStreams(): number {
    return this.isUsable ? this.#connection.freeStreams : 0;
  }

  /** Whether the connection accepts new calls, although they may have to wait for a free stream. */
  get isUsable(): boolean {
    return this.#state === "open" && !this.#connection.isEnding;
  }

  /** Whether the connection failed because its server stopped responding. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Whether the connection may be dead. If so, call `prove` before a write, to avoid an unknown outcome. */
  get needsProof(): boolean {
    const now = RealDate.now();
    // Use the absolute difference, because the wall clock may have been set back.
    const isProofOld = Math.abs(now - this.#aliveAt) >= PROOF_LASTS_MS;
    const isQuiet = now - this.#receivedAt >= QUIET_MS_MAX;
    return isProofOld || isQuiet || this.#liveness.isSuspected;
  }

  /**
   * Pings the server to check that the connection is alive. Resolves when the ping is acknowledged or the connection
   * becomes unusable. If the server's rate limit allows no ping now, the connection is retired instead. Requires
   * `isUsable`.
   */
  prove(): Promise<void> {
    this.#expect("answers");
    if (!this.#connection.isPingPending) {
      if (!this.#liveness.takePing(performance.now(), this.#owed)) {
        this.retire();
        return Promise.resolve();
      }
      this.#ping();
    }
    this.#proof ??= Promise.withResolvers();
    this.#keepProcessAlive();
    return this.#proof.promise;
  }

  /**
   * Sends a unary request. `finished` is called once, unless the returned stream is reset first. Requires `canOpen`.
   */
  call(headers: Uint8Array, message: Uint8Array, { isMovable, finished, onMemberLeft }: UnaryOptions): ClientStream {
    const stream = this.#open(headers, new UnaryCall(finished), isMovable ? "movable call" : "call", onMemberLeft);
    stream.sendData(messagePrefixOf(message));
    stream.sendData(message);
    stream.end();
    return stream;
  }

  /**
   * Opens a streaming RPC. Set `owesAnswer` if the server must respond as promptly as to a unary call, or
   * `isDownload` if the stream cannot resume on another member. Requires `canOpen`.
   */
  stream(
    headers: Uint8Array,
    listener: ResponseListener,
    { owesAnswer, isDownload }: { readonly owesAnswer: boolean; readonly isDownload?: boolean },
  ): ClientStream {
    if (isDownload) return this.#open(headers, listener, "download");
    return this.#open(headers, listener, owesAnswer ? "movable call" : "stream");
  }

  /** The underlying socket. It is exposed so that a simulation can inject faults. */
  get socket(): ByteStream {
    return this.#socket;
  }

  /** Whether the socket has been destroyed, which ends all calls. */
  get isOver(): boolean {
    return this.#socket.destroyed;
  }

  /** Tells the calls in flight that the client no longer relies on their member. The calls continue. */
  reportMemberLeft(): void {
    for (const { onMemberLeft } of this.#streams.values()) onMemberLeft?.();
  }

  /** Accepts no new calls, and closes the connection when those in flight have ended. */
  retire(): void {
    if (this.#state === "open") this.#state = "retired";
    this.#endProof();
    if (this.#streams.size === 0) this.#flushAndClose();
  }

  /**
   * Fails all calls in flight as lost, and sends `requests`. The connection closes when their responses have arrived,
   * or after CLOSE_TIMEOUT_MS. Returns how many of the requests were sent, which the server's stream limit may
   * restrict.
   */
  finish(requests: readonly LastRequest[]): number {
    for (const { stream } of this.#streams.values()) stream.abandon();
    const allowed = requests.slice(0, this.freeStreams);
    for (const { headers, message } of allowed)
      this.call(headers, message, { isMovable: false, finished: () => undefined });
    this.#writeAll(); // the process may exit before a scheduled write
    this.#destroyAfterTimeout();
    this.retire();
    return allowed.length;
  }

  /** Closes the connection. Calls in flight end as lost. */
  destroy(): void {
    this.#state = "failed";
    clearTimeout(this.#livenessTimer);
    this.#endProof();
    this.#socket.destroy();
  }

  /**
   * Flushes the output, then closes. The output may include the resets of cancelled calls, which a hung member would
   * otherwise apply.
   */
  #flushAndClose(): void {
    clearTimeout(this.#livenessTimer);
    this.#write();
    this.#socket.end(() => this.#socket.destroy());
    this.#destroyAfterTimeout();
  }

  #destroyAfterTimeout(): void {
    if (this.#socket.destroyed) return;
    const closeTimer = setTimeout(() => this.destroy(), CLOSE_TIMEOUT_MS);
    if (this.#options.isBackground) closeTimer.unref();
    this.#socket.once("close", () => clearTimeout(closeTimer));
  }

  #keepProcessAlive(): void {
    if (!this.#options.isBackground) this.#socket.ref?.();
  }

  #open(headers: Uint8Array, listener: ResponseListener, kind: StreamKind, onMemberLeft?: () => void): ClientStream {
    assert(this.#connection.canOpen, "a stream is opened within the server's limit");
    const stream = this.#connection.open(headers, listener);
    if (this.#streams.size === 0) this.#keepProcessAlive();
    if (isCall(kind)) this.#calls++;
    // Calls and the first stream expect prompt "answers". Further streams are given more time to "start".
    const isAdditionalStream = !isCall(kind) && this.#streams.size > 0;
    this.#expect(isAdditionalStream ? "start" : "answers");
    this.#streams.set(stream.id, { stream, kind, openedAt: RealDate.now(), onMemberLeft });
    return stream;
  }

  #streamClosed(stream: ClientStream): void {
    const closed = this.#streams.delete(stream.id);
    assert(closed !== undefined, "a stream is closed once");
    if (isCall(closed.kind)) {
      this.#calls--;
      // A complete response proves that the connection was alive when the call was sent.
      if (stream.remoteEnded) this.#aliveAt = closed.openedAt;
    }
    if (this.canOpen) this.onFreeStream?.();
    if (this.#streams.size > 0) return;
    if (this.#proof === undefined) this.#socket.unref?.();
    // The last stream has ended, so `retire` now closes a connection that accepts no new calls.
    if (!this.isUsable) this.retire();
  }

  /**
   * Processes input from the socket. If `bytes` is undefined, continues with input that an earlier call left buffered.
   */
  #received(bytes: Uint8Array | undefined): void {
    const { responseFrames: framesBefore, isPingPending: wasPingPending } = this.#connection;
    const isDone = this.#connection.receive(bytes);
    if (!isDone) setImmediate(() => this.#received(undefined));
    const nowMs = performance.now();
    this.#receivedAt = RealDate.now();
    const { isPingPending } = this.#connection;
    const isAnswer = this.#connection.responseFrames > framesBefore;
    this.#liveness.received(nowMs, { isAnswer, isPingPending });
    if (isAnswer) this.unanswered.answered(nowMs);
    if (wasPingPending && !isPingPending) {
      this.#aliveAt = this.#pingedAt;
      this.#endProof();
    }
    if (!this.#connection.isClosed) return;
    // Every HTTP/2 server starts with a SETTINGS frame. If none has arrived, the server speaks another protocol.
    const { hasSettings } = this.#connection;
    this.#fail(new Error(hasSettings ? "the server ended the connection" : NOT_HTTP2));
    this.#flushAndClose();
  }

  // ---- writing

  /**
   * Writes in a microtask, so that requests that are made together share a commit. In `setImmediate`, blocking callbacks
   * would delay a lease's renewal. A watch event needs a few more microtasks than a response to reach its caller.
   */
  async #scheduleWrite(): Promise<void> {
    if (this.#isWriteScheduled) return;
    this.#isWriteScheduled = true;
    for (let left = this.#streams.size > this.#calls ? WATCH_MICROTASKS : 1; left > 0; left--) await undefined;
    this.#write();
  }

  #write(): void {
    this.#isWriteScheduled = false;
    if (this.#socket.writableNeedDrain || !this.#socket.writable) return;
    this.#writeChunks(this.#connection.takeOutput());
  }

  /** Writes all output that HTTP/2 flow control allows, regardless of the socket's backpressure. */
  #writeAll(): void {
    if (!this.#socket.writable) return;
    const chunks: Uint8Array[] = [];
    for (let taken = this.#connection.takeOutput(); taken.length > 0; taken = this.#connection.takeOutput())
      chunks.push(...taken);
    this.#writeChunks(chunks);
  }

  #writeChunks(chunks: readonly Uint8Array[]): void {
    if (chunks.length > 1) this.#socket.cork();
    for (const chunk of chunks) this.#socket.write(chunk);
    if (chunks.length > 1) this.#socket.uncork();
  }

  // ---- liveness

  /** What the client is waiting for: prompt "answers" to calls or a ping, or only "events", which may never come. */
  get #owed(): Owed {
    if (this.#calls > 0 || this.#proof !== undefined) return "answers";
    return this.#streams.size > 0 ? "events" : "nothing";
  }

  /** Records that a response is expected, and schedules an earlier liveness check if necessary. */
  #expect(owed: Owed): void {
    const nowMs = performance.now();
    const dueInMs = this.#liveness.began(nowMs, owed);
    if (this.#nextCheckMs > nowMs + dueInMs) this.#scheduleLivenessCheck(dueInMs);
  }

  #scheduleLivenessCheck(ms: number): void {
    clearTimeout(this.#livenessTimer);
    this.#nextCheckMs = performance.now() + ms;
    if (ms > TIMER_MS_MAX) return; // Infinity, or too far away for a timer
    // After an event-loop stall, the response may already be in the socket. `setImmediate` lets Node poll for I/O
    // first.
    this.#livenessTimer = setTimeout(() => setImmediate(() => this.#checkLiveness()), ms).unref();
  }

  #checkLiveness(): void {
    this.#nextCheckMs = Number.POSITIVE_INFINITY;
    if (this.#state === "failed") return;
    const { verdict, againMs } = this.#liveness.judge(performance.now(), this.#owed);
    this.#isSilent = verdict === "silent";
    if (this.#isSilent) return this.#fail(new Error("the server is not responding"));
    if (verdict === "ping") this.#ping();
    this.#scheduleLivenessCheck(againMs);
  }

  #ping(): void {
    this.#pingedAt = RealDate.now();
    this.#connection.ping();
  }

  /** Wakes the writes that are waiting in `prove`. */
  #endProof(): void {
    if (this.#proof === undefined) return;
    this.#proof.resolve();
    this.#proof = undefined;
    if (this.#streams.size === 0) this.#socket.unref?.();
  }

  #fail(error: Error | undefined): void {
    if (this.#state === "failed") return;
    const wasOpen = this.#state === "open";
    this.#state = "failed";
    clearTimeout(this.#livenessTimer);
    this.#endProof();
    if (wasOpen) this.#options.failed(error);
    if (this.#isSilent) this.reportMemberLeft();
    // Fail everything that can be retried elsewhere. A plain call waits for as long as its response may still arrive.
    for (const { stream, kind } of this.#streams.values()) {
      const keepsWaiting = kind === "call" || (kind === "download" && this.#isSilent);
      if (!keepsWaiting) stream.abandon();
    }
    this.#monitorDownloads();
  }

  /**
   * Replaces the liveness check after the server has been declared silent. Fails the downloads if a ping is
   * unacknowledged and nothing arrives for a whole grace period. The pings are needed because a healthy server sends no
   * data while the application is not reading.
   */
  #monitorDownloads(): void {
    const downloads = [...this.#streams.values()].filter(({ kind }) => kind === "download");
    if (downloads.length === 0) return;
    if (!this.#connection.isPingPending && this.#liveness.takePing(performance.now(), this.#owed)) this.#ping();
    const lastReceivedAt = this.#receivedAt;
    const check = (): void => {
      const mayBeAlive = !this.#connection.isPingPending || this.#receivedAt !== lastReceivedAt;
      if (mayBeAlive) return this.#monitorDownloads();
      for (const { stream } of downloads) stream.abandon();
    };
    this.#livenessTimer = setTimeout(() => setImmediate(check), DOWNLOAD_GRACE_MS).unref();
  }
}

function isCall(kind: StreamKind): boolean {
  return kind === "call" || kind === "movable call";
}
