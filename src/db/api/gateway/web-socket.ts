// The JSON gateway over a WebSocket, with the framing of etcd's: each message of the client is a line of the request's body, and each line of the response
// is a message. It serves methods with several requests: a watch, or the renewal of leases. Others wait for the end of the body, and so of the WebSocket.
import type http from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import type { HttpRequest, HttpResponse } from "../http/http-exchange.ts";
import { gatewayPathOf } from "./gateway-paths.ts";
import type { JsonGateway } from "./json-gateway.ts";

/** A page can't set headers. It sends its token as a protocol after this one, or as a cookie. */
const TOKEN_PROTOCOL = "Bearer";
/** Responses wait until the client reads, but pongs don't. A client that pings with so much unread is disconnected. */
const UNREAD_BYTES_MAX = 16_777_216;

/** Whether a request asks for a WebSocket at one of the gateway's paths. */
export function isForWebSocket({ headers, url = "" }: http.IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket" && gatewayPathOf(url) !== undefined;
}

/** Opens WebSockets for the gateway. */
export class WebSocketGateway {
  private readonly gateway: JsonGateway;
  private readonly handshake: WebSocketServer;

  constructor(gateway: JsonGateway, { messageBytesMax }: { readonly messageBytesMax: number }) {
    this.gateway = gateway;
    this.handshake = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: 2 * messageBytesMax, // of JSON, which is longer than the message
      handleProtocols: (protocols) => (protocols.has(TOKEN_PROTOCOL) ? TOKEN_PROTOCOL : false),
    });
  }

  /** Serves a request that `isForWebSocket`. A wrong handshake is answered with 400. Rejects after an internal error. */
  async serve(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { socket } = request;
    response.detachSocket(socket);
    await new Promise((resolve) => {
      // ws calls back only after a right handshake.
      this.handshake.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
        resolve(this.gateway.serve(new RequestOverSocket(webSocket, request), new ResponseOverSocket(webSocket)));
      });
    });
  }
}

/** The messages of the client, as lines. */
class RequestOverSocket extends Readable implements HttpRequest {
  readonly method = "POST";
  readonly url: string | undefined;
  readonly headers: http.IncomingHttpHeaders;
  readonly socket: Socket;
  private readonly webSocket: WebSocket;
  private readonly upgraded: Pick<HttpRequest, "retain">;
  /** Of an incomplete message. */
  private messageBytes = 0;
  /** Of incomplete JSON in complete messages. */
  private retainedBytes = 0;

  constructor(socket: WebSocket, request: http.IncomingMessage & Pick<HttpRequest, "retain">) {
    super();
    const { url, headers } = request;
    this.webSocket = socket;
    this.upgraded = request;
    request.socket.on("data", (bytes) => this.count(this.messageBytes + bytes.length));
    for (const complete of ["message", "ping", "pong"]) socket.on(complete, () => this.count(0));
    this.url = url;
    this.socket = request.socket;
    const token = tokenOf(headers);
    this.headers = token === undefined ? headers : { ...headers, authorization: token };
    socket.on("message", (message: Buffer) => {
      if (!this.push(Buffer.concat([message, Buffer.from("\n")]))) socket.pause();
    });
    socket.on("close", () => this.push(null));
  }

  override _read(): void {
    this.webSocket.resume();
  }

  retain(bytes: number): void {
    this.retainedBytes = bytes;
    this.count(this.messageBytes);
  }

  private count(messageBytes: number): void {
    this.messageBytes = messageBytes;
    this.upgraded.retain?.(messageBytes + this.retainedBytes);
  }
}

function tokenOf({ "sec-websocket-protocol": protocols = "", cookie = "" }: http.IncomingHttpHeaders) {
  return /(?:^|;)\s*token=([^;\s]+)/.exec(cookie)?.[1] ?? /^Bearer,\s*(.+?)\s*$/.exec(protocols)?.[1];
}

/** Sends each line as a message. The status and the headers of HTTP have no place in a WebSocket. */
class ResponseOverSocket extends Writable implements HttpResponse {
  private readonly socket: WebSocket;
  private line = "";
  headersSent = false;

  constructor(socket: WebSocket) {
    super({ decodeStrings: false });
    this.socket = socket;
    socket.on("close", () => this.destroy());
    socket.on("error", () => socket.terminate()); // a message that is too large, or none at all
    this.on("error", () => socket.terminate()); // the client has closed the WebSocket, or reset the connection, before a write
    socket.on("ping", () => {
      if (socket.bufferedAmount > UNREAD_BYTES_MAX) socket.terminate();
    });
  }

  setHeader(): this {
    return this;
  }

  writeHead(): this {
    this.headersSent = true;
    return this;
  }

  flushHeaders(): void {}

  override _write(chunk: string | Buffer, _: unknown, written: (error?: Error | null) => void): void {
    const [end = "", ...others] = chunk.toString().split("\n"); // not the whole line: it may have many megabytes
    const lines = [this.line + end, ...others];
    this.line = lines.pop() ?? "";
    if (lines.length === 0) return written();
    for (const line of lines.slice(0, -1)) this.socket.send(line);
    this.socket.send(lines.at(-1) ?? "", written);
  }

  override _final(finished: () => void): void {
    if (this.line !== "") this.socket.send(this.line);
    this.socket.close();
    finished();
  }
}
