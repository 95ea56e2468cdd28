import assert from "node:assert/strict";
import http2 from "node:http2";
import net from "node:net";
import test from "node:test";
import { ClientConnection } from "./client-connection.ts";
import type { ClientStream, StreamEnd } from "./client-stream.ts";
import { ERROR } from "./frames.ts";
import { encodeHeaders } from "./hpack/encoder.ts";
import { ServerConnection } from "./server-connection.ts";

const request = (path: string): Uint8Array =>
  encodeHeaders([
    { name: ":method", value: "POST" },
    { name: ":scheme", value: "http" },
    { name: ":path", value: path },
    { name: ":authority", value: "test" },
  ]);

/** Connects a ClientConnection to a TCP socket. */
class Client implements AsyncDisposable {
  readonly connection: ClientConnection;
  readonly #socket: net.Socket;
  readonly ready = Promise.withResolvers<void>();
  closed = 0;

  constructor(port: number) {
    this.#socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
    this.connection = new ClientConnection({
      outputReady: () => setImmediate(() => this.#write()),
      ready: () => this.ready.resolve(),
      closed: () => (this.closed += 1),
    });
    const receive = (bytes?: Uint8Array): void => {
      if (!this.connection.receive(bytes)) setImmediate(receive);
    };
    this.#socket.on("data", receive);
    this.#socket.on("error", () => undefined);
    this.#socket.on("close", () => this.connection.lost());
  }

  #write(): void {
    for (const chunk of this.connection.takeOutput()) this.#socket.write(chunk);
  }

  destroy(): void {
    this.#socket.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.destroy();
  }
}

interface Exchange {
  readonly stream: ClientStream;
  readonly fields: Map<string, string>;
  readonly body: Uint8Array[];
  readonly ended: Promise<StreamEnd>;
}

function exchange(client: Client, path: string): Exchange {
  const fields = new Map<string, string>();
  const body: Uint8Array[] = [];
  const { promise: ended, resolve } = Promise.withResolvers<StreamEnd>();
  const stream = client.connection.open(request(path), {
    headers: (list) => list.forEach(({ name, value }) => void fields.set(name, value)),
    data: (bytes) => body.push(bytes.slice()),
    ended: resolve,
    drained: () => undefined,
  });
  return { stream, fields, body, ended };
}

type Serve = (stream: http2.ServerHttp2Stream, path: string) => void;

/** Starts a node:http2 server that handles every request with `serve`. */
async function nodeServer(serve: Serve, settings: http2.Settings = {}) {
  const server = http2.createServer({ settings });
  const sessions = new Set<http2.ServerHttp2Session>();
  server.on("session", (session) => sessions.add(session));
  server.on("stream", (stream: http2.ServerHttp2Stream, headers) => {
    stream.on("error", () => undefined);
    serve(stream, String(headers[":path"]));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  return {
    port: address.port,
    sessions,
    [Symbol.asyncDispose]: async () => {
      for (const session of sessions) session.destroy();
      server.close();
    },
  };
}

const echo: Serve = (stream) => {
  stream.respond({ ":status": 200, "x-length": "1" }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "x-status": "0" }));
  stream.pipe(stream);
};

test("small and large bodies and their trailers arrive intact with a small flow control window", async () => {
  await using server = await nodeServer(echo, { initialWindowSize: 1000 });
  await using client = new Client(server.port);
  await client.ready.promise;
  const bodies = Array.from({ length: 40 }, (_, at) => Buffer.alloc(at % 10 === 0 ? 3_000_000 : at * 7, at));
  const exchanges = bodies.map((body) => {
    const one = exchange(client, "/echo");
    if (body.length > 0) one.stream.sendData(body);
    one.stream.end();
    return one;
  });
  for (const [at, { ended, fields, body }] of exchanges.entries()) {
    assert.deepEqual(await ended, { type: "complete" });
    assert.ok(Buffer.concat(body).equals(bodies[at] ?? Buffer.alloc(0)), `body ${at}`);
    assert.deepEqual([fields.get(":status"), fields.get("x-status")], ["200", "0"]);
  }
});

test("pausing a stream applies backpressure without blocking other streams", async () => {
  await using server = await nodeServer((stream) => {
    stream.respond({ ":status": 200 });
    stream.end(Buffer.alloc(3_000_000));
  });
  await using client = new Client(server.port);
  await client.ready.promise;
  const slow = exchange(client, "/slow");
  slow.stream.pause();
  slow.stream.end();
  const others = [exchange(client, "/1"), exchange(client, "/2")];
  for (const { stream } of others) stream.end();
  for (const { ended } of others) assert.deepEqual(await ended, { type: "complete" });
  const bytes = (): number => slow.body.reduce((sum, part) => sum + part.length, 0);
  assert.ok(bytes() <= 1_048_576, `${bytes()} bytes came`);
  slow.stream.resume();
  assert.deepEqual(await slow.ended, { type: "complete" });
  assert.equal(bytes(), 3_000_000);
});

test("the client distinguishes REFUSED_STREAM from other stream resets", async () => {
  const codes: Readonly<Record<string, number>> = {
    "/refused": http2.constants.NGHTTP2_REFUSED_STREAM,
    "/reset": http2.constants.NGHTTP2_INTERNAL_ERROR,
  };
  await using server = await nodeServer((stream, path) => stream.close(codes[path]));
  await using client = new Client(server.port);
  await client.ready.promise;
  assert.deepEqual(await exchange(client, "/refused").ended, { type: "refused" });
  assert.deepEqual(await exchange(client, "/reset").ended, { type: "reset", code: ERROR.internal });
});

