import assert from "node:assert/strict";
import http from "node:http";
import { duplexPair } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HttpConnection } from "./http-connection.ts";

const GET = { method: "GET", path: "/", authorization: undefined, body: "" } as const;
const CHUNKED = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

/** The body that the client reads from a server that sends these parts, and then closes. */
async function bodyFrom(...parts: string[]): Promise<string> {
  const [client, server] = duplexPair({ allowHalfOpen: false });
  server.resume();
  const response = new Promise<string>((resolve) => {
    const fail = (error: Error) => resolve(`error: ${error.message}`);
    new HttpConnection(client.on("error", fail)).send(GET).then(({ body }) => resolve(`${body}`), fail);
  });
  for (const part of parts) await nextTurn(server.write(part));
  server.end();
  return response;
}

test("HttpConnection exchanges several requests with a node:http server on one connection", async () => {
  const [client, accepted] = duplexPair();
  const server = http.createServer(async (request, response) => {
    const echo = `${request.method} ${request.url} ${request.headers.authorization} ${await text(request)}`;
    if (request.method === "GET") response.writeHead(401, { "WWW-Authenticate": "a: b" }).write("chunked ");
    response.end(echo);
  });
  server.emit("connection", accepted);
  const connection = new HttpConnection(client);
  const first = await connection.send(GET);
  assert.deepEqual([first.status, first.headers.get("www-authenticate")], [401, "a: b"]);
  assert.equal(`${first.body}`, "chunked GET / undefined ");
  const second = await connection.send({ method: "POST", path: "/x?y=1", authorization: "K 1", body: "größe" });
  assert.equal(`${second.body}`, "POST /x?y=1 K 1 größe");
  await assert.rejects(connection.send({ ...GET, path: "/ HTTP/1.1\r\nx: y" }), /unescaped/);
  accepted.destroy();
});

test("HttpConnection reads a response that is split at any byte, and rejects a truncated response", async () => {
  const responses = [
    `${CHUNKED}2;x=y\r\nhe\r\n3\r\nllo\r\n0\r\nTrailer: 1\r\n\r\n`,
    "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",
  ];
  for (const whole of responses)
    for (let at = 1; at < whole.length; at++) {
      assert.equal(await bodyFrom(whole.slice(0, at), whole.slice(at)), "hello");
      assert.equal(await bodyFrom(whole.slice(0, at)), "error: the response is incomplete");
    }
});

test("HttpConnection reads a body without Content-Length until the connection closes", async () => {
  assert.equal(await bodyFrom("HTTP/1.0 200 OK\r\n\r\nhel", "lo"), "hello");
});

test("HttpConnection rejects malformed and oversized responses", async () => {
  const malformed = [
    "SSH-2.0\r\n\r\n",
    "HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
    "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
    `${CHUNKED}zz\r\n`,
    `${CHUNKED}1\r\nab\r\n`,
    "x".repeat(20_000),
  ];
  for (const response of malformed) assert.equal(await bodyFrom(response), "error: the response is not valid HTTP");
  assert.equal(await bodyFrom("HTTP/1.0 200 OK\r\n\r\n", "x".repeat(5e6)), "error: the response is too long");
});
