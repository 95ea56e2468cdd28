import assert from "node:assert/strict";
import http2 from "node:http2";
import net from "node:net";
import test from "node:test";
import { FrameClient, frame, settings, uint32 } from "../../../test/support/http2-frames.ts";
import { Prng } from "../../base/index.ts";
import { encodeHeaders } from "./hpack/encoder.ts";
import type { HeaderField } from "./hpack/static-table.ts";
import { ServerConnection, type ServerOptions } from "./server-connection.ts";
import type { ServerStream, StreamListener } from "./server-stream.ts";

const RESPONSE = encodeHeaders([
  { name: ":status", value: "200" },
  { name: "content-type", value: "application/test" },
]);
const TRAILERS = encodeHeaders([{ name: "x-status", value: "0" }]);

/** Serves one socket, echoing each request body and sending a status in the trailers. */
function echo(socket: net.Socket): ServerConnection {
  const connection: ServerConnection = new ServerConnection({
    opened: (stream, headers) => echoStream(stream, headers),
    outputReady: () => setImmediate(write),
  });
  function write(): void {
    for (const chunk of connection.takeOutput()) socket.write(chunk);
    if (connection.isClosed) socket.end();
  }
  const receive = (bytes?: Uint8Array): void => {
    if (!connection.receive(bytes)) setImmediate(receive);
  };
  socket.on("data", receive);
  socket.on("close", () => connection.lost());
  socket.on("error", () => undefined);
  return connection;
}

function echoStream(stream: ServerStream, headers: readonly HeaderField[]) {
  const path = headers.find(({ name }) => name === ":path")?.value;
  const own = headers.filter(({ name }) => name.startsWith("x-"));
  const status = { name: ":status", value: "200" };
  const length = { name: "x-length", value: String(own[0]?.value.length) };
  if (path === "/headers") stream.sendHeaders(encodeHeaders([status, ...own]));
  else stream.sendHeaders(path === "/length" ? encodeHeaders([status, length]) : RESPONSE);
  return {
    data: (bytes: Uint8Array) => stream.sendData(bytes.slice()),
    ended: () => stream.sendTrailers(TRAILERS),
    cancelled: () => undefined,
    drained: () => undefined,
  };
}

interface Listening extends AsyncDisposable {
  readonly port: number;
  readonly connections: ServerConnection[];
}

async function listen(): Promise<Listening> {
  const connections: ServerConnection[] = [];
  const sockets = new Set<net.Socket>();
  const server = net.createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    connections.push(echo(socket));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  return {
    port: address.port,
    connections,
    [Symbol.asyncDispose]: () => {
      for (const socket of sockets) socket.destroy();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  };
}

interface Answer {
  readonly headers: http2.IncomingHttpHeaders;
  readonly body: Buffer;
  readonly trailers: http2.IncomingHttpHeaders;
}

function ask(session: http2.ClientHttp2Session, headers: http2.OutgoingHttpHeaders, body: Uint8Array): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = session.request({ ":method": "POST", ":path": "/echo", ...headers });
    const chunks: Buffer[] = [];
    let answered: http2.IncomingHttpHeaders = {};
    let trailers: http2.IncomingHttpHeaders = {};
    request.on("response", (fields) => (answered = fields));
    request.on("trailers", (fields) => (trailers = fields));
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("error", reject);
    request.on("end", () => resolve({ headers: answered, body: Buffer.concat(chunks), trailers }));
    request.end(body);
  });
}

async function connect(port: number, settings: http2.Settings = {}): Promise<http2.ClientHttp2Session> {
  const session = http2.connect(`http://127.0.0.1:${port}`, { settings });
  session.on("error", () => undefined);
  await new Promise((resolve) => session.once("connect", resolve));
  return session;
}

test("the server echoes many concurrent small and large requests intact", async () => {
  await using server = await listen();
  const session = await connect(server.port);
  const bodies = Array.from({ length: 200 }, (_, at) => Buffer.alloc(at % 10 === 0 ? 300_000 : at * 7, at));
  const answers = await Promise.all(bodies.map((body) => ask(session, {}, body)));
  for (const [at, { headers, body, trailers }] of answers.entries()) {
    assert.equal(headers[":status"], 200);
    assert.ok(body.equals(bodies[at] ?? Buffer.alloc(0)), `body ${at}`);
    assert.equal(trailers["x-status"], "0");
  }
  session.destroy();
});

