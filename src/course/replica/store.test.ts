import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type Command, CourseStore, decodeCommand, encodeCommand } from "./store.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20260718);

test("CourseStore returns the latest value, or an empty string for an unknown key", () => {
  const store = new CourseStore();
  store.apply(put("K", "1"));
  store.apply(put("K", "2"));
  assert.equal(store.get("K"), "2");
  assert.equal(store.get("L"), "");
  assert.equal(store.get("constructor"), "");
});

test("CourseStore deduplicates puts by MID", () => {
  const store = new CourseStore();
  assert.deepEqual(
    [store.apply(put("K", "1")), store.apply(put("K", "2")), store.apply(put("K", "1"))],
    [true, true, false],
  );
  assert.equal(store.get("K"), "2");
  assert.deepEqual([store.hasApplied("K=1"), store.hasApplied("K=3")], [true, false]);
});

test("CourseStore applies a get without changing the value", () => {
  const store = new CourseStore();
  store.apply(put("K", "1"));
  assert.equal(store.apply({ client: "0015", MID: "get", key: "K" }), true);
  assert.deepEqual([store.get("K"), store.hasApplied("get")], ["1", true]);
});

test("a put or a get with arbitrary characters round-trips through its encoding", async () => {
  const text = fc.string({ unit: "binary" });
  const command = fc.record(
    { client: text, MID: text, key: text, value: text },
    { noNullPrototype: true, requiredKeys: ["client", "MID", "key"] },
  );
  await fc.assert(
    fc.property(command, (sent) => assert.deepEqual(decodeCommand(encodeCommand(sent)), sent)),
    { seed },
  );
});

function put(key: string, value: string): Command {
  return { client: "0015", MID: `${key}=${value}`, key, value };
}
