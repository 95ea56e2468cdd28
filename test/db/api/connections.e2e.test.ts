// Misbehaving connections to the client port.

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { ApiServer, createApiHost } from "../../../src/db/api/index.ts";
import { memberInMemory, serveMember } from "../../support/memory-host.ts";

test("a connection that closed before it was accepted does not keep the server from closing", async () => {
  const port = net.createServer();
  port.listen(0, "127.0.0.1");
  await once(port, "listening");
  const address = port.address();
  assert.ok(address !== null && typeof address === "object");
  const probe = net.connect(address.port, address.address);
  const [socket]: net.Socket[] = await once(port, "connection");
  assert.ok(socket !== undefined);
  probe.destroy();
  socket.resume();
  await once(socket, "close");

  await using hosted = await memberInMemory();
  const server = new ApiServer({ host: createApiHost(systemClock), member: hosted.member });
  server.accept(socket);
  await server.close({ graceMs: 10 });
  port.close();
});

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const SETTINGS = "\0\0\0\x04\0\0\0\0\0";

test("the server disconnects clients with an incomplete handshake or headers, but keeps idle connections", async () => {
  await using served = await serveMember({ handshakeMsMax: 1000 });
  const [host, port] = served.address.split(":");
  const connect = (bytes: string): net.Socket => {
    const socket = net.connect(Number(port), host).resume();
    socket.write(bytes, "latin1");
    return socket;
  };
  const idle = connect(PREFACE + SETTINGS);
  const unfinishedHeaders = `${PREFACE}${SETTINGS}\0\0\x01\x01\0\0\0\0\x01\x83`;
  const silent = ["", "PRI", PREFACE, `${PREFACE}\0\0`, "GET / HTTP/1.1\r\n", unfinishedHeaders].map(connect);
  await Promise.all(silent.map((socket) => once(socket, "close")));
  const ping = "\0\0\x08\x06\0\0\0\0\0PINGPONG";
  idle.write(ping, "latin1");
  let received = "";
  for await (const bytes of idle) {
    received += bytes.toString("latin1");
    if (received.includes("PINGPONG")) break;
  }
  assert.match(received, /PINGPONG/);
});

const BODY = `{"key":"${"A".repeat(3_000_000)}`;
const WEB_SOCKET =
  "upgrade: websocket\r\nconnection: upgrade\r\nsec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==";

for (const [what, head] of [
  ["an HTTP request body", `POST /v3/kv/put HTTP/1.1\r\nhost: a\r\ncontent-length: ${2 * BODY.length}\r\n\r\n`],
  // The header of a text frame of 4,000,000 bytes, with an all-zero mask.
  [
    "a WebSocket message",
    `GET /v3/watch HTTP/1.1\r\nhost: a\r\n${WEB_SOCKET}\r\n\r\n\x81\xff\0\0\0\0\0\x3d\x09\0\0\0\0\0`,
  ],
]) {
  test(`clients that never finish ${what} cannot exhaust the server's memory`, async () => {
    await using served = await serveMember();
    const [host, port] = served.address.split(":");
    const sockets = Array.from({ length: 100 }, () => net.connect(Number(port), host).on("error", () => undefined));
    for (const socket of sockets) socket.write(head + BODY, "latin1");
    const refusal = (socket: net.Socket) =>
      new Promise((resolve) =>
        socket.on("close", resolve).on("data", (text) => text.includes(" 429 ") && resolve(text)),
      );
    await Promise.race(sockets.map(refusal));
    for (const socket of sockets) socket.destroy();
  });
}
