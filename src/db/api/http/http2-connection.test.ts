import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import net from "node:net";
import test from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import grpc from "@grpc/grpc-js";
import { eventually } from "../../../../test/support/eventually.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import {
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  WatchRequestSchema,
  WatchResponseSchema,
} from "../../../protocol/etcd/proto/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { createApiHost } from "../host.ts";
import { ClientMemory } from "../memory/index.ts";
import type { BoundMethod, Call } from "../service.ts";
import type { HttpRequest, HttpResponse } from "./http-exchange.ts";
import { Http2Connection, type Http2Options } from "./http2-connection.ts";

const MESSAGE_BYTES_MAX = 100_000;
/** The events that the handlers have recorded during the current test. */
let log: string[] = [];

const put = {
  path: "/test.KV/Put",
  service: "test.KV",
  name: "Put",
  input: PutRequestSchema,
  output: PutResponseSchema,
  isRepeatable: false,
  kind: "unary",
  handle: (request, call) => {
    const { key, value } = request as unknown as { key: Uint8Array; value: Uint8Array };
    const text = Buffer.from(key).toString();
    if (text === "refuse") throw new RpcError("failed-precondition", "etcdserver: 100 % no, naïvely");
    if (text === "crash") throw new TypeError("oh");
    if (text === "metadata") return { header: { revision: BigInt(call.metadata("x-number") ?? "0") } };
    if (text === "never") {
      log.push("begun");
      return new Promise(() => call.onCancel(() => log.push("cancelled")));
    }
    return Promise.resolve({ header: { revision: BigInt(value.length) } });
  },
} as const satisfies BoundMethod;

const get = {
  ...put,
  path: "/test.KV/Get",
  name: "Get",
  input: RangeRequestSchema,
  output: RangeResponseSchema,
  isRepeatable: true,
  handle: async (request: object, { memory }: Call) => {
    const { limit } = request as { limit: bigint };
    await memory?.waitFor(Number(limit));
    return { kvs: [{ value: new Uint8Array(Number(limit)) }] };
  },
} as const satisfies BoundMethod;

const count = {
  ...put,
  path: "/test.KV/Count",
  name: "Count",
  input: RangeRequestSchema,
  output: RangeResponseSchema,
  kind: "server_stream",
  handle: async (request, responses) => {
    const { limit } = request as unknown as { limit: bigint };
    for (let at = 1n; at <= limit; at++) {
      if (!responses.writable) log.push("full");
      await responses.drain();
      responses.send({ count: at, kvs: [{ value: new Uint8Array(10_000) }] });
    }
  },
} as const satisfies BoundMethod;

const echo = {
  ...put,
  path: "/test.KV/Echo",
  name: "Echo",
  input: WatchRequestSchema,
  output: WatchResponseSchema,
  kind: "bidi_stream",
  handle: async (requests, responses, call) => {
    call.onCancel(() => log.push("cancelled"));
    for await (const request of requests) {
      const { requestUnion } = request as unknown as { requestUnion: { value: { watchId: bigint } } };
      responses.send({ watchId: requestUnion.value.watchId });
    }
  },
} as const satisfies BoundMethod;

function notFound(_request: HttpRequest, response: HttpResponse): void {
  response.writeHead(404).end();
}

interface Served extends AsyncDisposable {
  readonly client: grpc.Client;
  readonly port: number;
  readonly statuses: number[];
  readonly connections: Http2Connection[];
}

