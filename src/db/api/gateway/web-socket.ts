// The JSON gateway over a WebSocket, with etcd's framing: each client message is a line of the request body, and each
// response line is a message.
//
// It is meant for methods with several requests: watches and lease renewals. Other methods wait for the end of the
// body, that is, of the WebSocket.
import type http from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";
import type { WebSocket } from "ws";
import { encodeText } from "../../../base/index.ts";
import type { HttpRequest, HttpResponse } from "../http/http-exchange.ts";
import { CallMemory, TINY_REQUEST_BYTES, tooManyRequestsError } from "../memory/index.ts";
import { gatewayPathOf } from "./gateway-paths.ts";
import { type JsonGateway, type JsonGatewayOptions, streamErrorBody } from "./json-gateway.ts";

/** A web page can't set headers. It sends its token as the subprotocol that follows "Bearer", or as a cookie. */
const TOKEN_PROTOCOL = "Bearer";
/** Backpressure delays responses, but not pongs. A client that pings with this much unread is disconnected. */
const UNREAD_BYTES_MAX = 16_777_216;

/** A close code in IANA's registry. */
const TRY_AGAIN_LATER = 1013;
/** A longer line is sent in several frames of one message, so that it is never in memory as a whole. */
const FRAME_CHARACTERS = 262_144;

/** Whether a request asks for a WebSocket at one of the gateway's paths. */
export function isForWebSocket({ headers, url = "" }: http.IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket" && gatewayPathOf(url) !== undefined;
}

/** Opens WebSockets for the gateway. */
export class WebSocketGateway {
  private readonly gateway: JsonGateway;
  private readonly options: Pick<JsonGatewayOptions, "host" | "memory" | "messageBytesMax">;

  constructor(gateway: JsonGateway, options: WebSocketGateway["options"]) {
    this.gateway = gateway;
    this.options = options;
  }

  /**
   * Serves a request that `isForWebSocket`. An invalid handshake is answered with 400. Rejects after an internal error.
   */
  async serve(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { WebSocketServer } = await import("ws"); // most members never need it
    const handshake = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: 2 * this.options.messageBytesMax, // JSON is longer than protobuf
      handleProtocols: (protocols) => (protocols.has(TOKEN_PROTOCOL) ? TOKEN_PROTOCOL : false),
    });
    const { socket } = request;
    response.detachSocket(socket);
    await new Promise((resolve) => {
      // ws calls back only after a valid handshake.
      handshake.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
        limitIncompleteMessages(
          webSocket,
          socket,
          new CallMemory(this.options.memory, socket),
          this.options.host.checkGarbage,
        );
        resolve(this.gateway.serve(new RequestOverSocket(webSocket, request), new ResponseOverSocket(webSocket)));
      });
    });
  }
}

/** Counts the message that is arriving. The connection ends if there is no room for it. */
function limitIncompleteMessages(
  webSocket: WebSocket,
  socket: Socket,
  memory: CallMemory,
  checkGarbage: () => void,
): void {
  let heldBytes = 0;
  const reject = (): void => {
    // The rest is read and dropped, because a reset could discard the error.
    socket.removeAllListeners("data").on("data", checkGarbage);
    webSocket.send(JSON.stringify(streamErrorBody(tooManyRequestsError())));
    webSocket.close(TRY_AGAIN_LATER);
    socket.end();
  };
  // `ws` gets only the bytes that were admitted.
  const receivers = socket.listeners("data");
  socket.removeAllListeners("data").on("data", (bytes) => {
    const { length } = bytes;
    checkGarbage();
    if (length <= TINY_REQUEST_BYTES && heldBytes === 0) memory.countRequest(length);
    else if (!memory.admitRequest(length)) return reject();
    heldBytes += length;
    memory.awaitData(() => webSocket.terminate());
    for (const receive of receivers) receive.call(socket, bytes);
  });
  for (const complete of ["message", "ping", "pong"]) {
    webSocket.on(complete, () => {
      memory.countRequest(-heldBytes);
      memory.awaitData(undefined);
      heldBytes = 0;
    });
  }
  socket.on("close", () => memory.close());
}

/** The messages of the client, as lines. */
class RequestOverSocket extends Readable implements HttpRequest {
  readonly method = "POST";
  readonly url: string | undefined;
  readonly headers: http.IncomingHttpHeaders;
  readonly socket: Socket;
  private readonly webSocket: WebSocket;

  constructor(socket: WebSocket, request: http.IncomingMessage) {
    super();
    const { url, headers } = request;
    this.webSocket = socket;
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
}

function tokenOf({ "sec-websocket-protocol": protocols = "", cookie = "" }: http.IncomingHttpHeaders) {
  return /(?:^|;)\s*token=([^;\s]+)/.exec(cookie)?.[1] ?? /^Bearer,\s*(.+?)\s*$/.exec(protocols)?.[1];
}

/** Sends each line as a WebSocket message. The HTTP status and headers are discarded. */
class ResponseOverSocket extends Writable implements HttpResponse {
  private readonly socket: WebSocket;
  private line = "";
  headersSent = false;

  constructor(socket: WebSocket) {
    super({ decodeStrings: false });
    this.socket = socket;
    socket.on("close", () => this.destroy());
    socket.on("error", () => socket.terminate()); // an oversized or malformed message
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
    // Splits only the chunk: the line may have many megabytes.
    const [end = "", ...others] = chunk.toString().split("\n");
    const lines = [this.line + end, ...others];
    this.line = lines.pop() ?? "";
    if (lines.length === 0) {
      if (this.line.length < FRAME_CHARACTERS) return written();
      this.sendText(this.line, { fin: false }, written);
      this.line = "";
      return;
    }
    for (const line of lines.slice(0, -1)) this.sendText(line, { fin: true });
    this.sendText(lines.at(-1) ?? "", { fin: true }, written);
  }

  /** Sends bytes, for the same reason as JsonCall.writePart. */
  private sendText(text: string, { fin }: { readonly fin: boolean }, written?: (error?: Error) => void): void {
    this.socket.send(encodeText(text), { binary: false, fin }, written);
  }

  override _final(finished: () => void): void {
    if (this.line !== "") this.sendText(this.line, { fin: true });
    this.socket.close();
    finished();
  }
}
