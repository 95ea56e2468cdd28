// The client side of an HTTP/2 connection: it sends requests as streams, and reports how each of them ended.
import { ClientStream, type ResponseListener, type StreamEnd } from "./client-stream.ts";
import { BaseConnection, type CommonOptions } from "./connection.ts";
import { KIND } from "./field-rules.ts";
import { ConnectionError, ERROR, PREFACE, SETTING, STREAM_ID_MAX } from "./frames.ts";
import type { Headers } from "./header-reader.ts";

export interface ClientConnectionOptions extends CommonOptions {
  /** Called when the server's first SETTINGS frame arrives, after which streams can be opened. */
  readonly ready: () => void;
  /** Called when a stream has ended for any reason. */
  readonly closed: (stream: ClientStream) => void;
}

export class ClientConnection extends BaseConnection<ClientStream> {
  private readonly options: ClientConnectionOptions;
  private nextStream = 1;
  private _responseFrames = 0;
  private _isPingPending = false;
  /** The number of streams that the server allows to be open. */
  private streamsMax = Number.POSITIVE_INFINITY;

  constructor(options: ClientConnectionOptions) {
    super(options, { peer: "server", preface: PREFACE });
    this.options = options;
    this.sendSettings([[SETTING.enablePush, 0]]);
  }

  /** Whether another stream can be opened now. False if the server is shutting down or at its stream limit. */
  get canOpen(): boolean {
    return this.freeStreams > 0;
  }

  /** The number of streams that can be opened now. */
  get freeStreams(): number {
    return this.hasSettings && !this.isEnding ? Math.max(0, this.streamsMax - this.streams.size) : 0;
  }

  /** Whether no further stream can ever be opened. */
  get isEnding(): boolean {
    return this.state !== "open" || this.nextStream > STREAM_ID_MAX;
  }

  /** The number of response frames received, excluding PING and SETTINGS acknowledgements. */
  get responseFrames(): number {
    return this._responseFrames;
  }

  /** Whether a ping was sent, and no acknowledgement has arrived since. */
  get isPingPending(): boolean {
    return this._isPingPending;
  }

  /** Starts a request with a header block made by `encodeHeaders`. Requires `canOpen`. */
  open(headers: Uint8Array, listener: ResponseListener): ClientStream {
    const stream = new ClientStream(this.nextStream, { port: this.sender, windowBytes: this.windowBytes });
    this.nextStream += 2;
    stream.listener = listener;
    this.streams.set(stream.id, stream);
    this.sender.headers(stream, headers, { endStream: false });
    return stream;
  }

  /** Sends a PING, which the server must acknowledge even if it has no response to send. */
  ping(): void {
    this._isPingPending = true;
    this.sender.ping();
  }

  lost(): void {
    this.state = "closed";
    this.finishAll(() => ({ type: "lost" }));
  }

  protected get lastPeerStream(): number {
    return 0;
  }

  protected isIdle(id: number): boolean {
    return id >= this.nextStream || id % 2 === 0;
  }

  protected headersReceived({ stream: id, fields, endStream }: Headers): void {
    this._responseFrames++;
    const stream = this.streams.get(id);
    if (stream === undefined) {
      if (this.isIdle(id)) throw new ConnectionError(ERROR.protocol, `HEADERS frame on idle stream ${id}`);
      return; // it was in flight when we reset the stream
    }
    if (fields === undefined) return this.failStream(stream, ERROR.enhanceYourCalm);
    if (!fields.every(({ kind }) => kind !== KIND.malformed)) return this.failStream(stream, ERROR.protocol);
    stream.hasResponse = true;
    stream.listener?.headers(fields);
    if (endStream) this.remoteEnded(stream);
  }

  protected dataReceived(stream: ClientStream, bytes: Uint8Array): void {
    this._responseFrames++;
    stream.listener?.data(bytes);
  }

  /** Ignores data that was in flight when we reset the stream. */
  protected lateData(): void {}

  protected remoteEnded(stream: ClientStream): void {
    stream.remoteEnded = true;
    stream.finish({ type: "complete" });
  }

  protected streamReset(stream: ClientStream, code: number): void {
    stream.finish(code === ERROR.refusedStream ? { type: "refused" } : { type: "reset", code });
  }

  protected streamEnded(stream: ClientStream): void {
    this.streams.delete(stream.id);
    this.options.closed(stream);
  }

  /** §6.8: the server has not processed streams above the last one; the others continue. */
  protected goAwayReceived(lastStream: number): void {
    if (this.state === "open") this.state = "going-away";
    this.finishAll(({ id }) => (id > lastStream ? { type: "refused" } : undefined));
  }

  protected setting(id: number, value: number): void {
    if (id === SETTING.maxConcurrentStreams) this.streamsMax = value;
  }

  protected override firstSettingsReceived(): void {
    this.options.ready();
  }

  protected override pingAcknowledged(): void {
    this._isPingPending = false;
  }

  private finishAll(endOf: (stream: ClientStream) => StreamEnd | undefined): void {
    for (const stream of [...this.streams.values()]) {
      const end = endOf(stream);
      if (end !== undefined) stream.finish(end);
    }
  }
}