async function serve(options: Partial<Http2Options> = {}): Promise<Served> {
  log = [];
  const statuses: number[] = [];
  const connections: Http2Connection[] = [];
  const methods = new Map<string, BoundMethod>([put, get, count, echo].map((method) => [method.path, method]));
  const server = net.createServer((socket) => {
    const observer = { handled: (_: BoundMethod, status: number) => statuses.push(status) };
    const common = {
      host: createApiHost(systemClock),
      methods,
      messageBytesMax: MESSAGE_BYTES_MAX,
      observer,
      memory: new ClientMemory(systemClock),
      serveHttp: notFound,
      headersMsMax: 10_000,
    };
    connections.push(new Http2Connection(socket, { ...common, ...options }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  const client = new grpc.Client(`127.0.0.1:${address.port}`, grpc.credentials.createInsecure());
  return {
    client,
    port: address.port,
    statuses,
    connections,
    [Symbol.asyncDispose]: () => {
      client.close();
      for (const connection of connections) connection.destroy();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  };
}

const text = (value: string) => Buffer.from(value);
const encodePut = (value: { key: Uint8Array; value?: Uint8Array }) =>
  Buffer.from(toBinary(PutRequestSchema, create(PutRequestSchema, value)));

function callPut(
  client: grpc.Client,
  key: string,
  {
    value = new Uint8Array(0),
    metadata = new grpc.Metadata(),
    deadline,
    path = put.path,
  }: {
    value?: Uint8Array;
    metadata?: grpc.Metadata;
    deadline?: Date;
    path?: string;
  } = {},
): Promise<bigint | undefined> {
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(
      path,
      encodePut,
      (bytes: Buffer) => fromBinary(PutResponseSchema, bytes),
      { key: text(key), value },
      metadata,
      deadline === undefined ? {} : { deadline },
      (error, response) => (error === null ? resolve(response?.header?.revision) : reject(error)),
    );
  });
}

test("the gRPC server handles 100 concurrent unary calls of various sizes", async () => {
  await using server = await serve();
  const sizes = Array.from({ length: 100 }, (_, at) => at * 900);
  const answers = await Promise.all(sizes.map((size) => callPut(server.client, "k", { value: new Uint8Array(size) })));
  assert.deepEqual(answers, sizes.map(BigInt));
  assert.deepEqual(new Set(server.statuses), new Set([0]));
});

test("gRPC metadata reaches the handler", async () => {
  await using server = await serve();
  const metadata = new grpc.Metadata();
  metadata.set("x-number", "42");
  assert.equal(await callPut(server.client, "metadata", { metadata }), 42n);
});

test("an RpcError keeps its code and non-ASCII message, and an unexpected error becomes UNKNOWN", async () => {
  await using server = await serve();
  await assert.rejects(callPut(server.client, "refuse"), { code: 9, details: "etcdserver: 100 % no, naïvely" });
  await assert.rejects(callPut(server.client, "crash"), { code: 2, details: "oh" });
  assert.equal(await callPut(server.client, "k"), 0n, "the connection is still usable");
});

test("unknown methods, unknown services and oversized messages get the same errors as in grpc-go", async () => {
  await using server = await serve();
  const { client } = server;
  const wrong = (path: string) => callPut(client, "k", { path });
  await assert.rejects(wrong("/test.KV/Nothing"), { code: 12, details: "unknown method Nothing for service test.KV" });
  await assert.rejects(wrong("/test.Nothing/Put"), { code: 12, details: "unknown service test.Nothing" });
  await assert.rejects(wrong("/test"), { code: 12, details: 'malformed method name: "/test"' });
  const details = /^grpc: received message larger than max \(2000\d\d vs\. 100000\)$/;
  await assert.rejects(callPut(client, "k", { value: new Uint8Array(200_000) }), { code: 8, details });
  assert.equal(await callPut(client, "k"), 0n, "the connection is still usable");
});

test("a gRPC handler is cancelled when the deadline expires or the client cancels", async () => {
  await using server = await serve();
  const untilLogged = async (word: string, times: number): Promise<void> => {
    await eventually("the handler has logged it", () => log.filter((line) => line === word).length >= times);
  };
  // On a slow machine the deadline can pass before the call has reached the handler.
  while (!log.includes("begun"))
    await assert.rejects(callPut(server.client, "never", { deadline: new Date(Date.now() + 100) }), { code: 4 });
  await untilLogged("cancelled", 1);
  const call = server.client.makeUnaryRequest(
    put.path,
    encodePut,
    (bytes: Buffer) => bytes,
    { key: text("never") },
    () => {},
  );
  await untilLogged("begun", 2);
  call.cancel();
  await untilLogged("cancelled", 2);
});

test("a server stream applies backpressure for a slow client and loses no messages", async () => {
  await using server = await serve();
  const encode = (limit: number) =>
    Buffer.from(toBinary(RangeRequestSchema, create(RangeRequestSchema, { limit: BigInt(limit) })));
  const decode = (bytes: Buffer) => fromBinary(RangeResponseSchema, bytes).count;
  const call = server.client.makeServerStreamRequest(count.path, encode, decode, 300);
  const seen: bigint[] = [];
  for await (const value of call) {
    if (seen.length === 0) await new Promise((resolve) => setTimeout(resolve, 100));
    seen.push(value);
  }
  assert.deepEqual(
    seen,
    Array.from({ length: 300 }, (_, at) => BigInt(at + 1)),
  );
  assert.ok(log.includes("full"), "the responses exceeded the flow control window");
});

/** Requests `count` responses of `bytes` each, with a flow control window of 0 so that none can be delivered yet. */
function askMany(port: number, { count: calls, bytes }: { readonly count: number; readonly bytes: number }) {
  const session = http2.connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 0 } });
  const body = toBinary(RangeRequestSchema, create(RangeRequestSchema, { limit: BigInt(bytes) }));
  const frame = Buffer.concat([Buffer.from([0, 0, 0, 0, body.length]), body]);
  const streams = Array.from({ length: calls }, () => {
    const headers = { ":method": "POST", ":path": get.path, "content-type": "application/grpc" };
    const stream = session.request(headers);
    stream.on("error", () => undefined);
    stream.end(frame);
    return stream;
  });
  return { session, streams };
}

