// Tests the JSON gateway's streams over WebSocket. The client is Node's built-in WebSocket, which shares no code with
// our server.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { KV } from "../../../src/protocol/etcd/proto/index.ts";
import { type ServedMember, serveMember } from "../../support/memory-host.ts";
import { TestClient } from "./grpc-client.ts";
import { bytes } from "./text.ts";

interface Talk extends AsyncDisposable {
  send(request: object): void;
  /** The next message. */
  next(): Promise<Record<string, unknown>>;
  /** Resolves when the server has closed the connection. */
  readonly closed: Promise<unknown>;
}

async function connect({ address }: ServedMember, path: string, protocols: string[] = []): Promise<Talk> {
  const socket = new WebSocket(`ws://${address}${path}`, protocols);
  const received: string[] = [];
  let wake = (): void => undefined;
  socket.addEventListener("message", ({ data }) => {
    received.push(String(data));
    wake();
  });
  const closed = once(socket, "close");
  await once(socket, "open");
  assert.equal(socket.protocol, protocols[0] ?? "");
  return {
    closed,
    send: (request) => socket.send(JSON.stringify(request)),
    async next() {
      while (received.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      return JSON.parse(received.shift() ?? "") as Record<string, unknown>;
    },
    async [Symbol.asyncDispose]() {
      socket.close();
      await closed;
    },
  };
}

test("a WebSocket watch uses one message per request and one per response", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  {
    await using watch = await connect(served, "/v3/watch");
    watch.send({ create_request: { key: "YQ==" } });
    watch.send({ create_request: { key: "Yg==" } });
    const created = [await watch.next(), await watch.next()];
    assert.deepEqual(
      created.map(({ result }) => (result as Record<string, unknown>)["created"]),
      [true, true],
    );
    await client.call(KV, "put", { key: bytes("b"), value: bytes("line\nline") });
    const event = JSON.stringify(await watch.next());
    assert.match(event, /"watch_id":"1".*"key":"Yg==".*"value":"bGluZQpsaW5l"/);
    assert.equal(served.member.watchable.metrics().watchers, 2);
  }
  while (served.member.watchable.metrics().watchers > 0) await new Promise(setImmediate);
});

test("a WebSocket stream sends an error as a message and then closes", async () => {
  await using served = await serveMember();
  await using watch = await connect(served, "/v3beta/watch");
  watch.send({ create_request: [] });
  assert.match(JSON.stringify(await watch.next()), /^\{"error":\{"grpc_code":3,/);
  await watch.closed;
});

test("a browser can pass its token as a WebSocket subprotocol, because it cannot set headers", async () => {
  await using served = await serveMember();
  await using renewal = await connect(served, "/v3/lease/keepalive", ["Bearer", "abc.1"]);
  renewal.send({ ID: 5 });
  assert.match(JSON.stringify(await renewal.next()), /"ID":"5"/);
});

test("the server ignores unsupported Upgrade headers and rejects cross-origin WebSocket handshakes", async () => {
  await using served = await serveMember({
    serveHttp: (_, response) => void response.end("own"),
    admitHttp: ({ headers }, response) => {
      if (headers.origin === undefined) return true;
      response.writeHead(403).end();
      return false;
    },
  });
  const get = (path: string, headers: http.OutgoingHttpHeaders): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const request = http.get(`http://${served.address}${path}`, { headers, agent: false }, (response) => {
        response.resume().on("end", () => resolve(response.statusCode));
      });
      request.on("error", reject);
    });
  const upgrade = {
    connection: "Upgrade",
    "sec-websocket-version": "13",
    "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
  };
  assert.equal(await get("/metrics", { ...upgrade, upgrade: "h2c" }), 200);
  assert.equal(await get("/metrics", { ...upgrade, upgrade: "websocket" }), 200);
  assert.equal(await get("/v3/watch", { ...upgrade, upgrade: "websocket", origin: "http://evil.example" }), 403);
  assert.equal(await get("/v3/watch", { ...upgrade, upgrade: "websocket", "sec-websocket-key": "short" }), 400);
});

const HANDSHAKE = [
  ...["GET /v3/watch HTTP/1.1", "Host: 127.0.0.1", "Connection: Upgrade", "Upgrade: websocket"],
  ...["Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==", ""],
].join("\r\n");

function send({ address }: ServedMember, bytes: string): net.Socket {
  const socket = net.connect(Number(address.split(":")[1]), "127.0.0.1");
  socket.write(bytes, "latin1");
  return socket;
}

test("a WebSocket handshake with a body is treated as plain HTTP, and the server survives a mid-body reset", async () => {
  await using served = await serveMember();
  for (const body of ["Content-Length: 10\r\n\r\n12345", "Transfer-Encoding: chunked\r\n\r\n5\r\n123"]) {
    const socket = send(served, HANDSHAKE + body);
    assert.match(String(await once(socket, "data")), /^HTTP\/1.1 405 /);
    socket.resetAndDestroy();
  }
});

test("a WebSocket handshake pipelined behind a pending request closes the connection without a crash", async () => {
  await using served = await serveMember({ serveHttp: () => undefined });
  assert.equal(await text(send(served, `GET /slow HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n${HANDSHAKE}\r\n`)), "");
});

test("the server survives sending a response on a WebSocket that the client has closed", async () => {
  await using served = await serveMember();
  const request = '{"create_request":{}}';
  const frames = `\x81${String.fromCharCode(0x80 | request.length)}\0\0\0\0${request}\x88\x80\0\0\0\0`;
  assert.match(await text(send(served, `${HANDSHAKE}\r\n${frames}`)), /^HTTP\/1.1 101 /);
});

test("the server does not negotiate WebSocket compression (permessage-deflate)", async () => {
  await using served = await serveMember();
  const socket = send(served, `${HANDSHAKE}Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n`);
  const answer = String(await once(socket, "data"));
  socket.destroy();
  assert.match(answer, /^HTTP\/1.1 101 /);
  assert.doesNotMatch(answer, /deflate/);
});
