// The server side of HTTP/2 on one socket: gRPC calls, and other requests for the HTTP handlers. It writes once per
// turn of the event loop.

import { Socket } from "node:net";
import type { Timer } from "../../../base/index.ts";
import {
  type HeaderField,
  ServerConnection,
  type ServerStream,
  type StreamListener,
} from "../../../protocol/http2/index.ts";
import { type ClientSocket, clientOf, failConnection } from "../client-socket.ts";
import { type CallConnection, type GrpcOptions, openCall } from "../grpc/index.ts";
import { CallMemory, type ClientMemory, type MemoryAccount } from "../memory/index.ts";
import type { HttpRequest, HttpResponse } from "./http-exchange.ts";
import { Http2Exchange } from "./http2-exchange.ts";

/** Node's read size: a full read means that more bytes follow. */
const READ_BYTES_MAX = 65_536;
/** Reading pauses while the socket is congested and this many bytes are queued for it. */
const CONGESTED_BYTES_MAX = 1_048_576;

export interface Http2Options extends GrpcOptions {
  /** Serves requests that aren't gRPC. An error closes the connection. */
  readonly serveHttp: (request: HttpRequest, response: HttpResponse) => unknown;
  /** The maximum number of concurrent calls per connection. */
  readonly streamsMax?: number;
  /** Connections that don't finish the headers of a request within this time are closed. */
  readonly headersMsMax: number;
  readonly memory: ClientMemory;
  /** Returns the user that the client's certificate names. */
  readonly certificateUser?: ((socket: ClientSocket) => string | undefined) | undefined;
}

/** Serves one client. */
export class Http2Connection {
  private readonly socket: ClientSocket;
  private readonly options: Http2Options;
  private readonly connection: ServerConnection;
  private readonly account: MemoryAccount;
  /** What `account` counts for the output of this object. */
  private unreadBytes = 0;
  private readonly callConnection: CallConnection;
  /** The stream whose header block is incomplete, and the timeout for completing it. */
  private unfinishedHeaders: number | undefined;
  private headersDeadline: Timer | undefined;
  private isWriteScheduled = false;
  /** The socket's buffer is full. */
  private isCongested = false;
  /** Received frames wait for the next turn of the event loop. */
  private hasUnhandledFrames = false;
  private isHandshakeDelayed: boolean;

  /** With `isHandshakeDelayed`, nothing is sent, not even SETTINGS, before the first request or `completeHandshake`. */
  constructor(socket: ClientSocket, options: Http2Options, { isHandshakeDelayed = false } = {}) {
    this.isHandshakeDelayed = isHandshakeDelayed;
    this.socket = socket;
    this.callConnection = {
      host: options.host,
      client: clientOf(socket),
      openMemory: () => new CallMemory(options.memory, socket),
      onResponseQueued: () => this.countUnread(),
      congestedBytes: async () => (this.isCongested ? options.host.sendQueues.bytesOf(socket) : 0),
      onInternalError: (error) => this.failWithInternalError(error),
      certificateUser: () => this.options.certificateUser?.(this.socket),
    };
    this.options = options;
    const { streamsMax, memory } = options;
    this.account = memory.accountOf(socket);
    this.connection = new ServerConnection({
      opened: (stream, fields) => this.onStreamOpened(stream, fields),
      outputReady: () => this.scheduleWrite(),
      ...(streamsMax !== undefined && { streamsMax }),
    });
    if (socket instanceof Socket) socket.setNoDelay(true);
    socket.on("data", (bytes) => this.receive(bytes));
    socket.on("drain", () => this.drained());
    socket.on("close", () => {
      this.headersDeadline?.cancel();
      this.guard(() => this.connection.lost());
    });
    socket.on("error", () => socket.destroy());
  }

  /** Whether the client has sent its HTTP/2 settings. */
  get isHandshakeDone(): boolean {
    return this.connection.hasSettings;
  }

  /** Processes bytes from the socket, including those that were read before this object existed. */
  receive(bytes: Uint8Array): void {
    this.options.observer?.receivedBytes?.(bytes.length);
    this.handle(bytes);
  }

  /** Completes a handshake that was delayed. */
  completeHandshake(): void {
    if (!this.isHandshakeDelayed) return;
    this.isHandshakeDelayed = false;
    this.scheduleWrite();
  }