test("a client with a small flow control window receives the whole response", async () => {
  await using server = await listen();
  const session = await connect(server.port, { initialWindowSize: 100 });
  const body = Buffer.alloc(50_000, 7);
  assert.ok((await ask(session, {}, body)).body.equals(body));
  session.destroy();
});

test("a client with a header table size of 0 can decode the responses", async () => {
  await using server = await listen();
  const session = await connect(server.port, { headerTableSize: 0 });
  for (const body of ["one", "two"]) assert.equal(String((await ask(session, {}, Buffer.from(body))).body), body);
  session.destroy();
});

test("header values with every printable character round-trip, with and without HPACK compression", async () => {
  await using server = await listen();
  const session = await connect(server.port);
  const printable = Array.from({ length: 94 }, (_, at) => String.fromCharCode(33 + at)).join("");
  for (let round = 0; round < 3; round++) {
    const own = { "x-all": printable, "x-digits": "0123456789".repeat(20), "x-round": `${round}` };
    const { headers } = await ask(session, { ":path": "/headers", ...own }, new Uint8Array(0));
    assert.deepEqual([headers["x-all"], headers["x-digits"], headers["x-round"]], Object.values(own));
  }
  session.destroy();
});

test("the server reassembles headers that span several frames", async () => {
  await using server = await listen();
  const session = await connect(server.port);
  const long = "long".repeat(7500);
  const { headers } = await ask(session, { ":path": "/length", "x-long": long }, new Uint8Array(0));
  assert.equal(headers["x-length"], String(long.length));
  session.destroy();
});

test("after GOAWAY, the server completes in-flight requests and closes the connection", async () => {
  await using server = await listen();
  const session = await connect(server.port);
  const request = session.request({ ":method": "POST", ":path": "/echo" });
  const body = new Promise<string>((resolve) => {
    let text = "";
    request.on("data", (chunk) => (text += chunk));
    request.on("end", () => resolve(text));
  });
  request.write("one ");
  await new Promise((resolve) => request.once("response", resolve));
  server.connections[0]?.goAway();
  const closed = new Promise((resolve) => session.once("close", resolve));
  request.end("two");
  assert.equal(await body, "one two");
  await closed;
});

const HELLO = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const SETTINGS = [0, 0, 0, 4, 0, 0, 0, 0, 0];

/** ":method POST", ":path /", ":scheme http". */
const REQUEST = [0x83, 0x84, 0x86];
const opened = (id: number) => [0, 0, 3, 1, 4, 0, id >> 16, (id >> 8) & 0xff, id & 0xff, ...REQUEST];
const reset = (id: number) => [0, 0, 4, 3, 0, 0, id >> 16, (id >> 8) & 0xff, id & 0xff, 0, 0, 0, 8];
const ids = (count: number) => Array.from({ length: count }, (_, at) => 2 * at + 1);

/** Returns a server connection that has already received the client's preface and settings. */
function greeted(options: Partial<ServerOptions> = {}): ServerConnection {
  const connection = new ServerConnection({ opened: () => SILENT, outputReady: () => undefined, ...options });
  connection.receive(Buffer.from(HELLO));
  connection.receive(Uint8Array.from(SETTINGS));
  connection.takeOutput();
  return connection;
}

const SILENT: StreamListener = {
  data: () => undefined,
  ended: () => undefined,
  cancelled: () => undefined,
  drained: () => undefined,
};

test("a rapid reset flood closes the connection, however the frames are batched", () => {
  const madeToReset = (id: number) => [...frame("WINDOW_UPDATE", id, uint32(0))];
  for (const ends of [reset, madeToReset])
    for (const framesAtOnce of [1, 500]) {
      const connection = greeted();
      const frames = ids(30_000).flatMap((id) => [opened(id), ends(id)]);
      for (let at = 0; at < frames.length && !connection.isClosed; at += framesAtOnce) {
        connection.receive(Uint8Array.from(frames.slice(at, at + framesAtOnce).flat()));
        connection.takeOutput();
      }
      assert.ok(connection.isClosed, `${ends.name}, ${framesAtOnce} frames at once`);
    }
});

test("the reset limit allows cancelling all open streams, and any number that received a response", () => {
  const unanswered = greeted();
  for (const id of ids(10_000)) unanswered.receive(Uint8Array.from(opened(id)));
  for (const id of ids(10_000)) unanswered.receive(Uint8Array.from(reset(id)));
  assert.ok(!unanswered.isClosed, "timeouts while there is no leader");
  const watches = greeted({
    opened: (stream) => {
      stream.sendHeaders(RESPONSE);
      return SILENT;
    },
  });
  for (const id of ids(30_000)) {
    watches.receive(Uint8Array.from([...opened(id), ...reset(id)]));
    watches.takeOutput();
  }
  assert.ok(!watches.isClosed, "watches that are opened and closed, forever");
});