test("reads are deferred while the client has too many unread responses, and resume when it catches up", async () => {
  const memory = new ClientMemory(systemClock, { sharedBytes: 1_000_000, bytesMax: 2_000_000 });
  let unreadMax = 0;
  const add = memory.add.bind(memory);
  memory.add = (kind, bytes) => {
    add(kind, bytes);
    unreadMax = Math.max(unreadMax, memory.total.unread);
  };
  await using served = await serve({ memory });
  const { session, streams } = askMany(served.port, { count: 300, bytes: 50_000 });
  await once(session, "remoteSettings");
  assert.equal(await callPut(served.client, "k"), 0n, "others are served");
  session.settings({ initialWindowSize: 100_000 });
  session.setLocalWindowSize(2 ** 30);
  const received = await Promise.all(
    streams.map(async (stream) => {
      let bytes = 0;
      for await (const piece of stream) bytes += (piece as Buffer).length;
      return bytes;
    }),
  );
  assert.ok(received.every((bytes) => bytes > 50_000));
  assert.ok(unreadMax < 700_000, `${unreadMax} bytes were unread`);
  session.destroy();
});

test("incomplete requests are rejected when they exceed the share of their connection", async () => {
  const memory = new ClientMemory(systemClock, { sharedBytes: 500_000, bytesMax: 1_000_000 });
  await using served = await serve({ memory });
  const session = http2.connect(`http://127.0.0.1:${served.port}`);
  session.on("error", () => undefined);
  const rejected = Promise.withResolvers<http2.IncomingHttpHeaders>();
  const unfinished = Buffer.concat([Buffer.from([0, 0, 1, 0x80, 0]), Buffer.alloc(90_000)]);
  for (let count = 0; count < 20; count++) {
    const headers = { ":method": "POST", ":path": put.path, "content-type": "application/grpc" };
    session
      .request(headers)
      .on("error", () => undefined)
      .on("response", rejected.resolve)
      .write(unfinished);
  }
  assert.equal((await rejected.promise)["grpc-message"], "etcdserver: too many requests");
  assert.ok(memory.bytes <= 600_000, `${memory.bytes} bytes are held`);
  assert.equal(await callPut(served.client, "k"), 0n, "others are served");
  session.destroy();
});

test("a bidirectional stream responds to each message and ends when the client half-closes", async () => {
  await using server = await serve();
  const encode = (watchId: number) =>
    Buffer.from(
      toBinary(
        WatchRequestSchema,
        create(WatchRequestSchema, { requestUnion: { case: "cancelRequest", value: { watchId: BigInt(watchId) } } }),
      ),
    );
  const decode = (bytes: Buffer) => fromBinary(WatchResponseSchema, bytes).watchId;
  const call = server.client.makeBidiStreamRequest(echo.path, encode, decode);
  const seen: bigint[] = [];
  const ended = new Promise<void>((resolve, reject) => call.on("end", resolve).on("error", reject));
  call.on("data", (value: bigint) => {
    seen.push(value);
    if (value === 20n) call.end();
    else call.write(Number(value) + 1);
  });
  call.write(1);
  await ended;
  assert.equal(seen.length, 20);
  const second = server.client.makeBidiStreamRequest(echo.path, encode, decode);
  second.on("error", () => undefined);
  second.write(1);
  await new Promise((resolve) => second.once("data", resolve));
  second.cancel();
  await eventually("the handler is cancelled", () => log.includes("cancelled"));
});

