import assert from "node:assert/strict";
import { test } from "node:test";
import * as timers from "node:timers";
import { type KeyValue, toBytes } from "../kv/key-value.ts";
import { useClock } from "../real-time.ts";
import { ConflictBackoff } from "./conflict.ts";
import type { KvClient } from "./recipe-client.ts";

test("prolonged conflicts on many keys cause one warning, which names the first key", async (t) => {
  let nowMs = 0;
  using _clock = useClock({ ...timers, performance: { now: () => nowMs }, RealDate: Date });
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const closedClient = { connection: { ended: AbortSignal.abort() } } as KvClient; // skips the pauses
  for (const keyText of ["first", "second"]) {
    const backoff = new ConflictBackoff(closedClient, "client.update", undefined);
    nowMs += 10_000;
    for (let conflict = 0; conflict < 5; conflict++)
      await backoff.pause([{ keyText, value: toBytes("1") } as KeyValue]);
  }
  assert.equal(mock.callCount(), 1);
  assert.match(String(mock.calls[0]?.arguments[0]), /reads "first"/);
});