test("a client that triggers control frames without reading them is disconnected", () => {
  const floods = {
    pings: frame("PING", 0, new Uint8Array(8)),
    settings: settings(),
    "data on a closed stream": frame("DATA", 1, []),
  };
  for (const [name, flood] of Object.entries(floods)) {
    const connection = greeted();
    connection.receive(Uint8Array.from([...opened(1), ...reset(1)]));
    const frames = Buffer.concat(Array.from({ length: 500 }, () => flood));
    for (let count = 0; count < 80 && !connection.isClosed; count++) connection.receive(frames);
    assert.ok(connection.isClosed, name);
    assert.ok(connection.outputBytes < 300_000, name);
  }
});

test("a header block is limited in size and in its number of CONTINUATION frames", () => {
  const begun = frame("HEADERS", 1, REQUEST.slice(0, 1));
  const floods = { long: frame("CONTINUATION", 1, new Uint8Array(16_384)), empty: frame("CONTINUATION", 1) };
  for (const [name, flood] of Object.entries(floods)) {
    const frames = Array.from({ length: name === "long" ? 4 : 64 }, () => flood);
    assert.deepEqual(new FrameClient().send(begun, ...frames.slice(1)), [], name);
    assert.deepEqual(new FrameClient().send(begun, ...frames), ["GOAWAY ENHANCE_YOUR_CALM"], name);
  }
});

test("applying SETTINGS does not iterate over the open streams", () => {
  let touched = 0;
  const connection = greeted({
    opened: (stream) => {
      for (const name of Object.keys(stream)) {
        const value: unknown = Reflect.get(stream, name);
        const get = (): unknown => {
          touched++;
          return value;
        };
        Object.defineProperty(stream, name, { get, set: get });
      }
      return SILENT;
    },
  });
  for (const id of ids(100)) connection.receive(Uint8Array.from(opened(id)));
  touched = 0;
  const windows = Array.from({ length: 200 }, (_, at) => [0, 4, 0, 1, 0, at]).flat();
  connection.receive(Uint8Array.from([0, windows.length >> 8, windows.length & 0xff, 4, 0, 0, 0, 0, 0, ...windows]));
  connection.takeOutput();
  assert.ok(!connection.isClosed);
  assert.equal(touched, 0);
});

test("the server refuses streams above its advertised concurrency limit", () => {
  const refusedStream = 7;
  const connection = greeted({ streamsMax: 3 });
  connection.receive(Uint8Array.from(ids(4).flatMap(opened)));
  const [frame] = connection.takeOutput();
  assert.deepEqual([...(frame ?? [])], [0, 0, 4, 3, 0, 0, 0, 0, 7, 0, 0, 0, refusedStream]);
});

test("the server handles at most 512 frames per receive call", () => {
  let handled = 0;
  const connection = greeted({
    opened: () => {
      handled++;
      return SILENT;
    },
  });
  const chunks: number[] = [];
  for (let isDone = connection.receive(Uint8Array.from(ids(3000).flatMap(opened))); ; isDone = connection.receive()) {
    chunks.push(handled);
    handled = 0;
    if (isDone) break;
  }
  assert.equal(
    chunks.reduce((sum, count) => sum + count),
    3000,
  );
  assert.ok(Math.max(...chunks) <= 512, String(chunks));
});

/** Returns the stream ID and length of each DATA frame in the next batch of output. */
function dataFrames(connection: ServerConnection): [stream: number, bytes: number][] {
  const bytes = Buffer.concat(connection.takeOutput());
  const frames: [number, number][] = [];
  for (let at = 0; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3))
    if (bytes[at + 3] === 0) frames.push([bytes.readUInt32BE(at + 5), bytes.readUIntBE(at, 3)]);
  return frames;
}

const WIDE_WINDOWS = [
  0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0x7f, 0xff, 0xff, 0xff, 0, 0, 4, 8, 0, 0, 0, 0, 0, 0x70, 0, 0, 0,
];

