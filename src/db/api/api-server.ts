// The client port of a member: gRPC, JSON and the HTTP endpoints on one address, over HTTP/2 and HTTP/1.1. The first
// bytes of a connection select the protocol.
import type http from "node:http";
import { ServerResponse } from "node:http";
import net from "node:net";
import { TLSSocket } from "node:tls";
import { PREFACE } from "../../protocol/http2/index.ts";
import type { ClientSocket } from "./client-socket.ts";
import { gatewayPathOf } from "./gateway/gateway-paths.ts";
import { JsonGateway } from "./gateway/json-gateway.ts";
import { isForWebSocket, WebSocketGateway } from "./gateway/web-socket.ts";
import { GrpcServer, type GrpcServerOptions, notFound, type ServedConnection } from "./grpc-server.ts";
import type { HttpRequest, HttpResponse } from "./http/http-exchange.ts";
import { createHttpServer } from "./http/http-server.ts";
import { CallMemory } from "./memory/index.ts";

export interface ApiServerOptions extends GrpcServerOptions {
  /** Handles paths outside the gateway: /health, /version, /metrics, … Default: 404. */
  readonly serveHttp?: (request: HttpRequest, response: HttpResponse) => unknown;
  /** The memory that a request for `serveHttp` waits for. Default: none, as health checks need. */
  readonly httpResponseBytes?: (request: HttpRequest) => number;
  /**
   * Checks a non-gRPC request, for example its Host and Origin headers. To reject the request, this function sends the
   * response itself and returns false.
   */
  readonly admitHttp?: (request: HttpRequest, response: HttpResponse) => boolean;
  /** The limit on concurrent JSON gateway calls across all clients. Further calls wait. Default: no limit. */
  readonly jsonCallsMax?: number;
}

/** A GrpcServer that also serves HTTP/1.1 and the JSON gateway, and can listen on any number of addresses. */
export class ApiServer extends GrpcServer {
  private readonly options: ApiServerOptions;
  private readonly gateway: JsonGateway;
  private readonly http: http.Server;
  private readonly listeners: net.Server[] = [];

  constructor(options: ApiServerOptions) {
    super(options);
    this.options = options;
    const { host, methods, messageBytesMax, headersMsMax, memory, observer } = this.http2;
    this.gateway = new JsonGateway(methods, {
      host,
      memory,
      messageBytesMax,
      callsMax: options.jsonCallsMax,
      observer,
    });
    const webSockets = new WebSocketGateway(this.gateway, { host, memory, messageBytesMax });
    const trackRequest = (request: http.IncomingMessage): void => {
      if (gatewayPathOf(request.url ?? "") !== undefined) observer?.calledOverHttp1?.(request.socket);
    };
    const serve = (request: http.IncomingMessage, response: http.ServerResponse): unknown => {
      trackRequest(request);
      return this.serveHttp(request, response);
    };
    const upgrade = (request: http.IncomingMessage, response: http.ServerResponse): unknown => {
      trackRequest(request);
      return this.isAdmitted(request, response) ? webSockets.serve(request, response) : undefined;
    };
    const upgrades = { accepts: isForWebSocket, serve: upgrade };
    this.http = createHttpServer(serve, { headersMsMax, failed: observer?.failed, upgrades });
  }

  /** Resolves with the bound address; port 0 chooses a free one. Rejects if the port can't be opened. */
  listen({ host, port }: { readonly host: string; readonly port: number }): Promise<net.AddressInfo> {
    const listener = net.createServer((socket) => this.accept(socket));
    return new Promise((resolve, reject) => {
      listener.on("error", reject); // once listening, an error is only a failed accept, and is ignored
      listener.listen({ host, port }, () => {
        this.listeners.push(listener);
        const address = listener.address();
        if (address === null || typeof address === "string") reject(new Error("not listening on a port"));
        else resolve(address);
      });
    });
  }

  /** Stops listening, and closes the connections as `GrpcServer.close` does. */
  override close(options?: { readonly graceMs?: number }): Promise<void> {
    for (const listener of this.listeners.splice(0)) listener.close();
    this.http.close(); // closes its idle connections, too
    return super.close(options);
  }

  protected override serveConnection(socket: ClientSocket, firstBytes: Uint8Array): ServedConnection | undefined {
    const protocol = isForHttp2(socket) ? "http/2" : protocolOf(firstBytes);
    if (protocol === undefined) return undefined;
    if (protocol === "http/2") return super.serveConnection(socket, firstBytes);
    socket.pause();
    socket.unshift(firstBytes);
    this.http.emit("connection", socket);
    socket.resume();
    return { isHandshakeDone: true }; // the HTTP server has its own timeout for request headers
  }

  protected override serveHttp(request: HttpRequest, response: HttpResponse): unknown {
    if (!this.isAdmitted(request, response)) return undefined;
    const { serveHttp = notFound } = this.options;
    const gatewayCall = this.gateway.serve(request, response);
    if (gatewayCall !== undefined) return gatewayCall;
    return this.withMemory(request, response, () => serveHttp(request, response));
  }

  /** Runs the handler of an endpoint when there is memory for its response, and counts what the client has not read. */
  private async withMemory(request: HttpRequest, response: HttpResponse, serve: () => unknown): Promise<void> {
    if (request.socket === undefined) return void (await serve());
    const memory = new CallMemory(this.http2.memory, request.socket);
    const bytes = this.options.httpResponseBytes?.(request) ?? 0;
    response.on("close", () => memory.close());
    try {
      if (
        bytes > 0 &&
        !(await memory.waitFor(bytes).then(
          () => true,
          () => false,
        ))
      )
        return;
      await serve();
    } finally {
      memory.close();
    }
    // HTTP/2 counts its streams itself.
    if (!(response instanceof ServerResponse) || response.destroyed) return;
    const unreadBytes = response.writableLength;
    memory.account.add("unread", unreadBytes);
    response.on("close", () => memory.account.add("unread", -unreadBytes));
  }

  private isAdmitted(request: HttpRequest, response: HttpResponse): boolean {
    return this.options.admitHttp?.(request, response) !== false;
  }
}

/** Whether the client has selected HTTP/2 through ALPN. */
function isForHttp2(socket: ClientSocket): boolean {
  return socket instanceof TLSSocket && socket.alpnProtocol === "h2";
}

/**
 * Detects the protocol; undefined if more bytes are needed. Three bytes of the HTTP/2 preface, "PRI", distinguish it
 * from every HTTP/1.1 method.
 */
function protocolOf(firstBytes: Uint8Array): "http/2" | "http/1.1" | undefined {
  const compared = Math.min(firstBytes.length, PREFACE.length);
  const isPreface = Buffer.compare(firstBytes.subarray(0, compared), PREFACE.subarray(0, compared)) === 0;
  if (!isPreface) return "http/1.1";
  return firstBytes.length < 3 ? undefined : "http/2";
}
