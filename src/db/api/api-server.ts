// The client port of a member: gRPC, JSON and the HTTP endpoints on one address, over HTTP/2 and HTTP/1.1. The first bytes of a connection tell
// which protocol it uses.
import type http from "node:http";
import net from "node:net";
import { TLSSocket } from "node:tls";
import { PREFACE } from "../../protocol/http2/index.ts";
import type { AccessEvent } from "./access/access-log.ts";
import { createApi } from "./api.ts";
import { ClientMemory, type MemoryAccount, type MemoryLimits, type MemoryReport } from "./client-memory.ts";
import type { ConnectionObserver } from "./connection-observer.ts";
import { JsonGateway } from "./gateway/json-gateway.ts";
import { isForWebSocket, WebSocketGateway } from "./gateway/web-socket.ts";
import type { HttpRequest, HttpResponse } from "./http/http-exchange.ts";
import { createHttpServer } from "./http/http-server.ts";
import { Http2Connection, type Http2Options } from "./http/http2-connection.ts";
import type { Member } from "./member.ts";
import { type ApiOptions, apiOptions, OVERHEAD_BYTES } from "./options.ts";
import type { BoundMethod } from "./service.ts";
import { Startup } from "./startup.ts";

/** Events about clients, for the metrics and the log. */
export interface ClientObserver extends ConnectionObserver {
  /** A connection was closed because of its unread answers. */
  readonly closedUnread?: MemoryReport;
  /** A connection was closed because of its unfinished requests. */
  readonly closedUnfinished?: MemoryReport;
}

export interface ApiServerOptions {
  /** Undefined: the member is still starting, and calls wait for `serve` or `refuse`. */
  readonly member?: Member;
  readonly limits?: Partial<ApiOptions>;
  /** Handles paths outside the gateway: /health, /version, /metrics, … Default: 404. */
  readonly serveHttp?: (request: HttpRequest, response: HttpResponse) => unknown;
  /** May refuse a request that isn't gRPC (unknown Host, foreign Origin): it then answers the request itself and returns false. */
  readonly admitHttp?: (request: HttpRequest, response: HttpResponse) => boolean;
  readonly observer?: ClientObserver;
  /** For an access log: is told of each call. */
  readonly accessed?: ((event: AccessEvent) => void) | undefined;
  /** The user that the certificate of a gRPC client stands for. */
  readonly certificateUser?: (socket: net.Socket) => string | undefined;
  /** For unread answers, and again for unfinished requests. */
  readonly clientMemory?: MemoryLimits;
  /** Open calls per connection. Default: 10,000. */
  readonly streamsMax?: number;
  /** Open calls of all clients of the JSON gateway together; further ones wait. Default: no limit. */
  readonly jsonCallsMax?: number;
  /** Connections that don't send their HTTP/2 settings, or finish the headers of a request, within this time are closed. */
  readonly greetingMsMax?: number;
}

const GREETING_MS_MAX = 10_000;

/** Serves the API on any number of addresses. */
export class ApiServer {
  private readonly http2: Http2Options;
  private readonly http: http.Server;
  private readonly listeners: net.Server[] = [];
  private readonly sockets = new Set<net.Socket>();
  private readonly connections = new Set<Http2Connection>();
  private readonly greetingMsMax: number;
  private readonly startup = new Startup();
  private readonly methodsOf: (member: Member) => ReadonlyMap<string, BoundMethod>;
  private isSilent = false;

  constructor({ member, limits, serveHttp = notFound, admitHttp, observer, ...transport }: ApiServerOptions) {
    const options = apiOptions(limits);
    const { streamsMax, jsonCallsMax, accessed, certificateUser, greetingMsMax = GREETING_MS_MAX } = transport;
    this.greetingMsMax = greetingMsMax;
    this.methodsOf = (started) => createApi(started, options, accessed);
    if (member !== undefined) this.serve(member);
    const { methods } = this.startup;
    const messageBytesMax = options.requestBytesMax + OVERHEAD_BYTES;
    const gateway = new JsonGateway(methods, { messageBytesMax, callsMax: jsonCallsMax, observer });
    const webSockets = new WebSocketGateway(gateway, { messageBytesMax });
    const serve = (request: HttpRequest, response: HttpResponse): unknown =>
      gateway.serve(request, response) ?? serveHttp(request, response);
    const isAdmitted = (request: HttpRequest, response: HttpResponse): boolean =>
      admitHttp?.(request, response) !== false;
    this.http2 = {
      methods,
      messageBytesMax,
      serveHttp: (request, response) => (isAdmitted(request, response) ? serve(request, response) : undefined),
      ...(streamsMax !== undefined && { streamsMax }),
      headersMsMax: greetingMsMax,
      memory: {
        unread: new ClientMemory(transport.clientMemory, observer?.closedUnread),
        unfinished: new ClientMemory(transport.clientMemory, observer?.closedUnfinished),
      },
      observer,
      certificateUser,
    };
    const countBody = bodyCounter(this.http2.memory.unfinished);
    const overHttp1 =
      (handler: http.RequestListener): http.RequestListener =>
      (request, response): unknown => {
        countBody(request);
        return isAdmitted(request, response) ? handler(request, response) : undefined;
      };
    this.http = createHttpServer(overHttp1(serve), {
      headersMsMax: greetingMsMax,
      failed: observer?.failed,
      upgrades: {
        accepts: isForWebSocket,
        serve: overHttp1((request, response) => webSockets.serve(request, response)),
      },
    });
  }

