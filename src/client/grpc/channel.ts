// One connection to one server: calls and streams over a socket, written once per turn of the event loop, and a watch on whether the server
// still answers.

import type { Socket } from "node:net";
import { TransientMap } from "../../base/index.ts";
import { ClientConnection, type ClientStream, prefixOf, type ResponseListener } from "../../http2/index.ts";
import { Liveness, type LivenessOptions } from "./liveness.ts";
import { type Outcome, UnaryCall } from "./unary-call.ts";

export interface ChannelOptions extends LivenessOptions {
  /** The server has introduced itself: calls can be made. */
  readonly ready: () => void;
  /**
   * No further calls can be made: the server is silent, or the connection is lost. Without an error, the server closed it. Comes at most once, and
   * not after `destroy`.
   */
  readonly failed: (error: Error | undefined) => void;
}

/**
 * What a stream waits for. A call waits for its answer; a movable one ends as lost when the server is silent, so that it can be repeated
 * at another one, and so does a stream of messages. Other calls wait as long as their caller does: their fate is still open.
 */
type Waiting = "call" | "movable call" | "stream";

/** How long a connection that is to be closed may take for the answers to its last requests, and for what is still to be written. */
const FAREWELL_MS = 500;

export class Channel {
  readonly #socket: Socket;
  readonly #options: ChannelOptions;
  readonly #connection: ClientConnection;
  readonly #liveness: Liveness;
  readonly #waiting = new TransientMap<number, { readonly stream: ClientStream; readonly waiting: Waiting }>();
  /** Calls among them. */
  #calls = 0;
  #timer: NodeJS.Timeout | undefined;
  #judgedAtMs = Number.POSITIVE_INFINITY;
  #isWritePlanned = false;
  #state: "open" | "retired" | "failed" = "open";

