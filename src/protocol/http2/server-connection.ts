// The server side of an HTTP/2 connection. It accepts the client's streams, and protects against stream floods. Section
// numbers refer to RFC 9113.
import { BaseConnection, type CommonOptions } from "./connection.ts";
import { EarlyClosedStreams } from "./early-closed-streams.ts";
import { areValidTrailers, contentLength, isValidRequest } from "./field-rules.ts";
import { ConnectionError, ERROR, SETTING, STREAM_ID_MAX } from "./frames.ts";
import type { Headers } from "./header-reader.ts";
import { encodeHeaders } from "./hpack/encoder.ts";
import type { HeaderField } from "./hpack/static-table.ts";
import { ServerStream, type StreamListener } from "./server-stream.ts";

export interface ServerOptions extends CommonOptions {
  /** Called when the client opens a stream. Returns the listener for that stream's events. */
  readonly opened: (stream: ServerStream, headers: readonly HeaderField[]) => StreamListener;
  /** The maximum number of streams that a client may have open at once. */
  readonly streamsMax?: number;
}

const STREAMS_MAX = 10_000;
/**
 * The limit on `abandonedCount`, above which the connection is closed. Rapidly opening and resetting streams causes
 * work that the limit on open streams does not bound. The value lets a legitimate client reset all its streams twice.
 */
const ABANDONED_MAX = 20_000;
/** "Request Header Fields Too Large" (§10.5.1). */
const HEADERS_TOO_LARGE = encodeHeaders([{ name: ":status", value: "431" }]);

export class ServerConnection extends BaseConnection<ServerStream> {
  private readonly opened: ServerOptions["opened"];
  private readonly streamsMax: number;
  private lastStream = 0;
  /** Streams whose request is complete, but whose listener has not been told yet. See `receive`. */
  private completeRequests: ServerStream[] = [];
  /** Increases when the client resets a stream before any response, and decreases with each completed call. */
  private abandonedCount = 0;
  private isShutdownAnnounced = false;
  /** The streams that ended before the client had finished sending. Late frames on them are ignored. */
  private readonly earlyClosed = new EarlyClosedStreams();

  constructor(options: ServerOptions) {
    super(options, { peer: "client" });
    this.opened = options.opened;
    this.streamsMax = options.streamsMax ?? STREAMS_MAX;
    this.sendSettings([[SETTING.maxConcurrentStreams, this.streamsMax]]);
  }

  /**
   * Processes received bytes, like `BaseConnection.receive`. `hasMore` means that more bytes follow immediately.
   * Complete requests are dispatched only when all available bytes are processed, and are dropped if the client has
   * reset them by then. Otherwise a server that was suspended could overwrite newer writes with old, cancelled ones.
   */
  override receive(bytes?: Uint8Array, { hasMore = false }: { readonly hasMore?: boolean } = {}): boolean {
    const isDone = super.receive(bytes);
    if (!isDone || hasMore) return isDone;
    const complete = this.completeRequests;
    this.completeRequests = [];
    for (const stream of complete) if (!stream.isOver) stream.listener?.ended();
    return true;
  }

  /**
   * Starts a graceful shutdown (§6.8). Asks the client to open no more streams, but still accepts the streams in
   * flight, because not every client would retry them. When the client acknowledges the ping, they have all arrived,
   * and `goAway` is called.
   */
  announceShutdown(): void {
    if (this.state !== "open" || this.isShutdownAnnounced) return;
    this.isShutdownAnnounced = true;
    this.sender.goAway(STREAM_ID_MAX, ERROR.none, "");
    this.sender.ping();
  }

  /** Accepts no new streams; the open ones continue. */
  goAway(): void {
    if (this.state !== "open") return;
    this.state = "going-away";
    this.sender.goAway(this.lastPeerStream, ERROR.none, "");
  }

  /** Cancels all streams after the underlying connection was lost. */
  lost(): void {
    this.state = "closed";
    for (const stream of [...this.streams.values()]) stream.cancel();
  }

  protected get lastPeerStream(): number {
    return this.lastStream;
  }

