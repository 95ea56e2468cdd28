import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { Client } from "../client.ts";
import { unreached } from "./unreached.ts";

test("a connection failure is classified by its error code and address, not by its message", () => {
  const obstacleOf = (cause: object) => unreached("h:1", new Error("ENOTFOUND", { cause })).obstacle;
  assert.equal(obstacleOf({ code: "ECONNREFUSED", address: "127.0.0.2" }), "refused-locally");
  assert.equal(obstacleOf({ code: "ECONNREFUSED", address: "::1" }), "refused-locally");
  assert.equal(obstacleOf({ code: "ECONNREFUSED", address: "192.0.2.1" }), "refused");
  assert.equal(obstacleOf({ code: "EHOSTUNREACH" }), "silent");
  assert.equal(obstacleOf({ code: "EPROTO" }), "other");
  assert.equal(unreached("h:1", Object.assign(new Error(), { code: "EAI_AGAIN" })).obstacle, "unknown-host");
  assert.deepEqual(unreached("h:1"), { endpoint: "h:1", reason: "no connection in time", obstacle: "silent" });
});

test("every call waiting for a connection receives the cause of the connection failure", async (t) => {
  const server = createServer((socket) => {
    socket.on("error", () => undefined); // the client may reset the connection
    socket.resume().end("HTTP/1.1 400 Bad Request\r\n\r\n");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  await using client = new Client({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] });
  await Promise.all(["a", "b"].map((key) => assert.rejects(client.get(key), { obstacles: ["not-http2"] })));
});
