import assert from "node:assert/strict";
import { test } from "node:test";
import { memberInMemory } from "../../../../test/support/memory-host.ts";
import type { Clock } from "../../../base/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { byPeriod, byRevisions, startAutoCompaction } from "./auto-compaction.ts";

test("by revisions: the last ones are kept", () => {
  const policy = byRevisions(100);
  assert.deepEqual([policy(5), policy(100), policy(101), policy(1000)], [0, 0, 1, 900]);
});

test("by period: the revision of a period ago", () => {
  const policy = byPeriod(3);
  assert.deepEqual([10, 20, 20, 40, 50, 50].map(policy), [0, 0, 0, 10, 20, 20]);
});

test("the history is compacted while authentication is on", async (t) => {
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
    startAutoCompaction(member, { setting, clock: { ...systemClock, every }, log: { info: write, warn: write } });
  });
  const [everyMs, check] = every.mock.calls[0]?.arguments ?? assert.fail("no timer was started");
  assert.equal(everyMs, 300_000);
  check();
  assert.deepEqual(await logged, [{ revision: 3 }, "compacted the revision history"]);
  assert.equal(member.watchable.store.compactRevision, 3);
});
