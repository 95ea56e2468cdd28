// An adapter from an HTTP/2 stream to the request and response objects that the HTTP/1.1 handlers use.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import { Readable, Writable } from "node:stream";
import {
  CONNECTION_FIELDS,
  ERROR,
  encodeHeaders,
  type HeaderField,
  type ServerStream,
  type StreamListener,
} from "../../../protocol/http2/index.ts";
import type { ClientSocket } from "../client-socket.ts";
import { backlogBytesOf, type CallConnection } from "../grpc/index.ts";
import type { CallMemory } from "../memory/index.ts";
import { HIGH_WATER_BYTES } from "../service.ts";
import type { HttpRequest, HttpResponse } from "./http-exchange.ts";

/** The maximum remainder of a request body that is received and discarded after its response. */
const DROPPED_BYTES_MAX = 16_777_216;
const CONTINUE = encodeHeaders([{ name: ":status", value: "100" }]);

interface ExchangeConnection
  extends Pick<CallConnection, "host" | "openMemory" | "onResponseQueued" | "onInternalError" | "congestedBytes"> {
  readonly socket: ClientSocket;
}

/** Passes the events of a stream to a request and its response. */
export class Http2Exchange implements StreamListener {
  readonly request: Http2Request;
  readonly response: Http2Response;

  constructor(stream: ServerStream, fields: readonly HeaderField[], connection: ExchangeConnection) {
    this.request = new Http2Request(stream, { fields, connection });
    this.response = new Http2Response(stream, { request: this.request, connection });
    this.response.on("error", connection.onInternalError); // a bug in the handler, such as writing after the end
    // Stop reading the request once the response is closed.
    this.response.on("close", () => this.request.destroy());
    if (this.request.headers.expect === "100-continue") stream.sendInterim(CONTINUE);
  }

  data(bytes: Uint8Array): void {
    this.request.receive(bytes);
  }

  ended(): void {
    this.request.push(null);
  }

  cancelled(): void {
    this.response.destroy();
  }

  drained(): void {
    this.response.drained();
  }
}

class Http2Request extends Readable implements HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly socket: ClientSocket;
  private readonly stream: ServerStream;
  /** Counts the data that the handler has not read. */
  private readonly memory: CallMemory;
  private heldBytes = 0;

  constructor(
    stream: ServerStream,
    { fields, connection }: { readonly fields: readonly HeaderField[]; readonly connection: ExchangeConnection },
  ) {
    super();
    this.stream = stream;
    this.memory = connection.openMemory();
    this.socket = connection.socket;
    const { ":method": method = "", ":path": url = "", ":authority": authority, ...headers } = joinHeaderFields(fields);
    this.method = method;
    this.url = url;
    this.headers = authority === undefined ? headers : { ...headers, host: authority };
  }

  receive(bytes: Uint8Array): void {
    if (!this.push(Buffer.from(bytes))) this.stream.pause();
    this.updateHeldBytes();
  }

  /**
   * Discards the rest of a body of known length, then calls `done`. Clients such as curl 7 don't show the response if
   * their upload is reset. A body of unknown length is reset immediately.
   */
  discardRemainingBody(done: () => void): void {
    const { missingBytes = 0 } = this.stream;
    if (missingBytes === 0 || missingBytes > DROPPED_BYTES_MAX) return done();
    this.stream.mayStopEarly = true;
    this.once("end", done).resume();
  }

  override read(size?: number): unknown {
    const bytes: unknown = super.read(size);
    this.updateHeldBytes();
    return bytes;
  }

  override _read(): void {
    this.stream.resume();
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this.memory.close();
    callback(error);
  }

  private updateHeldBytes(): void {
    const change = this.readableLength - this.heldBytes;
    this.heldBytes = this.readableLength;
    this.memory.countRequest(change);
  }
}

/** Indexes the fields by name, joining the values of repeated fields (RFC 9110, §5.3, and RFC 9113, §8.2.3). */
function joinHeaderFields(fields: readonly HeaderField[]): Readonly<Record<string, string>> {
  const values = new Map<string, string>();
  for (const { name, value } of fields) {
    const before = values.get(name);
    values.set(name, before === undefined ? value : `${before}${name === "cookie" ? "; " : ", "}${value}`);
  }
  return Object.fromEntries(values);
}

class Http2Response extends Writable implements HttpResponse {
  private readonly stream: ServerStream;
  private readonly connection: ExchangeConnection;
  private readonly request: Http2Request;
  private readonly headers = new Map<string, OutgoingHttpHeaders[string]>();
  private status = 200;
  private headerState: "open" | "complete" | "sent" = "open";
  /** The callback of the pending write; called when the stream drains. */
  private writeCallback: (() => void) | undefined;

  constructor(
    stream: ServerStream,
    { request, connection }: { readonly request: Http2Request; readonly connection: ExchangeConnection },
  ) {
    super();
    this.stream = stream;
    this.request = request;
    this.connection = connection;
  }

  get headersSent(): boolean {
    return this.headerState !== "open";
  }

  setHeader(name: string, value: number | string | readonly string[]): this {
    this.headers.set(name.toLowerCase(), value as OutgoingHttpHeaders[string]);
    return this;
  }

  writeHead(status: number, headers: OutgoingHttpHeaders = {}): this {
    this.status = status;
    for (const [name, value] of Object.entries(headers)) if (value !== undefined) this.setHeader(name, value);
    this.headerState = "complete";
    return this;
  }

  flushHeaders(): void {
    if (this.headerState === "sent") return;
    this.headerState = "sent";
    this.stream.sendHeaders(this.headerBlock());
  }

  backlogBytes(): Promise<number> {
    return backlogBytesOf(this.stream, this.connection);
  }

  drained(): void {
    const written = this.writeCallback;
    this.writeCallback = undefined;
    written?.();
  }

  override _write(bytes: Buffer, _encoding: BufferEncoding, callback: () => void): void {
    if (this.request.method === "HEAD") return callback();
    this.flushHeaders();
    this.stream.sendData(bytes);
    this.connection.onResponseQueued();
    if (this.stream.queuedBytes < HIGH_WATER_BYTES) callback();
    else this.writeCallback = callback;
  }

  override _final(callback: () => void): void {
    this.request.discardRemainingBody(() => {
      if (this.headerState === "sent") this.stream.end();
      else this.stream.sendTrailers(this.headerBlock()); // headers alone are the whole response
      this.headerState = "sent";
      callback();
    });
  }

  /** An incomplete response resets its stream, so that the client notices. */
  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    if (!this.writableFinished) this.stream.reset(ERROR.internal);
    callback(error);
  }

  private headerBlock(): Uint8Array {
    const fields: HeaderField[] = [{ name: ":status", value: String(this.status) }];
    if (!this.headers.has("date"))
      fields.push({ name: "date", value: new Date(this.connection.host.clock.wallMs()).toUTCString() });
    for (const [name, value] of this.headers) {
      if (CONNECTION_FIELDS.has(name)) continue;
      for (const one of Array.isArray(value) ? value : [value]) fields.push({ name, value: String(one) });
    }
    return encodeHeaders(fields);
  }
}
