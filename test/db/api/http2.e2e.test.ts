// Tests the JSON gateway and the HTTP endpoints over HTTP/2. They must behave as over HTTP/1.1, on the same port.

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import tls from "node:tls";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { ApiServer, createApiHost, type HttpRequest, type HttpResponse } from "../../../src/db/api/index.ts";
import { selfSigned } from "../../../src/server/certificates/index.ts";
import { framesIn } from "../../support/http2-frames.ts";
import { memberInMemory, type ServedMember, serveMember } from "../../support/memory-host.ts";

interface Asked {
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

interface Answer {
  readonly status: number;
  readonly type: string | null;
  readonly kept: string | null;
  readonly body: string;
}

class Http2Client implements Disposable {
  readonly #session: http2.ClientHttp2Session;

  constructor({ address }: ServedMember, settings: http2.Settings = {}) {
    // Node.js 26.0 drops responses while its own unsent data exceeds this limit, in MB.
    this.#session = http2.connect(`http://${address}`, { settings, maxSessionMemory: 1000 });
    this.#session.on("error", () => undefined);
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
  }

  open({ method = "GET", path, headers }: Asked): http2.ClientHttp2Stream {
    return this.#session.request({ ":method": method, ":path": path, ...headers }, { endStream: false });
  }

  async ask(asked: Asked): Promise<Answer> {
    const stream = this.open(asked);
    stream.end(asked.body);
    const [headers] = (await once(stream, "response")) as [Readonly<Record<string, string>>];
    const { ":status": status, "content-type": type = null, "x-kept": kept = null } = headers;
    return { status: Number(status), type, kept, body: await text(stream) };
  }
}

async function askOverHttp1({ address }: ServedMember, { path, ...init }: Asked): Promise<Answer> {
  const response = await fetch(`http://${address}${path}`, { ...init, ...(init.body === undefined && { body: null }) });
  const { status, headers } = response;
  return { status, type: headers.get("content-type"), kept: headers.get("x-kept"), body: await response.text() };
}

/** An HTTP handler that echoes the request. */
async function repeat(request: HttpRequest, response: HttpResponse): Promise<void> {
  const { method, url, headers } = request;
  const told = {
    method,
    url,
    host: headers.host,
    cookie: headers.cookie,
    own: headers["x-own"],
    body: await text(request),
  };
  response.setHeader("X-Kept", ["a", "b"]);
  response.writeHead(203, { "Content-Type": "text/plain", connection: "close" }).end(JSON.stringify(told));
}

const KEY = { key: "YQ==", value: "MQ==" };

test("the HTTP endpoints return the same responses over HTTP/2 and HTTP/1.1", async () => {
  await using served = await serveMember({
    serveHttp: repeat,
    admitHttp: ({ headers }, response) => {
      if (headers["x-foreign"] === undefined) return true;
      response.writeHead(421).end("no\n");
      return false;
    },
  });
  using client = new Http2Client(served);
  const requests: readonly Asked[] = [
    { method: "POST", path: "/v3/kv/range", body: JSON.stringify(KEY) },
    { method: "POST", path: "/v3/kv/range", body: "{}" },
    { method: "POST", path: "/v3/kv/put", body: JSON.stringify({ ...KEY, value: "A".repeat(3_000_000) }) },
    { method: "POST", path: "/v3/kv/nothing" },
    { path: "/v3/kv/range" },
    { path: "/health?a=b", headers: { cookie: "a=1; b=2", "x-own": "é" } },
    { method: "POST", path: "/other", body: "x".repeat(300_000) },
    { method: "HEAD", path: "/health" },
    { path: "/health", headers: { "x-foreign": "1" } },
  ];
  for (const request of requests)
    assert.deepEqual(
      await client.ask(request),
      await askOverHttp1(served, request),
      JSON.stringify(request).slice(0, 80),
    );
});

test("an early HTTP/2 response lets the client finish its upload, but does not wait for an endless body", async () => {
  await using served = await serveMember();
  using client = new Http2Client(served);
  const body = Buffer.alloc(3_000_000, "x");
  const upload = client.open({ method: "POST", path: "/nothing", headers: { "content-length": String(body.length) } });
  upload.end(body);
  assert.equal(await text(upload), "404 page not found\n");
  assert.ok(upload.writableFinished);
  const stopped = client.open({ method: "POST", path: "/nothing", headers: { "content-length": "9" } });
  await once(stopped, "response");
  stopped.end("x");
  assert.equal(await text(stopped), "404 page not found\n");
  const endless = client.open({ method: "POST", path: "/nothing" });
  endless.write("x");
  assert.equal(await text(endless), "404 page not found\n");
});

test("an HTTP/2 request with Expect: 100-continue receives status 100 and can send its body", async () => {
  await using served = await serveMember();
  using client = new Http2Client(served);
  const stream = client.open({ method: "POST", path: "/v3/kv/put", headers: { expect: "100-continue" } });
  await once(stream, "continue");
  stream.end(JSON.stringify(KEY));
  assert.match(await text(stream), /"revision":"2"/);
});

test("a write after the end of an HTTP/2 response is reported to the observer", async () => {
  const failed = Promise.withResolvers<unknown>();
  await using served = await serveMember({
    serveHttp: (_request, response) => {
      response.end("all");
      response.write("more");
    },
    observer: { failed: (error) => failed.resolve(error) },
  });
  using client = new Http2Client(served);
  const stream = client.open({ path: "/" });
  stream.on("error", () => undefined);
  assert.match(String(await failed.promise), /write after end/);
});

test("a JSON watch over HTTP/2 accepts further requests while it streams events", async () => {
  await using served = await serveMember();
  using client = new Http2Client(served);
  const watch = client.open({ method: "POST", path: "/v3/watch" });
  const lines = linesOf(watch);
  watch.write('{"create_request":{"key":"YQ=="}}');
  assert.equal((await lines.next()).value?.["created"], true);
  await client.ask({ method: "POST", path: "/v3/kv/put", body: JSON.stringify(KEY) });
  assert.match(JSON.stringify((await lines.next()).value), /"events":\[\{"kv":\{"key":"YQ=="/);
  watch.write('{"create_request":{"key":"Yg==","watch_id":"5"}}');
  assert.equal((await lines.next()).value?.["watch_id"], "5");
  watch.end('{"cancel_request":{"watch_id":"5"}}');
  assert.equal((await lines.next()).value?.["canceled"], true);
});

async function* linesOf(stream: http2.ClientHttp2Stream): AsyncGenerator<Record<string, unknown>, void, undefined> {
  let rest = "";
  for await (const piece of stream) {
    rest += String(piece);
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      yield (JSON.parse(rest.slice(0, end)) as { result: Record<string, unknown> }).result;
      rest = rest.slice(end + 1);
    }
  }
}

test("an HTTP/2 reset or disconnect cancels the request, and a destroyed response resets the stream", async () => {
  let [begun, bodyFailed, closed] = [
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
  ];
  await using served = await serveMember({
    serveHttp: async (request, response) => {
      if (request.url === "/cut-off") {
        response.write("part");
        response.destroy();
        return;
      }
      response.on("close", () => closed.resolve());
      begun.resolve();
      await text(request).catch(() => bodyFailed.resolve());
    },
  });
  using client = new Http2Client(served);
  const cutOff = client.open({ path: "/cut-off" });
  await assert.rejects(text(cutOff));
  assert.equal(cutOff.rstCode, http2.constants.NGHTTP2_INTERNAL_ERROR);
  const leave: readonly ((stream: http2.ClientHttp2Stream) => void)[] = [
    (stream) => stream.close(http2.constants.NGHTTP2_CANCEL),
    () => client[Symbol.dispose](),
  ];
  for (const leaves of leave) {
    [begun, bodyFailed, closed] = [Promise.withResolvers(), Promise.withResolvers(), Promise.withResolvers()];
    const stream = client.open({ method: "POST", path: "/" });
    stream.on("error", () => undefined);
    await begun.promise;
    leaves(stream);
    await Promise.all([closed.promise, bodyFailed.promise]);
  }
});

test("HTTP/2 flow control applies backpressure to both responses and request bodies", async () => {
  const chunk = Buffer.alloc(50_000, "x");
  let writes = 0;
  const reads = Promise.withResolvers<void>();
  await using served = await serveMember({
    serveHttp: async (request, response) => {
      if (request.method === "POST") {
        await reads.promise;
        response.end(String((await text(request)).length));
        return;
      }
      for (; writes < 100; writes++) if (!response.write(chunk)) await once(response, "drain");
      response.end();
    },
  });
  using client = new Http2Client(served, { initialWindowSize: 1000 });
  const slow = client.open({ path: "/" });
  await once(slow, "response");
  const other = await client.ask({ path: "/v3/kv/range" });
  assert.deepEqual([other.status, writes < 10], [405, true], "other requests are served meanwhile");
  assert.equal((await text(slow)).length, 5_000_000);

  const upload = client.open({ method: "POST", path: "/" });
  upload.end(Buffer.alloc(5_000_000, "y"));
  assert.equal((await client.ask({ path: "/v3/kv/range" })).status, 405);
  assert.ok(upload.writableLength > 0, "the server hasn't read the whole body");
  reads.resolve();
  assert.equal(await text(upload), "5000000");
});

test("unfinished JSON request bodies over HTTP/2 cannot exhaust the server's memory", async () => {
  await using served = await serveMember();
  const refusal = Promise.withResolvers<unknown>();
  using client = new Http2Client(served);
  const beginning = Buffer.from(`{"key":"${"A".repeat(4_000_000)}`);
  for (let count = 0; count < 80; count++) {
    const stream = client.open({ method: "POST", path: "/v3/kv/put" });
    stream.on("error", () => undefined);
    stream.on("response", (headers) => refusal.resolve(headers[":status"]));
    stream.write(beginning);
  }
  assert.equal(await refusal.promise, 429);
});

test("a TLS client that negotiates h2 and then sends HTTP/1.1 gets a protocol error", async () => {
  const credentials = await selfSigned({ name: "member", hosts: ["127.0.0.1"], days: 1 });
  await using hosted = await memberInMemory();
  const server = new ApiServer({ host: createApiHost(systemClock), member: hosted.member });
  const listener = tls.createServer({ ...credentials, ALPNProtocols: ["h2"] }, (socket) => server.accept(socket));
  listener.listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address() as AddressInfo;
  const client = tls.connect({ host: "127.0.0.1", port, ca: credentials.cert, ALPNProtocols: ["h2"] });
  client.write("GET / HTTP/1.1\r\n\r\n");
  const frames = framesIn(Buffer.concat(await client.toArray()));
  assert.equal(frames.at(-1), "GOAWAY PROTOCOL_ERROR");
  listener.close();
  await server.close({ graceMs: 100 });
});
