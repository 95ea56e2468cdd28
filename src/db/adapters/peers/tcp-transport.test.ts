// Sending messages, the addresses of peers, listening and closing.
import assert from "node:assert/strict";
import http from "node:http";
import net from "node:net";
import path from "node:path";
import test, { type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  chunk,
  connected,
  heartbeat,
  LOCALHOST,
  NOWHERE,
  start,
  VOTE,
} from "../../../../test/db/adapters/transports.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { encodeFrame } from "./frames.ts";
import { writeHelloAnswer } from "./hello.ts";
import { type PeerSockets, TCP_SOCKETS } from "./sockets.ts";

test("TcpTransport delivers messages intact and in order in both directions, and counts them", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(
    new Map([
      ["a", [a.url]],
      ["b", [b.url]],
    ]),
  );
  b.transport.setPeers(
    new Map([
      ["a", [a.url]],
      ["b", [b.url]],
    ]),
  );
  await connected(a, "b");
  await connected(b, "a");
  const sent = Array.from({ length: 500 }, (_, round) => heartbeat("a", "b", round, round * 40));
  for (let from = 0; from < 500; from += 50) a.transport.send(sent.slice(from, from + 50));
  b.transport.send([{ type: "TimeoutNow", from: "b", to: "a", term: 3 }]);
  await eventually("everything arrives", () => b.received.length === 500 && a.received.length === 1);
  assert.deepEqual(a.received, [{ type: "TimeoutNow", from: "b", to: "a", term: 3 }]);
  assert.deepEqual(
    b.received.map((message) => message.type === "AppendEntries" && message.round),
    sent.map((_, round) => round),
  );
  const counted = a.transport.statistics().get("b");
  assert.equal(counted?.sentMessages, 500);
  assert.ok((counted?.sentBytes ?? 0) > 500 * 499 * 20);
  assert.equal(b.transport.statistics().get("a")?.receivedMessages, 500);
});

test("a new peer connection is logged with etcd's message, which startup scripts wait for", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  b.transport.setPeers(new Map([["a", [a.url]]]));
  await connected(a, "b");
  assert.match(a.log.join("\n"), /established TCP streaming connection with remote peer/);
});

test("members on one machine can use Unix sockets", async (t) => {
  const directory = temporaryDirectory();
  const socketFile = path.join(directory, "b.sock");
  const [a, b] = [await start(t, "a"), await start(t, "b", { listen: [{ host: "", port: 0, socketFile }] })];
  a.transport.setPeers(new Map([["b", [`unix://${socketFile}`]]]));
  await connected(a, "b");
  a.transport.send([heartbeat("a", "b", 1)]);
  await eventually("it arrives", () => b.received.length === 1);
});

test("TcpTransport drops and counts undeliverable messages, and reconnects to a restarted peer", async (t) => {
  const a = await start(t, "a");
  const first = await start(t, "b");
  const port = first.transport.addresses[0]?.port ?? 0;
  a.transport.setPeers(new Map([["b", [first.url]]]));
  a.transport.send([heartbeat("a", "nobody", 1)]);
  assert.equal(a.transport.statistics().get("nobody")?.droppedMessages, 1);
  await connected(a, "b");
  first.transport.close();
  await eventually("the loss is noticed", () => a.transport.activeSince("b") === undefined);
  a.transport.send([VOTE]);
  assert.ok((a.transport.statistics().get("b")?.droppedMessages ?? 0) >= 1);
  assert.match(a.log.join("\n"), /lost the connection to peer b: /);
  const again = await start(t, "b", { listen: [{ host: LOCALHOST, port }] });
  await connected(a, "b");
  a.transport.send([heartbeat("a", "b", 2)]);
  await eventually("a message arrives", () => again.received.length > 0);
});

