// Tests the detection of a peer process that has exited.
import assert from "node:assert/strict";
import type net from "node:net";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { bothLanes, connected, heartbeat, narrowLinkTo, start, VOTE } from "../../../../test/db/adapters/transports.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { type PeerSockets, TCP_SOCKETS } from "./sockets.ts";

test("the transport detects that a peer has exited", async (t) => {
  const died: string[] = [];
  const [a, b] = [await start(t, "a", { onDied: (peer) => died.push(peer) }), await start(t, "b")];
  const both = new Map([
    ["a", [a.url]],
    ["b", [b.url]],
  ]);
  a.transport.setPeers(both);
  b.transport.setPeers(both);
  await connected(a, "b");
  await connected(b, "a");
  assert.deepEqual(died, []);
  assert.ok(Number.isFinite(a.transport.silentForMs("b")));
  b.transport.close();
  await eventually("the exit of b is detected", () => died.length > 0);
  assert.equal(a.transport.silentForMs("b"), undefined);
  assert.deepEqual(died, ["b"]);
});

test("the transport detects that a peer has exited after its address changed", async (t) => {
  const died: string[] = [];
  const a = await start(t, "a", { onDied: (peer) => died.push(peer) });
  const [before, moved] = [await start(t, "b"), await start(t, "b")];
  for (const b of [before, moved]) {
    a.transport.setPeers(new Map([["b", [b.url]]]));
    await eventually("a vote arrives", () => {
      a.transport.send([VOTE]);
      return b.received.length > 0;
    });
  }
  const failures = (): number => a.transport.statistics().get("b")?.sendFailures ?? 0;
  const failuresBefore = failures();
  moved.transport.close();
  await eventually("several connections are refused", () => died.length > 0 || failures() > failuresBefore + 10);
  assert.deepEqual(died, ["b"]);
});

test("repeated connection resets are not reported as a peer crash, but an exit is", async (t) => {
  const accepted: net.Socket[] = [];
  const sockets: PeerSockets = {
    ...TCP_SOCKETS,
    listen: (address, accept) =>
      TCP_SOCKETS.listen(address, (socket) => {
        accepted.push(socket);
        accept(socket);
      }),
  };
  const dead: string[] = [];
  const answering: string[] = [];
  const options = {
    sockets,
    onDied: (peer: string) => dead.push(peer),
    onRoundTrip: (peer: string) => answering.push(peer),
  };
  const [a, b] = [await start(t, "a", options), await start(t, "b", options)];
  a.transport.setPeers(new Map([["b", [b.url]]]));
  b.transport.setPeers(new Map([["a", [a.url]]]));
  const areConnectedSince = (time: number): boolean =>
    accepted.length >= 4 && [a.transport.activeSince("b"), b.transport.activeSince("a")].every((at = 0) => at > time);
  for (let [flaps, resetAt] = [0, 0]; ; flaps++) {
    await eventually("both are connected again", () => areConnectedSince(resetAt));
    if (flaps === 8) break;
    resetAt = performance.now();
    for (const socket of accepted.splice(0)) if (!socket.destroyed) socket.resetAndDestroy();
  }
  assert.deepEqual(dead, []);
  // A pong from b shows that a's outgoing connection is established, not just the incoming one.
  answering.length = 0;
  await eventually("b answers a ping", () => answering.includes("b"));
  b.transport.close();
  await eventually("the death is noticed", () => dead.length > 0);
  assert.deepEqual(dead, ["b"]);
});

test("in-flight entries from a crashed peer are discarded, so that it does not appear alive", async (t) => {
  const died: string[] = [];
  const [a, b] = [await start(t, "a"), await start(t, "b", { onDied: (peer) => died.push(peer) })];
  a.transport.setPeers(new Map([["b", [await narrowLinkTo(t, b)]]]));
  await bothLanes(a, b);
  b.transport.setPeers(new Map([["a", [a.url]]]));
  await connected(b, "a");
  a.transport.send(Array.from({ length: 200 }, (_, round) => heartbeat("a", "b", round, 60_000)));
  await eventually("entries are arriving", () => b.received.length > 0);
  a.transport.close();
  await eventually("the death is noticed", () => died.length > 0);
  const before = b.received.length;
  await sleep(20);
  assert.equal(b.received.length, before);
});
