import assert from "node:assert/strict";
import { test } from "node:test";
import { memberInMemory } from "../../../../test/support/memory-host.ts";
import type { Clock } from "../../../base/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { byPeriod, byRevisions, startAutoCompaction } from "./auto-compaction.ts";

test("revision-based auto-compaction keeps the latest revisions", () => {
  const policy = byRevisions(100);
  assert.deepEqual([policy(5), policy(100), policy(101), policy(1000)], [0, 0, 1, 900]);
});

/**
 * Returns a function that simulates a startup with a retention of 1,000 ms and a fresh monotonic clock. Each startup
 * returns a function that evaluates the policy `ms` after that startup.
 */
function periodicStarts(): (wallMs: number) => (ms: number, revision: number) => number {
  let kept = "[]";
  const note = {
    read: () => JSON.parse(kept),
    write(samples: unknown) {
      kept = JSON.stringify(samples);
    },
  };
  return (wallMs) => {
    let now = 0;
    const policy = byPeriod({ periodMs: 1000, note, clock: { now: () => now, wallMs: () => wallMs + now } });
    return (ms, revision) => {
      now = ms;
      return policy(revision);
    };
  };
}

test("periodic auto-compaction chooses the revision from one period ago", () => {
  const check = periodicStarts()(0);
  const named = [check(0, 10), check(500, 20), check(999, 30), check(1000, 40), check(1500, 40), check(2200, 40)];
  assert.deepEqual(named, [0, 0, 0, 10, 20, 30]);
});

test("periodic auto-compaction works across short runs, but waits for a write or a check interval", () => {
  const start = periodicStarts();
  assert.equal(start(0)(0, 10), 0);
  assert.equal(start(600)(0, 20), 0);
  const third = start(1200);
  assert.deepEqual([third(0, 30), third(50, 30), third(60, 31)], [0, 0, 10]);
  const fourth = start(1700);
  assert.deepEqual([fourth(0, 31), fourth(100, 31)], [0, 20]);
});

test("setting the wall clock back delays periodic auto-compaction by at most one period", () => {
  const start = periodicStarts();
  start(1e9)(0, 10);
  const check = start(0);
  assert.deepEqual([check(999, 20), check(1000, 20)], [0, 10]);
});

test("auto-compaction works while authentication is enabled", async (t) => {
  await using hosted = await memberInMemory();
  const { member } = hosted;
  for (const change of [
    { type: "user-add", user: "root", passwordHash: undefined },
    { type: "user-grant", user: "root", role: "root" },
    { type: "enable", tokenKey: new Uint8Array(1) },
  ] as const)
    await member.changeUsers({ type: "auth", change, by: "cluster" });
  const put = { type: "put", request: { key: Buffer.from("a"), value: Buffer.from("") }, by: "cluster" } as const;
  for (let puts = 0; puts < 3; puts++) await member.execute(put);
  const every = t.mock.fn<Clock["every"]>(() => ({ cancel() {} }));
  const logged = new Promise<readonly unknown[]>((resolve) => {
    const write = (...line: unknown[]): void => resolve(line);
    const setting = { mode: "revision", revisions: 1 } as const;
    const notes = { read: () => undefined, write: () => Promise.resolve() };
    startAutoCompaction(member, {
      setting,
      notes,
      clock: { ...systemClock, every },
      log: { info: write, warn: write },
    });
  });
  const [everyMs, check] = every.mock.calls[0]?.arguments ?? assert.fail("no timer was started");
  assert.equal(everyMs, 300_000);
  check();
  assert.deepEqual(await logged, [{ revision: 3 }, "compacted the revision history"]);
  assert.equal(member.watchable.store.compactRevision, 3);
});

test("auto-compaction runs even if the member stops right after its first write", async () => {
  await using hosted = await memberInMemory({ config: { autoCompaction: { mode: "revision", revisions: 1 } } });
  for (let run = 1; run <= 3; run++) {
    await hosted.member.execute({ type: "put", request: { key: Buffer.from("a"), value: Buffer.from("") } });
    await hosted.stop();
    await hosted.start();
    assert.equal(hosted.member.watchable.store.compactRevision, run);
  }
});

test("a failed compaction causes a warning, unless the member is stopping", async (t) => {
  await using hosted = await memberInMemory();
  const { member } = hosted;
  await member.execute({ type: "put", request: { key: Buffer.from("a"), value: Buffer.from("") } });
  const failure = Promise.reject(new Error("server stopped"));
  t.mock.method(member, "execute", () => failure);
  for (const isStopping of [false, true]) {
    const every = t.mock.fn<Clock["every"]>(() => ({ cancel() {} }));
    const warn = t.mock.fn();
    const compaction = startAutoCompaction(member, {
      setting: { mode: "revision", revisions: 1 },
      notes: { read: () => undefined, write: () => Promise.resolve() },
      clock: { ...systemClock, every },
      log: { info() {}, warn },
    });
    every.mock.calls[0]?.arguments[1]();
    if (isStopping) compaction?.cancel();
    await assert.rejects(failure);
    assert.equal(warn.mock.callCount(), isStopping ? 0 : 1);
  }
});
