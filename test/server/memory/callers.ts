// Callers for load tests. Each makes one call on its own connection, and counts and discards what it receives.
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { fromBinary } from "@bufbuild/protobuf";
import { WebSocket } from "ws";
import { WatchResponseSchema } from "../../../src/protocol/etcd/proto/index.ts";
import { WATCH_PATH } from "../../support/wire/rpcs.ts";

export type Transport = "gRPC" | "JSON" | "WebSocket" | "GET";

/** A way in which a client stops cooperating. */
export type Stall = "never read" | "never finish sending";

/** The complete messages that a caller has received, and all bytes. */
export interface Received {
  messages: number;
  bytes: number;
}

export interface Exchange {
  readonly transport: Transport;
  readonly path: string;
  /** The request body, including gRPC's message prefixes. */
  readonly body: Buffer;
  readonly token: string | undefined;
  /** For a stream that the server does not end: whether the caller has received everything. */
  readonly until?: ((received: Received) => boolean) | undefined;
  readonly stall?: Stall | undefined;
}

/** "indefinite" is a lost connection, an internal error, or a timeout, which leaves the result of a write unknown. */
export interface Outcome {
  readonly kind: "response" | "error" | "indefinite" | "cancelled";
  readonly text: string;
}

/** Errors and watch cancellations are shorter than this. Only such messages are decoded. */
const DECODED_BYTES_MAX = 4096;
const WINDOW_BYTES = 1024 * 1024;
const PREFIX_BYTES = 5;
const DEADLINE_EXCEEDED = 4;
const INTERNAL = 13;
const RESPONSE: Outcome = { kind: "response", text: "" };

export class Caller {
  readonly received: Received = { messages: 0, bytes: 0 };
  outcome: Outcome | undefined;
  readonly #exchange: Exchange;
  readonly #socket: net.Socket;
  #send = (): void => {};
  #close = (): void => {};
  /** The current message: its length so far, and its bytes while it is short. */
  #length = 0;
  #parts: Buffer[] = [];

  constructor(url: URL, exchange: Exchange) {
    this.#exchange = exchange;
    this.#socket = net.connect({ host: url.hostname, port: Number(url.port), noDelay: true });
    this.#socket.on("error", ({ message }) => this.#lose(message));
  }

