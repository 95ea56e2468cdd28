import assert from "node:assert/strict";
import { test } from "node:test";
import { Backlog } from "./backlog.ts";

test("Backlog runs its tasks later and in order, without a flush", async () => {
  const backlog = new Backlog();
  const done: number[] = [];
  for (const task of [1, 2, 3]) backlog.add(() => done.push(task));
  assert.equal(done.length, 0);
  await new Promise<void>((resolve) => backlog.add(resolve));
  assert.deepEqual(done, [1, 2, 3]);
});

test("Backlog stays bounded during a flood", () => {
  const backlog = new Backlog();
  let done = 0;
  for (let added = 1; added <= 10_000; added++) {
    backlog.add(() => done++);
    assert.ok(added - done < 1_000);
  }
  backlog.flush();
  assert.equal(done, 10_000);
});