test("a graceful HTTP/2 shutdown lets open calls finish", async () => {
  await using server = await serve();
  const encode = (watchId: number) =>
    Buffer.from(
      toBinary(
        WatchRequestSchema,
        create(WatchRequestSchema, { requestUnion: { case: "cancelRequest", value: { watchId: BigInt(watchId) } } }),
      ),
    );
  const call = server.client.makeBidiStreamRequest(
    echo.path,
    encode,
    (bytes: Buffer) => fromBinary(WatchResponseSchema, bytes).watchId,
  );
  call.write(1);
  await new Promise((resolve) => call.once("data", resolve));
  server.connections[0]?.close();
  call.write(2);
  assert.equal(await new Promise((resolve) => call.once("data", resolve)), 2n);
  call.end();
  await new Promise((resolve) => call.once("end", resolve));
});

/** Sends a request with a raw HTTP/2 client and returns the first header block of the response. */
async function askRaw(port: number, headers: http2.OutgoingHttpHeaders): Promise<http2.IncomingHttpHeaders> {
  const session = http2.connect(`http://127.0.0.1:${port}`);
  const request = session.request({ ":method": "POST", ":path": put.path, ...headers });
  request.on("error", () => undefined);
  request.end();
  const answer = await new Promise<http2.IncomingHttpHeaders>((resolve) => request.once("response", resolve));
  session.destroy();
  return answer;
}

test("a grpc-message that quotes a long non-ASCII request header is truncated", async () => {
  await using server = await serve();
  const long = "\u00e9".repeat(8000);
  const type = { "content-type": "application/grpc" };
  const unknown = await askRaw(server.port, { ...type, ":path": `/${long}` });
  assert.equal(unknown["grpc-status"], "12");
  const message = String(unknown["grpc-message"]);
  assert.ok(message.startsWith('malformed method name: "/%C3%A9%C3%A9') && message.endsWith("%C3%A9"));
  assert.ok(message.length > 4000 && message.length <= 4096, String(message.length));
  const compressed = await askRaw(server.port, { ...type, "grpc-encoding": long });
  assert.equal(compressed["grpc-status"], "12");
  assert.equal(await callPut(server.client, "k"), 0n, "the server is still running");
});

test("an internal error closes only the affected client's HTTP/2 connection", async () => {
  const failures: unknown[] = [];
  const broken = new TypeError("oh");
  const started = ({ name }: BoundMethod): void => {
    if (name === "Get") throw broken;
  };
  await using server = await serve({ observer: { started, failed: (error) => failures.push(error) } });
  assert.equal(await callPut(server.client, "k"), 0n);
  const session = http2.connect(`http://127.0.0.1:${server.port}`);
  const closed = once(session, "close");
  session.on("error", () => undefined);
  const headers = { ":method": "POST", ":path": get.path, "content-type": "application/grpc" };
  session.request(headers).on("error", () => undefined);
  await closed;
  assert.deepEqual(failures, [broken]);
  assert.equal(await callPut(server.client, "k"), 0n, "the other client's connection is still usable");
});

test("non-gRPC requests go to the HTTP handler, and an unsupported grpc-encoding is rejected", async () => {
  await using server = await serve();
  const ask = (headers: http2.OutgoingHttpHeaders) => askRaw(server.port, headers);
  assert.equal((await ask({ "content-type": "text/plain" }))[":status"], 404);
  assert.equal((await ask({ ":method": "GET", "content-type": "application/grpc" }))[":status"], 404);
  const compressed = await ask({ "content-type": "application/grpc+proto", "grpc-encoding": "gzip" });
  assert.equal(compressed["grpc-status"], "12");
  assert.match(String(compressed["grpc-message"]), /not installed for grpc-encoding "gzip"/);
  assert.equal((await ask({ "content-type": "application/grpc" }))["grpc-status"], "13", "no message at all");
});

test("malformed protobuf is rejected with grpc-go's error texts for unary and streaming calls", async () => {
  await using server = await serve();
  const bad = Buffer.from([0x0a, 9]);
  const same = (bytes: Buffer) => bytes;
  const unary = new Promise((resolve) => server.client.makeUnaryRequest(put.path, same, same, bad, resolve));
  await assert.rejects(Promise.reject(await unary), {
    code: 13,
    details: "grpc: error unmarshalling request: unexpected EOF",
  });
  const stream = server.client.makeBidiStreamRequest(echo.path, same, same);
  stream.write(bad);
  await assert.rejects(Promise.reject(await new Promise((resolve) => stream.on("error", resolve))), {
    code: 13,
    details: "grpc: failed to unmarshal the received message unexpected EOF",
  });
});
