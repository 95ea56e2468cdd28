// Tests that SyncedWatchers finds each watcher's events without comparing every event with every watcher.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../base/index.ts";
import { bytesOf, textOf } from "../bytes.ts";
import { inRange } from "../key-index.ts";
import { ABSENT } from "../key-value.ts";
import type { KeyEvent } from "../requests.ts";
import { SyncedWatchers } from "./synced-watchers.ts";
import { type WatchFilter, wantsType } from "./watch.ts";

const eventOf = (key: string, type: KeyEvent["type"]): KeyEvent => ({ type, kv: { ...ABSENT, key: bytesOf(key) } });

test("SyncedWatchers gives each watcher exactly the events that match its range and filters, in order", () => {
  const prng = new Prng(1);
  const anyKey = (): string => prng.pick([..."abcdef"]);
  for (let round = 0; round < 500; round++) {
    const index = new SyncedWatchers<WatchFilter>();
    const watchers = Array.from({ length: 8 }, () => ({
      range: { from: anyKey(), to: prng.chance(0.3) ? undefined : anyKey() },
      request: { key: bytesOf(""), noPut: prng.chance(0.2), noDelete: prng.chance(0.2) },
    }));
    for (const watcher of watchers) index.add(watcher);
    const events = Array.from({ length: 1 + (round % 4) }, () =>
      eventOf(anyKey(), prng.pick(["put", "delete"] as const)),
    );
    const told = new Map<WatchFilter, readonly KeyEvent[]>();
    index.forMatching(events, (watcher, wanted) => told.set(watcher, wanted));
    for (const watcher of watchers) {
      const wanted = events.filter(
        ({ type, kv }) => inRange(watcher.range, textOf(kv.key)) && wantsType(watcher.request, type),
      );
      assert.deepEqual(told.get(watcher), wanted.length > 0 ? wanted : undefined, `round ${round}`);
    }
  }
});

test("SyncedWatchers checks a range that covers a whole deletion once, and skips unrelated ranges", () => {
  const index = new SyncedWatchers<WatchFilter>();
  let looks = 0;
  for (const range of [
    { from: "a", to: "b" },
    { from: "k", to: "l" },
    { from: "x", to: "y" },
  ]) {
    index.add({
      request: { key: bytesOf(range.from) },
      get range() {
        looks++;
        return range;
      },
    });
  }
  looks = 0;
  const events = Array.from({ length: 500 }, (_, at) => eventOf(`k${at}`, "delete"));
  const told: unknown[] = [];
  index.forMatching(events, (_, wanted) => told.push(wanted));
  assert.equal(told.length, 1);
  assert.equal(told[0], events);
  assert.equal(looks, 1);
});
