import assert from "node:assert/strict";
import { test } from "node:test";
import { Waiters } from "./waiters.ts";

test("Waiters settles a request with a value, an error or a timeout", async () => {
  const waiters = new Waiters<string>(100);
  const waits = [waiters.wait(1, 0), waiters.wait(2, 10), waiters.wait(3, 20)];
  const ends = Promise.allSettled(waits);
  waiters.resolve(2, "two");
  waiters.resolve(9, "nobody");
  waiters.expire(105, (id, startedAt) => new Error(`${id} since ${startedAt}`));
  assert.equal(waiters.size, 1);
  waiters.rejectAll(new Error("all"));
  assert.equal(waiters.size, 0);
  const texts = (await ends).map((end) => (end.status === "fulfilled" ? end.value : String(end.reason)));
  assert.deepEqual(texts, ["Error: 1 since 0", "two", "Error: all"]);
});
