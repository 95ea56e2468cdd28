// An HTTP/1.1 server for sockets that were accepted elsewhere.
import http from "node:http";
import type { Socket } from "node:net";
import { type FailureReport, failConnection } from "../client-socket.ts";

/** Connections that don't finish their request headers within this time are closed. */
const HEADERS_MS_MAX = 20_000;

type Serve = (request: http.IncomingMessage, response: http.ServerResponse) => unknown;

interface Upgrades {
  readonly accepts: (request: http.IncomingMessage) => boolean;
  /** May detach the response from its socket. Otherwise the connection ends with the response. */
  readonly serve: Serve;
}

export interface HttpServerOptions {
  /** The timeout for request headers. With 0, the server starts no timer and the caller must enforce a timeout. */
  readonly headersMsMax?: number;
  /** An internal error has closed a connection. */
  readonly failed?: FailureReport | undefined;
  /**
   * Receives the requests that take over their connection. All others are served as if they had no "Upgrade" header.
   */
  readonly upgrades?: Upgrades;
}

/**
 * Creates an HTTP server that doesn't listen, but receives sockets as "connection" events. An error in `serve` closes
 * the connection. Request bodies have no timeout, because a watch keeps its body open. As in etcd, idle connections
 * have no timeout either, because a client may be about to reuse one.
 */
export function createHttpServer(
  serve: Serve,
  { headersMsMax = HEADERS_MS_MAX, failed, upgrades }: HttpServerOptions = {},
): http.Server {
  const options = {
    requestTimeout: 0,
    headersTimeout: headersMsMax,
    connectionsCheckingInterval: (headersMsMax || HEADERS_MS_MAX) / 2, // Deno refuses 0
    keepAliveTimeout: 0,
    shouldUpgradeCallback: (request: http.IncomingMessage) => !hasBody(request) && upgrades?.accepts(request) === true,
  };
  const answer = async (
    handler: Serve,
    request: http.IncomingMessage,
    response: http.ServerResponse,
  ): Promise<void> => {
    const fail = (error: unknown): void => failConnection(request.socket, error, failed);
    response.on("error", fail); // a bug in the handler, such as writing after the end
    try {
      await handler(request, response);
    } catch (error) {
      fail(error);
    }
  };
  const server = http.createServer(options, (request, response) => answer(serve, request, response));
  if (upgrades !== undefined)
    server.on("upgrade", (request, socket: Socket, first) => {
      socket.on("error", () => socket.destroy()); // Node has removed its own listener
      if (first.length > 0) socket.unshift(first);
      const response = createClosingResponse(request, socket);
      if (response === undefined) socket.destroy();
      else void answer(upgrades.serve, request, response);
    });
  if (headersMsMax > 0) server.emit("listening"); // starts Node's interval that enforces `headersTimeout`
  return server;
}

/** Whether a request has a body. Such a request isn't upgraded, because Node would pass a stream, not the socket. */
function hasBody({ headers }: http.IncomingMessage): boolean {
  return headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) !== 0;
}

/**
 * Creates a response that closes the connection when it finishes. Returns undefined if the client has pipelined the
 * upgrade behind a request whose response still owns the socket.
 */
function createClosingResponse(request: http.IncomingMessage, socket: Socket): http.ServerResponse | undefined {
  const response = new http.ServerResponse(request);
  response.shouldKeepAlive = false;
  try {
    response.assignSocket(socket);
  } catch {
    return undefined;
  }
  return response.on("finish", () => socket.end());
}
