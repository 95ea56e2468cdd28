import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualNetwork } from "./network.ts";
import { VirtualProcess } from "./process.ts";
import { runUntilDone } from "./run-seed.ts";
import { VirtualTcp } from "./tcp.ts";
import { RunTimeline } from "./timeline.ts";

/** Starts a server that listens on port 1, and connects a client to `port`. */
function connect(port = 1) {
  const timeline = new RunTimeline("1", undefined);
  const tcp = new VirtualTcp(new VirtualNetwork(timeline));
  const start = (name: string) => new VirtualProcess(timeline, { name, kind: "app" }).incarnation;
  const server = start("server");
  const reads: string[] = [];
  const events: string[] = [];
  tcp.listen(server, 1, (accepted) => accepted.on("data", (bytes) => reads.push(`${bytes}`)));
  const socket = tcp.connect(start("client"), { host: "server", port, labels: () => [] });
  socket.resume().on("end", () => events.push("end"));
  socket.on("error", (error) => events.push(Object(error).code));
  const settle = () =>
    runUntilDone(timeline, { isDone: () => timeline.queue.length === 0, limitMs: 60_000, subject: "it" });
  return { server, socket, reads, events, settle };
}

test("virtual TCP delivers bytes in order, but splits and merges writes", async () => {
  const { socket, reads, settle } = connect();
  const writes = Array.from({ length: 300 }, (_, at) => `${1000 + at}`);
  for (const text of writes) socket.write(text);
  await settle();
  assert.equal(reads.join(""), writes.join(""));
  assert.ok(reads.some(({ length }) => length < 4));
  assert.ok(reads.some(({ length }) => length > 4));
});

test("connecting to a closed virtual port fails with ECONNREFUSED", async () => {
  const { events, settle } = connect(2);
  await settle();
  assert.deepEqual(events, ["ECONNREFUSED"]);
});

test("killing a simulated process closes its connections", async () => {
  const { server, events, settle } = connect();
  await settle();
  server.kill();
  await settle();
  assert.deepEqual(events, ["end"]);
});

test("a half-open connection to a dead machine is reset only by the next write", async () => {
  const { server, socket, events, settle } = connect();
  await settle();
  server.hasVanished = true;
  server.kill();
  await settle();
  assert.deepEqual(events, []);
  socket.write("hello");
  await settle();
  assert.deepEqual(events, ["ECONNRESET"]);
});