  protected isIdle(id: number): boolean {
    return id > this.lastStream;
  }

  protected headersReceived(headers: Headers): void {
    const { stream: id, endStream } = headers;
    const existing = this.streams.get(id);
    if (existing !== undefined) return this.handleTrailers(existing, headers);
    if (id % 2 === 0) throw new ConnectionError(ERROR.protocol, `stream ${id} cannot be opened`);
    if (id <= this.lastStream) {
      if (this.earlyClosed.has(id)) return;
      throw new ConnectionError(ERROR.protocol, `stream ${id} cannot be opened again`);
    }
    this.lastStream = id;
    if (this.state !== "open" || this.streams.size >= this.streamsMax) {
      this.refuse(id, { code: ERROR.refusedStream, endStream });
    } else this.open(headers);
  }

  private handleTrailers(stream: ServerStream, { fields, endStream }: Headers): void {
    if (stream.remoteEnded) return this.failStream(stream, ERROR.streamClosed);
    if (!endStream || fields === undefined || !areValidTrailers(fields)) return this.failStream(stream, ERROR.protocol);
    this.remoteEnded(stream); // the fields are ignored, because gRPC does not use request trailers
  }

  /** Opens a stream for a new request. `fields` is undefined if the headers exceeded the size limit. */
  private open({ stream: id, fields, endStream }: Headers): void {
    const length = fields && contentLength(fields);
    if (fields !== undefined && (!isValidRequest(fields) || Number.isNaN(length))) {
      return this.refuse(id, { code: ERROR.protocol, endStream });
    }
    const stream = new ServerStream(id, { port: this.sender, windowBytes: this.windowBytes });
    stream.missingBytes = length;
    this.streams.set(id, stream);
    if (fields === undefined) stream.sendTrailers(HEADERS_TOO_LARGE);
    else stream.listener = this.opened(stream, fields);
    if (endStream) this.remoteEnded(stream);
  }

  /** Resets a stream that was never opened. */
  private refuse(id: number, { code, endStream }: { readonly code: number; readonly endStream: boolean }): void {
    if (!endStream) this.earlyClosed.add(id);
    this.sender.reset({ id }, code);
  }

  protected dataReceived(stream: ServerStream, bytes: Uint8Array): void {
    if (stream.missingBytes !== undefined) {
      stream.missingBytes -= bytes.length;
      if (stream.missingBytes < 0) return this.failStream(stream, ERROR.protocol);
    }
    stream.listener?.data(bytes);
  }

  protected lateData(id: number): void {
    if (!this.earlyClosed.has(id)) this.sender.reset({ id }, ERROR.streamClosed);
  }

  /** Handles the end of a request. §8.1.1: a body that is shorter than its content-length is malformed. */
  protected remoteEnded(stream: ServerStream): void {
    if (stream.isOver) return;
    stream.remoteEnded = true;
    if ((stream.missingBytes ?? 0) > 0 && !stream.mayStopEarly) this.failStream(stream, ERROR.protocol);
    else this.completeRequests.push(stream);
  }

  protected streamReset(stream: ServerStream): void {
    const isUnanswered = stream.answer === "none";
    stream.cancel();
    if (isUnanswered && ++this.abandonedCount > ABANDONED_MAX)
      throw new ConnectionError(ERROR.enhanceYourCalm, "too many streams were reset");
  }

  protected streamEnded(stream: ServerStream): void {
    this.streams.delete(stream.id);
    if (!stream.remoteEnded) this.earlyClosed.add(stream.id);
    if (stream.answer === "complete" && this.abandonedCount > 0) this.abandonedCount--;
  }

  /** After its GOAWAY, the client opens no more streams. The open streams continue. */
  protected goAwayReceived(): void {
    if (this.state === "open") this.state = "going-away";
  }

  protected override pingAcknowledged(): void {
    if (this.isShutdownAnnounced) this.goAway();
  }

  protected setting(id: number, value: number): void {
    if (id === SETTING.enablePush && value > 1)
      throw new ConnectionError(ERROR.protocol, `invalid ENABLE_PUSH value ${value}`);
  }
}