  /** Takes a socket that is connected, or about to be, and destroys it in the end. */
  constructor(socket: Socket, options: ChannelOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#liveness = new Liveness(options, performance.now());
    this.#connection = new ClientConnection({
      outputReady: () => this.#planWrite(),
      ready: () => {
        socket.unref(); // a program that waits for nothing may end, also with an open client
        options.ready();
      },
      closed: (stream) => this.#streamClosed(stream),
    });
    socket.on("data", (bytes: Uint8Array) => this.#received(bytes));
    socket.on("drain", () => this.#planWrite());
    socket.on("error", (error) => this.#fail(error));
    socket.on("end", () => this.#fail(undefined));
    socket.on("close", () => {
      this.#fail(undefined);
      this.#connection.lost();
    });
  }

  /** Whether a call can be made now. */
  get canOpen(): boolean {
    return this.isUsable && this.#connection.canOpen;
  }

  /** Whether calls can be made now, or when others have ended. */
  get isUsable(): boolean {
    return this.#state === "open" && !this.#connection.isEnding;
  }

  /**
   * Sends a request; `headers` is the block of its method. `finished` is called once, unless the stream that is given back is reset before.
   * Only while `canOpen`.
   */
  call(
    headers: Uint8Array,
    message: Uint8Array,
    { isMovable, finished }: { readonly isMovable: boolean; readonly finished: (outcome: Outcome) => void },
  ): ClientStream {
    const stream = this.#open(headers, new UnaryCall(finished), isMovable ? "movable call" : "call");
    stream.sendData(prefixOf(message));
    stream.sendData(message);
    stream.end();
    return stream;
  }

  /** Opens a stream of messages. `owesAnswer`: the server's silence on it is as bad as on a call. Only while `canOpen`. */
  stream(
    headers: Uint8Array,
    listener: ResponseListener,
    { owesAnswer }: { readonly owesAnswer: boolean },
  ): ClientStream {
    return this.#open(headers, listener, owesAnswer ? "movable call" : "stream");
  }

  /** Whether the connection is gone, and with it all calls. */
  get isOver(): boolean {
    return this.#socket.destroyed;
  }

  /** Makes no new calls, and closes the connection when those under way have ended. */
  retire(): void {
    if (this.#state === "open") this.#state = "retired";
    if (this.#waiting.size === 0) this.#closeSoon();
  }

  /** Ends all calls as lost, sends last requests, and closes the connection when they are answered, or after FAREWELL_MS. */
  finish(requests: readonly { readonly headers: Uint8Array; readonly message: Uint8Array }[]): void {
    for (const { stream } of this.#waiting.values()) stream.abandon();
    if (this.canOpen) {
      for (const { headers, message } of requests)
        this.call(headers, message, { isMovable: false, finished: () => undefined });
    }
    this.#destroyLate();
    this.retire();
  }

  /** Closes the connection; calls under way end as lost. */
  destroy(): void {
    this.#state = "failed";
    clearTimeout(this.#timer);
    this.#socket.destroy();
  }

  /** Closes the connection when everything is written: also that the last calls were given up, or a member that hangs would carry them out. */
  #closeSoon(): void {
    clearTimeout(this.#timer);
    this.#write();
    this.#socket.destroySoon();
    this.#destroyLate();
  }

  #destroyLate(): void {
    if (this.#socket.destroyed) return;
    const late = setTimeout(() => this.destroy(), FAREWELL_MS);
    this.#socket.once("close", () => clearTimeout(late));
  }

  #open(headers: Uint8Array, listener: ResponseListener, waiting: Waiting): ClientStream {
    const stream = this.#connection.open(headers, listener);
    if (this.#waiting.size === 0) this.#socket.ref();
    if (this.#waiting.size === 0 || (waiting !== "stream" && this.#calls === 0)) this.#owed();
    this.#waiting.set(stream.id, { stream, waiting });
    if (waiting !== "stream") this.#calls++;
    return stream;
  }

  #streamClosed(stream: ClientStream): void {
    if (this.#waiting.delete(stream.id)?.waiting !== "stream") this.#calls--;
    if (this.#waiting.size > 0) return;
    this.#socket.unref();
    if (!this.isUsable) this.retire();
  }

  #received(bytes: Uint8Array | undefined): void {
    const before = this.#connection.responseFrames;
    const isDone = this.#connection.receive(bytes);
    if (!isDone) setImmediate(() => this.#received(undefined));
    this.#liveness.received(performance.now(), { isAnswer: this.#connection.responseFrames > before });
    if (!this.#connection.isClosed) return;
    const { hasSettings } = this.#connection;
    this.#fail(new Error(hasSettings ? "the server ended the connection" : "the server does not speak HTTP/2"));
    this.#closeSoon();
  }

  // ---- writing

  /** After everything that this turn of the event loop still brings. */
  #planWrite(): void {
    if (this.#isWritePlanned) return;
    this.#isWritePlanned = true;
    process.nextTick(() => this.#write());
  }

  #write(): void {
    this.#isWritePlanned = false;
    if (this.#socket.writableNeedDrain || !this.#socket.writable) return;
    const chunks = this.#connection.takeOutput();
    if (chunks.length > 1) this.#socket.cork();
    for (const chunk of chunks) this.#socket.write(chunk);
    if (chunks.length > 1) this.#socket.uncork();
  }

  // ---- whether the server lives

  /** The server owes something that it did not owe before. */
  #owed(): void {
    const nowMs = performance.now();
    this.#liveness.began(nowMs);
    if (this.#judgedAtMs > nowMs + this.#options.pingAfterMs) this.#judgeAfter(this.#options.pingAfterMs);
  }

  #judgeAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#judgedAtMs = performance.now() + ms;
    // After a standstill of our own the sockets are read first, which happens between a timer and an immediate.
    this.#timer = setTimeout(() => setImmediate(() => this.#judge()), ms).unref();
  }

  #judge(): void {
    this.#judgedAtMs = Number.POSITIVE_INFINITY;
    if (this.#state === "failed" || this.#waiting.size === 0) return;
    const { verdict, againMs } = this.#liveness.judge(performance.now(), this.#calls > 0 ? "answers" : "events");
    if (verdict === "silent") return this.#fail(new Error("the server does not answer"));
    if (verdict === "ping") this.#connection.ping();
    this.#judgeAfter(againMs);
  }

  #fail(error: Error | undefined): void {
    if (this.#state === "failed") return;
    const wasOpen = this.#state === "open";
    this.#state = "failed";
    clearTimeout(this.#timer);
    if (wasOpen) this.#options.failed(error);
    for (const { stream, waiting } of this.#waiting.values()) if (waiting !== "call") stream.abandon();
  }
}