test("large responses are sent round-robin in chunks, and a small one overtakes them", () => {
  const streams: ServerStream[] = [];
  const connection = greeted({
    opened: (stream) => {
      streams.push(stream);
      return SILENT;
    },
  });
  connection.receive(Uint8Array.from([...WIDE_WINDOWS, ...ids(3).flatMap(opened)]));
  const [first, second, small] = streams;
  first?.sendData(new Uint8Array(5_000_000));
  second?.sendData(new Uint8Array(5_000_000));
  const before = dataFrames(connection);
  assert.deepEqual(
    before.slice(0, 4),
    [1, 3, 1, 3].map((id) => [id, 16_384]),
  );
  small?.sendData(new Uint8Array(100));
  const turns = [before, dataFrames(connection)];
  assert.deepEqual(turns[1]?.[0], [5, 100]);
  while (connection.queuedBytes > 0) turns.push(dataFrames(connection));
  const bytes = turns.map((frames) => frames.reduce((sum, [, length]) => sum + length, 0));
  assert.equal(
    bytes.reduce((sum, length) => sum + length),
    10_000_100,
  );
  assert.ok(Math.max(...bytes) < 300_000, String(bytes));
});

test("a stream blocked by flow control does not block others, and resumes when its window grows", () => {
  const streams: ServerStream[] = [];
  const connection = greeted({
    opened: (stream) => {
      streams.push(stream);
      return SILENT;
    },
  });
  const window = (bytes: number) => [0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0, 0, bytes >> 8, bytes & 0xff];
  connection.receive(Uint8Array.from([...WIDE_WINDOWS, ...window(10), ...ids(2).flatMap(opened)]));
  for (const stream of streams) stream.sendData(new Uint8Array(50));
  const sent = (): unknown => dataFrames(connection);
  assert.deepEqual(sent(), [
    [1, 10],
    [3, 10],
  ]);
  connection.receive(Uint8Array.from([0, 0, 4, 8, 0, 0, 0, 0, 3, 0, 0, 0, 5]));
  assert.deepEqual(sent(), [[3, 5]], "a window update for one stream");
  connection.receive(Uint8Array.from(window(20)));
  assert.deepEqual(
    sent(),
    [
      [1, 10],
      [3, 10],
    ],
    "a larger initial window for all",
  );
  connection.receive(Uint8Array.from([...window(0), ...window(15)]));
  assert.deepEqual(sent(), [], "a smaller initial window makes the stream windows negative");
  connection.receive(Uint8Array.from(window(21)));
  assert.deepEqual(sent(), [
    [1, 1],
    [3, 1],
  ]);
});

test("§6.8 a shutdown serves the streams that were opened before the client learned of it", () => {
  const served: number[] = [];
  const connection = greeted({
    opened({ id }) {
      served.push(id);
      return SILENT;
    },
  });
  const goAway = (...lastStream: number[]) => [0, 0, 8, 7, 0, 0, 0, 0, 0, ...lastStream, 0, 0, 0, 0];
  const ping = (flags: number) => [0, 0, 8, 6, flags, ...new Uint8Array(12)];
  const output = () => [...Buffer.concat(connection.takeOutput())];
  output();
  connection.announceShutdown();
  assert.deepEqual(output(), [...goAway(127, 255, 255, 255), ...ping(0)]);
  connection.receive(Uint8Array.from([...opened(1), ...ping(1)]));
  assert.deepEqual(output(), goAway(0, 0, 0, 1));
  connection.receive(Uint8Array.from(opened(3)));
  assert.deepEqual(served, [1]);
});

test("the server never throws on randomly corrupted input", () => {
  const seed = process.env["KEELSON_SEED"] ?? "1";
  console.log(`KEELSON_SEED=${seed}`);
  const prng = new Prng(seed);
  const open = [0, 0, 3, 1, 4, 0, 0, 0, 1, 0x83, 0x84, 0x86];
  const sent = [...Buffer.from(HELLO), ...SETTINGS, ...open, 0, 0, 4, 0, 1, 0, 0, 0, 1, 1, 2, 3, 4, ...SETTINGS];
  for (let round = 0; round < 3000; round++) {
    const bytes = Uint8Array.from(sent);
    const damage = prng.integer({ from: 1, to: 6 });
    for (let at = 0; at < damage; at++) {
      bytes[prng.integer({ from: 24, to: bytes.length - 1 })] = prng.integer({ from: 0, to: 255 });
    }
    const connection = new ServerConnection({ opened: echoStream, outputReady: () => undefined });
    for (let at = 0; at < bytes.length;) {
      const to = at + prng.integer({ from: 1, to: bytes.length });
      connection.receive(bytes.slice(at, to));
      connection.takeOutput();
      at = to;
    }
    connection.lost();
  }
});