  /** Connects without sending the request, so that all callers can then send at once. */
  async connect(url: URL): Promise<void> {
    await once(this.#socket, "connect");
    const { transport } = this.#exchange;
    if (transport === "gRPC") await this.#openHttp2(url);
    else if (transport === "WebSocket") await this.#openWebSocket(url);
    else this.#send = () => this.#sendHttp1(url);
  }

  send(): void {
    if (this.outcome === undefined) this.#send();
  }

  /** Closes the connection. A call that has no outcome yet counts as cancelled. */
  close(): void {
    this.outcome ??= { kind: "cancelled", text: "" };
    this.#socket.destroy();
    this.#close();
  }

  async #openHttp2(url: URL): Promise<void> {
    const { path, body, token, until, stall } = this.#exchange;
    const settings = { initialWindowSize: stall === "never read" ? 0 : WINDOW_BYTES, maxFrameSize: WINDOW_BYTES };
    const session = http2.connect(url, { settings, createConnection: () => this.#socket });
    session.on("error", ({ message }) => this.#lose(message));
    session.on("close", () => this.#lose("the connection was closed"));
    this.#close = () => session.destroy();
    await once(session, "remoteSettings");
    session.setLocalWindowSize(WINDOW_BYTES);
    this.#send = () => {
      const headers = { ":method": "POST", ":path": path, te: "trailers", "content-type": "application/grpc" };
      const stream = session.request({ ...headers, ...(token !== undefined && { token }) });
      const readStatus = ({ "grpc-status": code, "grpc-message": message }: http2.IncomingHttpHeaders): void => {
        if (code === "0") this.#end();
        else if (code !== undefined) this.#fail(Number(code), decodeURIComponent(String(message)));
      };
      let trailers: http2.IncomingHttpHeaders = {};
      stream.on("response", readStatus);
      stream.on("trailers", (received) => {
        trailers = received;
      });
      stream.on("data", this.#grpcSplitter());
      stream.on("end", () => readStatus(trailers));
      stream.on("error", ({ message }) => {
        readStatus(trailers);
        this.#lose(message);
      });
      stream.on("close", () => {
        readStatus(trailers);
        this.#lose("the stream was reset");
      });
      if (stall === "never finish sending") stream.write(body.subarray(0, -1));
      else if (until !== undefined && path === WATCH_PATH) stream.write(body);
      else stream.end(body);
    };
  }

  #grpcSplitter(): (chunk: Buffer) => void {
    const prefix = Buffer.alloc(PREFIX_BYTES);
    let prefixBytes = 0;
    return (chunk) => {
      for (let at = 0; at < chunk.length;) {
        const copied = chunk.copy(prefix, prefixBytes, at, at + PREFIX_BYTES - prefixBytes);
        prefixBytes += copied;
        at += copied;
        if (prefixBytes < PREFIX_BYTES) return;
        const part = chunk.subarray(at, at + prefix.readUInt32BE(1) - this.#length);
        at += part.length;
        this.#addPart(part);
        if (this.#length < prefix.readUInt32BE(1)) return;
        prefixBytes = 0;
        this.#endMessage();
      }
    };
  }

  #sendHttp1(url: URL): void {
    const { transport, path, body, token, stall } = this.#exchange;
    const request = http.request(new URL(path, url), {
      method: transport === "GET" ? "GET" : "POST",
      headers: {
        connection: "keep-alive",
        accept: transport === "GET" ? "text/html, */*" : "*/*",
        "content-length": body.length,
        ...(token !== undefined && { authorization: token }),
      },
      createConnection: () => this.#socket,
    });
    request.on("error", ({ message }) => this.#lose(message));
    request.on("response", (response) => {
      response.on("error", ({ message }) => this.#lose(message));
      if (stall === "never read") return;
      response.on("data", (chunk: Buffer) => (transport === "GET" ? this.#addPart(chunk) : this.#splitLines(chunk)));
      response.on("end", () => {
        if (this.#length > 0) this.#endMessage();
        const { statusCode = 0 } = response;
        if (statusCode < 400) this.#end();
        else this.outcome ??= { kind: statusCode === 500 ? "indefinite" : "error", text: `HTTP status ${statusCode}` };
      });
    });
    if (stall === "never finish sending") request.write(body.subarray(0, -1));
    else request.end(body);
  }

  #splitLines(chunk: Buffer): void {
    let at = 0;
    for (let end = chunk.indexOf(10); end >= 0; at = end + 1, end = chunk.indexOf(10, at)) {
      this.#addPart(chunk.subarray(at, end));
      this.#endMessage();
    }
    this.#addPart(chunk.subarray(at));
  }

  async #openWebSocket({ host }: URL): Promise<void> {
    const { path, body } = this.#exchange;
    const webSocket = new WebSocket(`ws://${host}${path}`, {
      createConnection: () => this.#socket,
      perMessageDeflate: false,
      skipUTF8Validation: true,
      // With a mask of zeros, all callers share the body instead of copying it.
      generateMask: (mask) => void mask.fill(0),
    });
    webSocket.on("error", ({ message }) => this.#lose(message));
    webSocket.on("close", () => this.#lose("the WebSocket was closed"));
    webSocket.on("message", (message: Buffer) => {
      this.#addPart(message);
      this.#endMessage();
    });
    await once(webSocket, "open");
    this.#send = () => webSocket.send(body);
  }

  #addPart(part: Buffer): void {
    this.received.bytes += part.length;
    this.#length += part.length;
    if (this.#length <= DECODED_BYTES_MAX) this.#parts.push(part);
  }

  #endMessage(): void {
    if (this.#length <= DECODED_BYTES_MAX) this.#findError(Buffer.concat(this.#parts));
    this.#length = 0;
    this.#parts = [];
    this.received.messages++;
    if (this.#exchange.until?.(this.received) === true) this.outcome ??= RESPONSE;
  }

  #findError(message: Buffer): void {
    const { transport, path } = this.#exchange;
    if (transport === "gRPC" && path === WATCH_PATH) {
      const { canceled, cancelReason } = fromBinary(WatchResponseSchema, message);
      if (canceled) this.outcome ??= { kind: "error", text: `watch cancelled: ${cancelReason}` };
    } else if (transport === "JSON" || transport === "WebSocket") {
      const text = message.toString();
      const code = /"(?:grpc_)?code":\s*(\d+)/.exec(text)?.[1];
      if (code !== undefined) this.#fail(Number(code), /"message":\s*"([^"]*)/.exec(text)?.[1] ?? text);
      else if (/"canceled":\s*true/.test(text))
        this.outcome ??= { kind: "error", text: `watch cancelled: ${/"cancel_reason":\s*"([^"]*)/.exec(text)?.[1]}` };
    }
  }

  #end(): void {
    if (this.#exchange.until === undefined) this.outcome ??= RESPONSE;
    else this.#lose("the stream ended early, without an error");
  }

  #fail(code: number, text: string): void {
    const isIndefinite = code === DEADLINE_EXCEEDED || code === INTERNAL;
    this.outcome ??= { kind: isIndefinite ? "indefinite" : "error", text };
  }

  #lose(text: string): void {
    this.outcome ??= { kind: "indefinite", text };
  }
}

/** Encodes a message with gRPC's prefix. */
export function withPrefix(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
