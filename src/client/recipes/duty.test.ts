// These tests use Node's own `AbortSignal.any`, which the tests in virtual time replace.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { compare } from "../kv/txn.ts";
import { hasSeenAbort, runDuty } from "./duty.ts";

const DUTIES: Record<string, [boolean, (signal: AbortSignal, abort: () => void) => unknown]> = {
  "ignores its signal": [false, (_, abort) => abort()],
  "polls a derived signal": [
    true,
    (signal, abort) => {
      const derived = AbortSignal.any([signal]);
      abort();
      assert.ok(derived.aborted);
    },
  ],
  "listens to a derived signal": [
    true,
    (signal, abort) => {
      const derived = AbortSignal.any([signal]);
      return Promise.all([once(derived, "abort"), abort()]);
    },
  ],
};

for (const [kind, [hasSeen, duty]] of Object.entries(DUTIES)) {
  test(`a duty that ${kind} has ${hasSeen ? "" : "not "}seen the abort`, async () => {
    const lock = new AbortController();
    const ownership = { lost: lock.signal, revision: 1, held: compare.version("lock", ">", 0) };
    const turn = await runDuty(
      async (turn) => {
        await duty(turn.signal, () => lock.abort());
        return turn;
      },
      ownership,
      undefined,
    );
    assert.equal(hasSeenAbort(turn), hasSeen);
  });
}