test("after GOAWAY, streams up to the last stream ID complete and later streams are refused", async () => {
  const streams: http2.ServerHttp2Stream[] = [];
  const { promise: both, resolve } = Promise.withResolvers<void>();
  await using server = await nodeServer((stream) => {
    stream.respond({ ":status": 200 });
    if (streams.push(stream) === 2) resolve();
  });
  await using client = new Client(server.port);
  await client.ready.promise;
  const first = exchange(client, "/1");
  const second = exchange(client, "/2");
  await both;
  const [session] = server.sessions;
  session?.goaway(0, first.stream.id);
  assert.deepEqual(await second.ended, { type: "refused" });
  assert.deepEqual([client.connection.canOpen, client.connection.isEnding], [false, true]);
  streams[0]?.end("done");
  assert.deepEqual(await first.ended, { type: "complete" });
  assert.ok(client.connection.isClosed);
});

test("the client respects SETTINGS_MAX_CONCURRENT_STREAMS", async () => {
  await using server = await nodeServer(echo, { maxConcurrentStreams: 2 });
  await using client = new Client(server.port);
  assert.equal(client.connection.canOpen, false, "the server's settings have not arrived yet");
  await client.ready.promise;
  const [first] = [exchange(client, "/1"), exchange(client, "/2")];
  assert.equal(client.connection.canOpen, false);
  first?.stream.end();
  await first?.ended;
  assert.equal(client.connection.canOpen, true);
});

test("a stream is reported as lost when it is abandoned or its connection closes", async () => {
  await using server = await nodeServer((stream) => stream.respond({ ":status": 200 }));
  await using client = new Client(server.port);
  await client.ready.promise;
  const one = exchange(client, "/1");
  const other = exchange(client, "/2");
  other.stream.abandon();
  assert.deepEqual([await other.ended, client.closed], [{ type: "lost" }, 1]);
  client.destroy();
  assert.deepEqual([await one.ended, client.closed], [{ type: "lost" }, 2]);
});

test("a PING acknowledgement is not counted as a response frame", async () => {
  await using server = await nodeServer(echo);
  await using client = new Client(server.port);
  await client.ready.promise;
  const [session] = server.sessions;
  const pinged = new Promise((resolve) => session?.once("ping", resolve));
  client.connection.ping();
  assert.ok(client.connection.isPingPending);
  await pinged;
  while (client.connection.isPingPending) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(client.connection.responseFrames, 0);
});

test("the client can reset any number of streams while its output is blocked", () => {
  const settings = Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0);
  const nothing = (): void => undefined;
  const client = new ClientConnection({ outputReady: nothing, ready: nothing, closed: nothing });
  client.receive(settings);
  const listener = { headers: nothing, data: nothing, ended: nothing, drained: nothing };
  const streams = Array.from({ length: 25_000 }, () => client.open(request("/"), listener));
  for (const stream of streams) stream.reset();
  assert.ok(!client.isClosed);
});

/** Connects our client to our server, which echoes requests. `carry` delivers each side's output in chunks. */
function connectedPair(): { readonly client: ClientConnection; readonly carry: (pieceBytes: number) => void } {
  const server: ServerConnection = new ServerConnection({
    outputReady: () => undefined,
    opened: (stream) => {
      stream.sendHeaders(encodeHeaders([{ name: ":status", value: "200" }]));
      return {
        data: (bytes) => stream.sendData(bytes.slice()),
        ended: () => stream.sendTrailers(encodeHeaders([{ name: "x-status", value: "0" }])),
        cancelled: () => undefined,
        drained: () => undefined,
      };
    },
  });
  const client = new ClientConnection({
    outputReady: () => undefined,
    ready: () => undefined,
    closed: () => undefined,
  });
  const carry = (pieceBytes: number): void => {
    for (const [from, to] of [[client, server] as const, [server, client] as const]) {
      const bytes = Buffer.concat(from.takeOutput());
      from.outputWritten();
      for (let at = 0; at < bytes.length; at += pieceBytes) to.receive(bytes.subarray(at, at + pieceBytes));
    }
  };
  carry(1);
  carry(3);
  return { client, carry };
}

test("ClientConnection and ServerConnection interoperate with any chunk size", () => {
  const bodies: string[] = [];
  const { client, carry } = connectedPair();
  for (const pieceBytes of [1, 7, 100_000]) {
    const parts: Uint8Array[] = [];
    const stream = client.open(request("/"), {
      headers: () => undefined,
      data: (bytes) => parts.push(bytes.slice()),
      ended: ({ type }) => bodies.push(`${type}: ${Buffer.concat(parts)}`),
      drained: () => undefined,
    });
    stream.sendData(Buffer.from("hello"));
    stream.end();
    for (let round = 0; round < 3; round++) carry(pieceBytes);
  }
  assert.deepEqual(
    bodies,
    Array.from({ length: 3 }, () => "complete: hello"),
  );
});

test("the receiver sends WINDOW_UPDATE, so a message larger than the stream window arrives", () => {
  const { client, carry } = connectedPair();
  const message = new Uint8Array(3 * 1_048_576);
  let receivedBytes = 0;
  const stream = client.open(request("/"), {
    headers: () => undefined,
    data: (bytes) => (receivedBytes += bytes.length),
    ended: () => undefined,
    drained: () => undefined,
  });
  stream.sendData(message);
  for (let round = 0; round < 100; round++) carry(65_536);
  assert.equal(receivedBytes, message.length);
});
