// Tests the urgent and bulk connections to a peer with saturated links, dead connections and unreachable peers.
import assert from "node:assert/strict";
import test from "node:test";
import {
  bothLanes,
  chunk,
  heartbeat,
  LOCALHOST,
  NOWHERE,
  narrowLinkTo,
  proxyTo,
  start,
  VOTE,
} from "../../../../test/db/adapters/transports.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { LANES } from "./hello.ts";

for (const isCallable of [true, false]) {
  const peer = isCallable ? "a peer" : "a peer that can't be dialed";
  test(`on a saturated link to ${peer}, heartbeats and votes overtake entries, without disconnects`, async (t) => {
    const [a, b] = [await start(t, "a", { pingIntervalMs: 20 }), await start(t, "b", { pingIntervalMs: 20 })];
    a.transport.setPeers(new Map([["b", [isCallable ? await narrowLinkTo(t, b) : NOWHERE]]]));
    if (!isCallable) b.transport.setPeers(new Map([["a", [await narrowLinkTo(t, a)]]]));
    await bothLanes(a, b);
    const forwarded = { from: "a", to: "b", term: 1, incarnation: 1, batch: 1, proposals: [] };
    // This exceeds the kernel's buffers, and takes many ping intervals to send.
    const bulk = [heartbeat("a", "b", 1, 16_000_000), chunk("a", "b", 0), heartbeat("a", "b", 2)];
    a.transport.send([...bulk, { type: "ProposalsForwarded", ...forwarded }]);
    a.transport.send([{ ...heartbeat("a", "b", 3), mayOvertake: true }, VOTE]);
    const hangUps = () => [...a.log, ...b.log].filter((line) => /^(lost|closed) the connection/.test(line));
    await eventually("everything arrives", () => b.received.length === 6 || hangUps().length > 0);
    assert.deepEqual(hangUps(), []);
    assert.deepEqual(
      b.received.map((message) => (message.type === "AppendEntries" ? message.round : message.type)),
      [3, "RequestVoteResponse", 1, "StoreChunk", 2, "ProposalsForwarded"],
    );
  });
}

test("entries sent over the peer's incoming connection stay in order when the peer can be dialed again", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [NOWHERE]]]));
  b.transport.setPeers(new Map([["a", [await narrowLinkTo(t, a)]]]));
  await bothLanes(a, b);
  a.transport.send([heartbeat("a", "b", 0, 4_000_000)]);
  a.transport.setPeers(new Map([["b", [b.url]]]));
  let last = 0;
  await eventually("the entry arrives", () => {
    a.transport.send([heartbeat("a", "b", ++last)]);
    return b.received.length > 0;
  });
  assert.equal(b.received[0]?.type === "AppendEntries" && b.received[0].round, 0);
});

test("a member that cannot be dialed receives all messages over the connections that it opened", async (t) => {
  const [a, hidden] = [await start(t, "a"), await start(t, "b")];
  a.transport.setPeers(new Map([["b", [`http://${LOCALHOST}:1`]]]));
  hidden.transport.setPeers(new Map([["a", [a.url]]]));
  await eventually("both can send", () =>
    [a, hidden].every((member, at) => member.transport.activeSince("ba"[at] ?? "")),
  );
  await bothLanes(a, hidden);
  a.transport.send([heartbeat("a", "b", 1, 100_000), chunk("a", "b", 1)]);
  hidden.transport.send([heartbeat("b", "a", 2)]);
  await eventually("both hear each other", () => hidden.received.length === 2 && a.received.length === 1);
  assert.deepEqual(
    hidden.received.map(({ type, from, to }) => [type, from, to]),
    [
      ["AppendEntries", "a", "b"],
      ["StoreChunk", "a", "b"],
    ],
  );
  hidden.transport.close();
  await eventually("the loss is noticed", () => a.transport.activeSince("b") === undefined);
});

test("the transport measures the round-trip time and disconnects an unresponsive peer", async (t) => {
  const trips: number[] = [];
  const a = await start(t, "a", { pingIntervalMs: 20, onRoundTrip: (_, seconds) => trips.push(seconds) });
  const b = await start(t, "b");
  a.transport.setPeers(new Map([["b", [b.url]]]));
  await eventually("three round trips", () => trips.length >= 3);
  assert.ok(trips.every((seconds) => seconds >= 0 && seconds < 60));
  // The proxy forwards b's handshake and then nothing else, like a paused or partitioned member.
  const silent = await proxyTo(t, b, (caller) => (bytes, { to }) => {
    if (to !== caller || caller.bytesWritten === 0) to.write(bytes);
  });
  a.transport.setPeers(new Map([["b", [silent]]]));
  await eventually("the silence is noticed", () => a.log.some((line) => line.includes("stopped responding")));
});

test("a bulk connection that stalls on a large packet is replaced, and the urgent connection stays open", async (t) => {
  const [a, b] = [await start(t, "a", { pingIntervalMs: 50 }), await start(t, "b")];
  const blackHole = await proxyTo(t, b, () => {
    let isStuck = false;
    return (bytes, { to }) => {
      isStuck ||= bytes.length > 10_000;
      if (!isStuck) to.write(bytes);
    };
  });
  a.transport.setPeers(new Map([["b", [blackHole]]]));
  await bothLanes(a, b);
  const since = a.transport.activeSince("b");
  a.transport.send([heartbeat("a", "b", 1, 20_000)]);
  await eventually("an append behind the entry arrives", () => {
    a.transport.send([heartbeat("a", "b", 2)]);
    return b.received.length > 0;
  });
  assert.deepEqual(b.received[0], heartbeat("a", "b", 2));
  assert.equal(a.transport.activeSince("b"), since);
  assert.match(a.log.join("\n"), /stopped responding on the connection for entries/);
});

test("an empty AppendEntries uses the urgent connection while the bulk connection is down", async (t) => {
  const [a, b] = [await start(t, "a"), await start(t, "b")];
  const urgentOnly = await proxyTo(t, b, (caller) => (bytes, { from, to }) => {
    const isBulkHello = from === caller && to.bytesWritten === 0 && bytes.at(-1) === LANES.indexOf("bulk");
    if (isBulkHello) from.destroy();
    else to.write(bytes);
  });
  a.transport.setPeers(new Map([["b", [urgentOnly]]]));
  await eventually("an append arrives", () => {
    a.transport.send([heartbeat("a", "b", 1, 100), heartbeat("a", "b", 2)]);
    return b.received.length > 0;
  });
  assert.deepEqual(b.received[0], heartbeat("a", "b", 2));
});