/** Dials a peer with sockets that all fail, and asserts that each lane retries after every interval. */
async function requireAttempts(t: TestContext, intervalMs: number, open: PeerSockets["connect"]): Promise<void> {
  const attempts: Promise<unknown>[] = [];
  const connect: PeerSockets["connect"] = (address, ready) => {
    const socket = open(address, ready);
    attempts.push(new Promise((resolve) => socket.on("close", resolve)));
    return socket;
  };
  const a = await start(t, "a", { sockets: { ...TCP_SOCKETS, connect } });
  t.mock.timers.enable({ apis: ["setTimeout"] });
  a.transport.setPeers(new Map([["b", [NOWHERE]]]));
  for (let round = 0; round < 6; round++) {
    assert.equal((await Promise.all(attempts.splice(0))).length, 2, "one for each lane");
    t.mock.timers.tick(intervalMs);
  }
}

test("after ECONNREFUSED, a peer is redialed at least every 100 ms", (t) =>
  requireAttempts(t, 100, TCP_SOCKETS.connect));

test("an unreachable peer is redialed at least every 300 ms", (t) =>
  requireAttempts(t, 300, () => new net.Socket().destroy(new Error("connect EHOSTUNREACH"))));

test("setPeers can change a peer's address and remove the peer", async (t) => {
  const [a, old, moved] = [await start(t, "a"), await start(t, "b"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [old.url]]]));
  await connected(a, "b");
  a.transport.setPeers(new Map([["b", [moved.url]]]));
  await eventually("messages reach the new place", () => {
    a.transport.send([heartbeat("a", "b", 1)]);
    return moved.received.length > 0;
  });
  a.transport.setPeers(new Map());
  assert.equal(a.transport.activeSince("b"), undefined);
});

test("a peer with several addresses is reached at the one that accepts connections", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:1`, b.url]]]));
  await connected(a, "b");
});

test("messages that exceed the peer send queue limit are dropped and counted", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  await connected(a, "b");
  const message = chunk("a", "b", 0);
  a.transport.send(Array.from({ length: 1100 }, () => message));
  const dropped = a.transport.statistics().get("b")?.droppedMessages ?? 0;
  assert.ok(dropped > 0 && dropped < 100, String(dropped));
});

test("an HTTP connection to the peer port goes to onHttp, or is closed if there is no handler", async (t) => {
  const server = http.createServer((request, response) => response.end(`you asked for ${request.url}`));
  const a = await start(t, "a", { onHttp: (socket) => server.emit("connection", socket) });
  const answer = await fetch(`${a.url}/members`);
  assert.equal(await answer.text(), "you asked for /members");
  server.closeAllConnections();
  const b = await start(t, "b");
  await assert.rejects(fetch(`${b.url}/members`));
});

test("listening on a peer address that is in use fails with a one-line ListenError", async (t) => {
  const a = await start(t, "a");
  const port = a.transport.addresses[0]?.port ?? 0;
  await assert.rejects(start(t, "b", { listen: [{ host: LOCALHOST, port }] }), {
    name: "ListenError",
    message: `cannot listen on 127.0.0.1:${port} for peers: the address is already in use`,
  });
});

test("TcpTransport.close leaks no socket or timer if a handshake response arrives at the same time", async (t) => {
  const greeted = Promise.withResolvers<net.Socket>();
  const peer = net.createServer((socket) => socket.once("data", () => greeted.resolve(socket)));
  await new Promise<void>((resolve) => peer.listen(0, LOCALHOST, resolve));
  t.after(() => peer.close());
  const address = peer.address();
  assert.ok(typeof address === "object" && address !== null);
  const timers = (): number => process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;
  const before = timers();
  const a = await start(t, "a");
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:${address.port}`]]]));
  const socket = await greeted.promise;
  const closed = new Promise((resolve) => socket.on("error", () => undefined).on("close", resolve));
  a.transport.close();
  socket.write(encodeFrame((writer) => writeHelloAnswer(writer, { version: 1 })));
  await closed;
  await sleep(10);
  assert.ok(timers() <= before); // a timer from an earlier test may have expired meanwhile
});