  /** Asks the client to start no more calls, and closes the connection when the open ones have ended. */
  close(): void {
    this.completeHandshake();
    this.connection.announceShutdown();
    this.scheduleWrite();
  }

  /** Closes the connection immediately. */
  destroy(): void {
    this.socket.destroy();
  }

  private handle(bytes?: Uint8Array): void {
    const hasMore = bytes?.length === READ_BYTES_MAX;
    this.guard(() => {
      this.hasUnhandledFrames = !this.connection.receive(bytes, { hasMore });
    });
    if (this.connection.unfinishedHeaders !== this.unfinishedHeaders) this.resetHeadersDeadline();
    if (this.hasUnhandledFrames || hasMore) this.options.host.clock.nextTurn(this.handleRest);
    this.applyBackpressure();
  }

  /** A closure within `handle` would keep its bytes until the next turn, which may be after a thousand more reads. */
  private readonly handleRest = (): void => this.handle();

  private resetHeadersDeadline(): void {
    this.headersDeadline?.cancel();
    this.unfinishedHeaders = this.connection.unfinishedHeaders;
    if (this.unfinishedHeaders === undefined || this.socket.destroyed) return;
    this.headersDeadline = this.options.host.clock.after(this.options.headersMsMax, () => this.socket.destroy());
  }

  private applyBackpressure(): void {
    const { queuedBytes, outputBytes } = this.connection;
    if (this.hasUnhandledFrames || (this.isCongested && queuedBytes + outputBytes > CONGESTED_BYTES_MAX))
      this.socket.pause();
    else if (this.socket.isPaused()) this.socket.resume();
  }

  /** Runs `serve`, and closes only this connection if it throws. */
  private guard(serve: () => void): void {
    try {
      serve();
    } catch (error) {
      this.failWithInternalError(error);
    }
  }

  private failWithInternalError(error: unknown): void {
    failConnection(this.socket, error, this.options.observer?.failed);
  }

  private onStreamOpened(stream: ServerStream, fields: readonly HeaderField[]): StreamListener {
    this.completeHandshake();
    const call = openCall(stream, { fields, connection: this.callConnection }, this.options);
    return call ?? this.openExchange(stream, fields);
  }

  private openExchange(stream: ServerStream, fields: readonly HeaderField[]): Http2Exchange {
    const exchange = new Http2Exchange(stream, fields, { ...this.callConnection, socket: this.socket });
    const serve = async (): Promise<void> => {
      const { request, response } = exchange;
      try {
        await this.options.serveHttp(request, response);
      } catch (error) {
        this.failWithInternalError(error);
      }
    };
    void serve();
    return exchange;
  }

  /** Batches all output of one event loop iteration into a single write. */
  private scheduleWrite(): void {
    if (this.isWriteScheduled || this.isCongested || this.isHandshakeDelayed) return;
    this.isWriteScheduled = true;
    this.options.host.clock.nextTurn(() => {
      this.isWriteScheduled = false;
      this.guard(() => this.write());
    });
  }

  private write(): void {
    const socket = this.socket;
    if (socket.destroyed) return;
    const chunks = this.connection.takeOutput();
    if (chunks.length > 1) socket.cork();
    let bytes = 0;
    for (const chunk of chunks) {
      this.isCongested = !socket.write(chunk);
      bytes += chunk.length;
    }
    if (chunks.length > 1) socket.uncork();
    // The output buffers can be reused after a real socket has written them, because the kernel has copied them. Other
    // kinds of streams may still reference the buffers.
    if (socket.writableLength === 0 && socket instanceof Socket) this.connection.outputWritten();
    this.options.observer?.sentBytes?.(bytes);
    this.countUnread();
    if (this.connection.isClosed) socket.end();
  }

  /** No event reports when a socket that isn't congested has written its few bytes, so those are not counted. */
  private countUnread(): void {
    const bytes = this.connection.queuedBytes + (this.isCongested ? this.socket.writableLength : 0);
    const change = bytes - this.unreadBytes;
    this.unreadBytes = bytes;
    this.account.add("unread", change);
  }

  private drained(): void {
    this.isCongested = false;
    this.countUnread();
    this.applyBackpressure();
    this.scheduleWrite();
  }
}
