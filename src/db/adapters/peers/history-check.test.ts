// Transports with different history IDs reject each other.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { bothLanes, start, VOTE } from "../../../../test/db/adapters/transports.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { OTHER_HISTORY } from "./history-check.ts";
import type { TransportOptions } from "./tcp-transport.ts";

/** Starts members a and b, which call each other. The test may change `ids` at any time. */
async function pair(t: TestContext, ids: { a?: bigint; b?: bigint }, options: Partial<TransportOptions> = {}) {
  const a = await start(t, "a", { ...options, historyId: () => ids.a });
  const b = await start(t, "b", { ...options, historyId: () => ids.b });
  const urls = new Map(Object.entries({ a: [a.url], b: [b.url] }));
  for (const { transport } of [a, b]) transport.setPeers(urls);
  const bothLogWhy = () =>
    eventually("both log the reason", () => [a, b].every(({ log }) => log.join().includes(OTHER_HISTORY)));
  return { a, b, bothLogWhy };
}

test("members with the same history ID connect, and so does a member without one", async (t) => {
  for (const ids of [{ a: 1n, b: 1n }, { a: 1n }, { b: 1n }, {}]) {
    const { a, b } = await pair(t, ids);
    await bothLanes(a, b);
  }
});

test("members with different history IDs exchange no message, back off, and connect once the IDs agree", async (t) => {
  const ids = { a: 1n, b: 2n };
  const startMs = performance.now();
  const { a, b, bothLogWhy } = await pair(t, ids);
  await bothLogWhy();
  await eventually("a has retried", () => {
    a.transport.send([VOTE]);
    return (a.transport.statistics().get("b")?.sendFailures ?? 0) >= 10;
  });
  assert.ok(performance.now() - startMs > 400, "five attempts on each lane include four growing pauses");
  assert.deepEqual(b.received, []);
  ids.b = 1n;
  await eventually("a message arrives", () => {
    a.transport.send([VOTE]);
    return b.received.length > 0;
  });
});

test("a connection is closed if the members get different history IDs later", async (t) => {
  const ids: { a: bigint; b?: bigint } = { a: 1n };
  const { a, b, bothLogWhy } = await pair(t, ids, { pingIntervalMs: 100 });
  await bothLanes(a, b);
  ids.b = 2n;
  await bothLogWhy();
  await eventually("both are rejected", () => a.transport.isRejected("b") && b.transport.isRejected("a"));
});

test("a removal in another history is not reported to the member", async (t) => {
  let removals = 0;
  const refuses = () => ({ refusal: "the member was removed", reason: "removed" }) as const;
  const { bothLogWhy } = await pair(t, { a: 1n, b: 2n }, { refuses, onRemoved: () => void removals++ });
  await bothLogWhy();
  assert.equal(removals, 0);
});
