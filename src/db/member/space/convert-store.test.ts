import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConversionLimits } from "../ports.ts";
import { type ConversionParts, convertStoreWhenDue } from "./convert-store.ts";

const MIB = 1024 * 1024;

/** A single member whose timers fire at once. `duringCopy` runs in each attempt, before its only batch. */
function singleMember({ sizeMib = 100, duringCopy = (_attempt: number): void => undefined }) {
  const stopping = new AbortController();
  const warnings: { error: string; retrySeconds: number }[] = [];
  const store = { unflushedBytes: 0, lease: () => undefined };
  let attempts = 0;
  const member = {
    storeFormat: "lmdb",
    clusterVersion: 7,
    leader: 1n,
    watchable: { store },
    cluster: { members: () => [1n] },
    status: () => ({ dbSizeInUse: sizeMib * MIB }),
    async convertStore({ beforeBatch }: ConversionLimits) {
      duringCopy(++attempts);
      beforeBatch();
      this.storeFormat = "sqlite";
    },
  };
  const after = (_ms: number, wake: () => void) => {
    const timer = setImmediate(wake);
    return { cancel: () => clearImmediate(timer) };
  };
  const parts = {
    member,
    config: { memory: { writeBytes: MIB } },
    clock: { now: () => 0, after },
    log: { info: () => undefined, warn: (fields: (typeof warnings)[number]) => warnings.push(fields) },
    signal: stopping.signal,
  };
  return { member, store, stopping, warnings, run: () => convertStoreWhenDue(parts as unknown as ConversionParts) };
}

test("a SQLite conversion that would delay writes is abandoned, and retried with a growing delay", async () => {
  const { member, store, warnings, run } = singleMember({
    duringCopy(attempt) {
      store.unflushedBytes = attempt <= 6 ? 0.9 * MIB : 0.5 * MIB;
    },
  });
  await run();
  assert.equal(member.storeFormat, "sqlite");
  assert.match(warnings[0]?.error ?? "", /too much data was written during the copy/);
  assert.deepEqual(
    warnings.map(({ retrySeconds }) => retrySeconds),
    [5, 10, 20, 40, 60, 60],
  );
});

test("a shutdown aborts the SQLite conversion of a large store, but not of a small one", async () => {
  for (const [sizeMib, format] of [
    [100, "lmdb"],
    [1, "sqlite"],
  ] as const) {
    const { member, stopping, warnings, run } = singleMember({ sizeMib, duringCopy: (): void => stopping.abort() });
    await run();
    assert.deepEqual([member.storeFormat, warnings], [format, []]);
  }
});