  /** Serves the calls from a member that has finished starting, also on connections that are open already. */
  serve(member: Member): void {
    this.startup.finish(this.methodsOf(member));
    this.isSilent = false;
    for (const connection of this.connections) connection.greet();
  }

  /**
   * Until `serve`, completes an HTTP/2 handshake only when a request arrives. A gRPC client waits for the handshake, and uses other members
   * meanwhile, so none of its calls fails or waits here. An HTTP probe sends its request without waiting, and is answered.
   */
  delayHandshakes(): void {
    this.isSilent = true;
  }

  /** Refuses calls with this reason until `serve`, so that clients go to another member during a long start. */
  refuse(reason: string): void {
    this.startup.refuse(reason);
  }

  /** Resolves with the address that it listens on; port 0 chooses a free one. Rejects if the port can't be opened. */
  listen({ host, port }: { readonly host: string; readonly port: number }): Promise<net.AddressInfo> {
    const listener = net.createServer((socket) => this.accept(socket));
    return new Promise((resolve, reject) => {
      listener.on("error", reject); // once it listens, an error concerns only the connection that it couldn't accept
      listener.listen({ host, port }, () => {
        this.listeners.push(listener);
        const address = listener.address();
        if (address === null || typeof address === "string") reject(new Error("not listening on a port"));
        else resolve(address);
      });
    });
  }

  /** Accepts no new connections and calls; closes those that are still open after `graceMs`. */
  async close({ graceMs = 1000 }: { readonly graceMs?: number } = {}): Promise<void> {
    for (const listener of this.listeners.splice(0)) listener.close();
    for (const connection of this.connections) connection.close();
    this.http.close(); // with those that are idle
    const deadline = setTimeout(() => this.destroy(), graceMs);
    await Promise.all([...this.sockets].map((socket) => new Promise((resolve) => socket.once("close", resolve))));
    clearTimeout(deadline);
  }

  private destroy(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Serves a connection that was accepted elsewhere. */
  accept(socket: net.Socket): void {
    if (socket.destroyed) return; // it was gone before anybody looked: its end has been told, and nobody must wait for it
    this.sockets.add(socket);
    socket.on("close", () => this.sockets.delete(socket));
    socket.on("error", () => socket.destroy());
    let isGreeted = (): boolean => false;
    const deadline = setTimeout(() => {
      if (!isGreeted()) socket.destroy();
    }, this.greetingMsMax);
    socket.on("close", () => clearTimeout(deadline));
    let first: Uint8Array = new Uint8Array(0);
    const read = (bytes: Uint8Array): void => {
      first = first.length === 0 ? bytes : Buffer.concat([first, bytes]);
      const protocol = isForHttp2(socket) ? "http/2" : protocolOf(first);
      if (protocol === undefined) return;
      socket.off("data", read);
      isGreeted = protocol === "http/2" ? this.serveHttp2(socket, first) : this.serveHttp1(socket, first);
    };
    socket.on("data", read);
  }

  /** Returns whether the client has finished its HTTP/2 handshake. After that it may be idle. */
  private serveHttp2(socket: net.Socket, first: Uint8Array): () => boolean {
    const connection = new Http2Connection(socket, this.http2, { isSilent: this.isSilent });
    this.connections.add(connection);
    socket.on("close", () => this.connections.delete(connection));
    connection.receive(first);
    return () => connection.isGreeted;
  }

  private serveHttp1(socket: net.Socket, first: Uint8Array): () => boolean {
    socket.pause();
    socket.unshift(first);
    this.http.emit("connection", socket);
    socket.resume();
    return () => true; // the HTTP server closes connections without a whole head
  }
}

/** Adds to requests over HTTP/1.1 what those over HTTP/2 have by themselves: their incomplete bodies count in `memory`. */
function bodyCounter(memory: ClientMemory): (request: http.IncomingMessage) => void {
  const accounts = new WeakMap<net.Socket, MemoryAccount>();
  return (request) => {
    const { socket } = request;
    const keeps = (bytes: number): void => {
      const account = accounts.get(socket) ?? memory.open(socket);
      accounts.set(socket, account);
      memory.update(account, bytes);
    };
    Object.assign(request, { keeps });
  };
}

/** Whether the client has chosen HTTP/2 while it connected over TLS. */
function isForHttp2(socket: net.Socket): boolean {
  return socket instanceof TLSSocket && socket.alpnProtocol === "h2";
}

/** Undefined: too few bytes. HTTP/2 begins with a preface, of which three letters are enough. */
function protocolOf(first: Uint8Array): "http/2" | "http/1.1" | undefined {
  const compared = Math.min(first.length, PREFACE.length);
  const isPreface = Buffer.compare(first.subarray(0, compared), PREFACE.subarray(0, compared)) === 0;
  if (!isPreface) return "http/1.1";
  return first.length < 3 ? undefined : "http/2";
}

function notFound(_request: HttpRequest, response: HttpResponse): void {
  response.writeHead(404, { "content-type": "text/plain; charset=utf-8" }).end("404 page not found\n");
}
