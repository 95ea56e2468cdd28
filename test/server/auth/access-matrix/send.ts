// Sends one call by its transport.
import http from "node:http";
import http2 from "node:http2";
import { WebSocket } from "ws";
import { type Answer, AnswerReader } from "./answer.ts";
import type { Call } from "./calls.ts";
import type { Connections } from "./connections.ts";
import type { Secrets } from "./secrets.ts";

export interface SentCall {
  /** Resolves when the request has left this process, or has failed. */
  readonly written: Promise<unknown>;
  readonly answer: Promise<Answer>;
}

interface Exchange {
  readonly call: Call;
  readonly connections: Connections;
  readonly reader: AnswerReader;
  readonly onWritten: () => void;
}

/** Returns a function that cancels the call. */
type Sender = (exchange: Exchange) => () => void;

const SENDERS: Readonly<Record<Call["transport"]["protocol"], Sender>> = {
  gRPC: sendGrpc,
  "HTTP/2": sendHttp2,
  "HTTP/1.1": sendHttp1,
  WebSocket: sendWebSocket,
};

export function send(call: Call, connections: Connections, secrets: Secrets): SentCall {
  const reader = new AnswerReader(call, secrets);
  connections.supervise(reader);
  const written = Promise.withResolvers<void>();
  const cancel = SENDERS[call.transport.protocol]({ call, connections, reader, onWritten: written.resolve });
  const answer = reader.answer.finally(cancel);
  return { answer, written: Promise.race([written.promise, answer]) };
}

/**
 * Whether the caller can receive a response. Over a WebSocket, a single-request call starts only when the socket
 * closes.
 */
export function isAnswered({ transport, method }: Call): boolean {
  return transport.protocol !== "WebSocket" || method?.methodKind === "bidi_streaming";
}

function sendGrpc(exchange: Exchange): () => void {
  const { call, connections } = exchange;
  const { token } = connections.caller;
  const message = Buffer.from(call.body ?? "");
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  const headers = { "content-type": "application/grpc", te: "trailers", ...(token && { token }), ...call.headers };
  return openStream(exchange, headers, Buffer.concat([prefix, message]));
}

function sendHttp2(exchange: Exchange): () => void {
  return openStream(exchange, httpHeaders(exchange), exchange.call.body);
}

function openStream(
  { call, connections, reader, onWritten }: Exchange,
  headers: http2.OutgoingHttpHeaders,
  body: Call["body"],
): () => void {
  const session = connections.session();
  if (session.closed || session.destroyed) {
    reader.end(new Error("the connection is closed"));
    return () => undefined;
  }
  const stream = session.request({ ":method": methodOf(call), ":path": call.path, ...headers }, { endStream: false });
  stream.on("response", (received) => reader.headers(received));
  stream.on("trailers", (received) => reader.headers(received));
  stream.on("data", (bytes: Buffer) => reader.data(bytes));
  stream.on("error", (error) => reader.end(error));
  stream.on("close", () => reader.end());
  stream.end(body ?? "", onWritten);
  return () => stream.close(http2.constants.NGHTTP2_CANCEL);
}

function sendHttp1(exchange: Exchange): () => void {
  const { call, connections, reader, onWritten } = exchange;
  const { port } = call.transport;
  const request = http.request({
    host: "127.0.0.1",
    port: connections.ports[port],
    agent: connections.agent(port),
    method: methodOf(call),
    path: call.path,
    headers: httpHeaders(exchange),
  });
  request.on("response", (response) => {
    reader.headers({ ":status": response.statusCode, ...response.headers });
    response.on("data", (bytes: Buffer) => reader.data(bytes));
    response.on("end", () => reader.headers(response.trailers));
    response.on("close", () => reader.end());
  });
  request.on("error", (error) => reader.end(error));
  request.end(call.body, onWritten);
  // The few connections to the other ports may all be waiting for responses.
  if (port !== "client") onWritten();
  return () => request.destroy();
}

function sendWebSocket({ call, connections, reader, onWritten }: Exchange): () => void {
  const { token } = connections.caller;
  const url = `ws://127.0.0.1:${connections.ports.client}${call.path}`;
  const options = { headers: call.headers, createConnection: () => connections.socket(), perMessageDeflate: false };
  const socket = new WebSocket(url, token === undefined ? [] : ["Bearer", token], options);
  socket.on("upgrade", ({ headers }) => reader.headers(headers));
  socket.on("open", () => {
    socket.send(call.body ?? "", onWritten);
    if (!isAnswered(call)) socket.close();
  });
  socket.on("message", (bytes: Buffer) => reader.data(Buffer.concat([bytes, Buffer.from("\n")])));
  socket.on("error", (error) => reader.end(error));
  socket.on("close", () => reader.end());
  return () => socket.terminate();
}

function methodOf({ body }: Call): string {
  return body === undefined ? "GET" : "POST";
}

function httpHeaders({ call, connections: { caller, origin } }: Exchange): http.OutgoingHttpHeaders {
  return {
    ...call.headers,
    ...(caller.token && { authorization: caller.token }),
    ...(call.transport.isFromPage && { origin }),
  };
}
