import assert from "node:assert/strict";
import { once } from "node:events";
import type http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import test from "node:test";
import { createHttpServer } from "./http-server.ts";

/** Sends `bytes` to the server on a new connection, and resolves with everything received until it closes. */
async function answerTo(server: http.Server, bytes: string): Promise<string> {
  // Wait for the request, because a timeout that closes a socket with unread bytes would reset the connection.
  const listener = net.createServer((socket) => {
    socket.once("data", (request) => {
      socket.pause().unshift(request);
      server.emit("connection", socket);
      socket.resume();
    });
  });
  listener.listen(0, "127.0.0.1").unref();
  await once(listener, "listening");
  const address = listener.address();
  assert.ok(typeof address === "object" && address !== null);
  const client = net.connect(address.port, "127.0.0.1");
  client.write(bytes);
  const answer = await text(client);
  server.close();
  listener.close();
  return answer;
}

test("the HTTP server applies the header timeout to sockets that were accepted elsewhere", async () => {
  const server = createHttpServer((_, response) => response.end(), { headersMsMax: 50 });
  assert.match(await answerTo(server, "GET / HTTP/1.1\r\nHost: a\r\n"), /^HTTP\/1.1 408 /);
});

test("an internal error in an HTTP handler closes the connection and is reported", async () => {
  const broken = new TypeError("oh");
  const fail = (): never => {
    throw broken;
  };
  for (const serve of [fail, async () => fail()]) {
    const failures: unknown[] = [];
    const server = createHttpServer(serve, { failed: (error) => failures.push(error) });
    assert.equal(await answerTo(server, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"), "");
    assert.deepEqual(failures, [broken]);
  }
});

test("the HTTP server has no keep-alive timeout for idle connections", () => {
  const server = createHttpServer(() => undefined);
  assert.equal(server.keepAliveTimeout, 0);
  server.close();
});
