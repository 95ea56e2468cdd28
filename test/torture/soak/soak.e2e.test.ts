// Runs a short soak test, and tests that its checkers detect injected violations.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeenEvent } from "../../../src/lab/full/judges/events.ts";
import { Contents } from "./contents.ts";
import { History } from "./history.ts";
import { soak } from "./run.ts";
import { summary } from "./summary.ts";
import { Writes } from "./writes.ts";

const put = (revision: number, key: string, value = "v"): SeenEvent => ({ type: "put", revision, key, value });

test("the soak checker detects lost writes, duplicate writes and rejected writes that were applied", () => {
  const found: string[] = [];
  const writes = new Writes((what) => found.push(what));
  for (const mark of ["good", "late", "lost", "twice", "refused", "elsewhere"]) writes.sent(mark);
  writes.acknowledged("good", 2);
  writes.seen("good", 2);
  writes.unknown("late");
  writes.seen("late", 3);
  assert.deepEqual([found, writes.lost()], [[], []]);
  writes.acknowledged("lost", 4);
  assert.equal(writes.lost().length, 1);
  writes.seen("twice", 5);
  writes.acknowledged("twice", 5);
  writes.seen("twice", 6);
  writes.refused("refused");
  writes.seen("refused", 7);
  writes.acknowledged("elsewhere", 8);
  writes.seen("elsewhere", 9);
  assert.deepEqual(
    found.map((what) => what.split(" ")[0]),
    ["twice", "refused", "elsewhere"],
  );
});

test("the soak checker detects duplicate, reordered and missing watch events", () => {
  const told = (...events: readonly SeenEvent[]): readonly string[] => {
    const found: string[] = [];
    const history = new History({ watchers: 2, onEvent: () => {}, onViolation: (what) => found.push(what) });
    for (let revision = 2; revision < 3000; revision++)
      for (const watcher of [0, 1]) history.tell(watcher, put(revision, "k"));
    for (const event of [put(3000, "a"), put(3000, "b"), put(3001, "a")]) history.tell(0, event);
    for (const event of events) history.tell(1, event);
    return found;
  };
  assert.deepEqual(told(put(3000, "a"), put(3000, "b"), put(3001, "a"), put(3002, "a")), []);
  assert.equal(told(put(3000, "b")).length, 1);
  assert.equal(told(put(3000, "a"), put(3000, "a")).length, 1);
  assert.equal(told(put(3000, "a"), put(3000, "b"), put(3001, "a"), put(3001, "a")).length, 1);
  assert.equal(told(put(3000, "a"), put(3000, "b"), put(3001, "a"), put(2999, "a")).length, 1);
});

test("the soak checker detects a lost update, a partial transaction and a write with a stale fencing token", () => {
  const found: string[] = [];
  const contents = new Contents((what) => found.push(what));
  const events = [
    ...[put(2, "counter/1", "1 a"), put(3, "counter/1", "2 b"), put(4, "account/1", "-5 c"), put(4, "account/2", "5")],
    ...[put(5, "guarded/1", "7 d"), put(6, "guarded/1", "7 e"), put(7, "lock/1/abc", "whatever")],
  ];
  for (const event of events) contents.apply(event);
  assert.deepEqual(found, []);
  contents.apply(put(8, "counter/1", "2 f"));
  contents.apply(put(9, "guarded/1", "6 g"));
  contents.apply(put(10, "account/1", "0 h"));
  contents.apply(put(11, "own/1", "0 i"));
  assert.equal(found.length, 3, found.join("\n"));
});

test("clients keep their data, locks and watches while members are killed, paused and partitioned", {
  timeout: 280_000,
}, async (t) => {
  const options = {
    product: "keelson",
    seconds: 20,
    programs: 50,
    seed: Number(process.env["KEELSON_SEED"] ?? 21), // this seed starts by pausing and killing a leader
  } as const;
  const result = await soak(options);
  const text = summary(result, options);
  for (const line of text.split("\n")) t.diagnostic(line);
  assert.deepEqual(result.violations, [], text);
  if (process.env["KEELSON_SEED"] === undefined) assert.ok(result.faults.stops > 0 && result.faults.kills > 0, text);
  assert.ok(result.writes.acknowledged > 0 && result.programs.locks > 0 && result.events > 0, text);
});
