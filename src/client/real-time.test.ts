import assert from "node:assert/strict";
import { duplexPair } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Client } from "./index.ts";
import { RealDate, useClock } from "./real-time.ts";

const MINUTE_MS = 60_000;

test("useClock runs the dial timeout on a virtual clock, and restores the real clock afterwards", async (t) => {
  const realDate = Date;
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  {
    const virtual = { now: () => Date.now() };
    const timers = { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate };
    using _clock = useClock({ ...timers, performance: virtual, RealDate: virtual });
    const timeouts = { dialTimeoutMs: 59.5 * MINUTE_MS, requestTimeoutMs: 59.5 * MINUTE_MS };
    await using client = new Client({ endpoints: ["silent:2379"], dialer: () => duplexPair()[0], ...timeouts });
    let failedMs: number | undefined;
    const failed = assert.rejects(client.get("k"), { code: "unavailable" }).then(() => (failedMs = Date.now()));
    for (let minutes = 0; minutes < 120; minutes++) {
      await nextTurn();
      t.mock.timers.tick(MINUTE_MS);
    }
    assert.equal(failedMs, 60 * MINUTE_MS);
    await failed;
  }
  assert.equal(RealDate, realDate);
});
