// A member's gRPC server, on connections that were accepted elsewhere. It opens no port, and uses the host's clock for
// all timers.
import { type Api, type CallLogs, createApi } from "./api.ts";
import type { ClientSocket, ConnectionObserver } from "./client-socket.ts";
import { withMessageCounts } from "./counted-streams.ts";
import type { ApiHost } from "./host.ts";
import type { HttpRequest, HttpResponse } from "./http/http-exchange.ts";
import { Http2Connection, type Http2Options } from "./http/http2-connection.ts";
import type { Member } from "./member.ts";
import { ClientMemory, type MemoryLimits, type MemoryReport } from "./memory/index.ts";
import { type ApiOptions, apiOptions, OVERHEAD_BYTES } from "./options.ts";
import { Startup } from "./startup.ts";

/** Events about clients, for the metrics and the log. */
export interface ClientObserver extends ConnectionObserver {
  /** A connection was closed to free the memory of its unread responses. */
  readonly closedUnread?: MemoryReport;
}

export interface GrpcServerOptions extends CallLogs {
  readonly host: ApiHost;
  /** Omit this while the member is still starting. Calls then wait until `serve` or `refuse` is called. */
  readonly member?: Member;
  readonly limits?: Partial<ApiOptions>;
  readonly observer?: ClientObserver;
  /** Returns the user that the client's certificate names. */
  readonly certificateUser?: (socket: ClientSocket) => string | undefined;
  readonly clientMemory?: Partial<MemoryLimits>;
  /** Open calls per connection. Default: 10,000. */
  readonly streamsMax?: number;
  /**
   * Connections that don't send their HTTP/2 settings, or finish the headers of a request, within this time are closed.
   */
  readonly handshakeMsMax?: number;
}

/** A connection whose protocol is known. */
export interface ServedConnection {
  /** Whether the client has finished its handshake. After that it may be idle. */
  readonly isHandshakeDone: boolean;
}

const HANDSHAKE_MS_MAX = 10_000;
/** How long calls in flight may take when the member stops. */
const DRAIN_MS = 500;

export class GrpcServer {
  protected readonly http2: Http2Options;
  private readonly sockets = new Set<ClientSocket>();
  private readonly connections = new Set<Http2Connection>();
  private readonly startup = new Startup();
  private readonly createMemberApi: (member: Member) => Api;
  private api: Api | undefined;
  private delaysHandshakes = false;

  constructor(options: GrpcServerOptions) {
    const { host, member, observer, accessed, logAdminCall, certificateUser, clientMemory, streamsMax } = options;
    const context = { ...apiOptions(options.limits), host };
    this.createMemberApi = (started) => createApi(started, context, { accessed, logAdminCall });
    this.http2 = {
      host,
      methods: this.startup.methods,
      messageBytesMax: context.requestBytesMax + OVERHEAD_BYTES,
      serveHttp: (request, response) => this.serveHttp(request, response),
      ...(streamsMax !== undefined && { streamsMax }),
      headersMsMax: options.handshakeMsMax ?? HANDSHAKE_MS_MAX,
      memory: new ClientMemory(host.clock, clientMemory, observer?.closedUnread),
      observer,
      certificateUser,
    };
    if (member !== undefined) this.serve(member);
  }

  /** Starts serving a member that has finished starting, including on open connections. */
  serve(member: Member): void {
    this.api = this.createMemberApi(member);
    const { methods } = this.api;
    const streamed = this.http2.observer?.streamed;
    this.startup.finish(
      streamed === undefined
        ? methods
        : new Map([...methods].map(([path, method]) => [path, withMessageCounts(method, streamed)])),
    );
    this.delaysHandshakes = false;
    for (const connection of this.connections) connection.completeHandshake();
  }

  /**
   * Until `serve`, completes an HTTP/2 handshake only when a request arrives. A gRPC client waits for the handshake,
   * and uses other members meanwhile, so none of its calls fails or waits here. An HTTP probe sends its request without
   * waiting, and is answered.
   */
  delayHandshakes(): void {
    this.delaysHandshakes = true;
  }

  /** Rejects calls with this reason until `serve` is called, so that clients fail over during a long startup. */
  refuse(reason: string): void {
    this.startup.refuse(reason);
  }

  /** Serves a connection until either side closes it. */
  accept(socket: ClientSocket): void {
    if (socket.destroyed) return; // it may have emitted "close" already, and `close` would wait forever
    socket.allowHalfOpen = false;
    this.sockets.add(socket);
    let served: ServedConnection | undefined;
    const deadline = this.http2.host.clock.after(this.http2.headersMsMax, () => {
      if (served?.isHandshakeDone !== true) socket.destroy();
    });
    socket.on("close", () => {
      this.sockets.delete(socket);
      deadline.cancel();
    });
    socket.on("error", () => socket.destroy());
    let firstBytes: Uint8Array = new Uint8Array(0);
    const read = (bytes: Uint8Array): void => {
      firstBytes = firstBytes.length === 0 ? bytes : Buffer.concat([firstBytes, bytes]);
      socket.off("data", read);
      served = this.serveConnection(socket, firstBytes);
      if (served === undefined) socket.on("data", read);
      else firstBytes = new Uint8Array(0); // this scope lives as long as the connection
    };
    socket.on("data", read);
  }

  /** Accepts no new calls, and closes the connections that are still open after `graceMs`. Leaves no timer behind. */
  async close({ graceMs = DRAIN_MS }: { readonly graceMs?: number } = {}): Promise<void> {
    for (const connection of this.connections) connection.close();
    const deadline = this.http2.host.clock.after(graceMs, () => {
      for (const socket of this.sockets) socket.destroy();
    });
    await Promise.all([...this.sockets].map((socket) => new Promise((resolve) => socket.once("close", resolve))));
    deadline.cancel();
    this.api?.close();
  }

  /**
   * Takes over a connection whose `firstBytes` bytes have been read. Returns undefined if more bytes are needed to
   * detect the protocol.
   */
  protected serveConnection(socket: ClientSocket, firstBytes: Uint8Array): ServedConnection | undefined {
    const connection = new Http2Connection(socket, this.http2, { isHandshakeDelayed: this.delaysHandshakes });
    this.connections.add(connection);
    socket.on("close", () => this.connections.delete(connection));
    connection.receive(firstBytes);
    return connection;
  }

  /** Serves an HTTP/2 request that isn't gRPC. */
  protected serveHttp(request: HttpRequest, response: HttpResponse): unknown {
    return notFound(request, response);
  }
}

export function notFound(_request: HttpRequest, response: HttpResponse): void {
  response.writeHead(404, { "content-type": "text/plain; charset=utf-8" }).end("404 page not found\n");
}
