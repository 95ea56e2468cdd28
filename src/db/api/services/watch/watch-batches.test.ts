import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import "../../../../../test/support/seeded-properties.ts";
import type { WatcherEvent, WatchResponse } from "../../../mvcc/index.ts";
import { batchResponses } from "./watch-batches.ts";

const event = fc.record({ key: fc.nat(3), bytes: fc.constantFrom(0, 1000, 100_000) }).map(
  ({ key, bytes }): WatcherEvent => ({
    type: "put",
    kv: {
      key: Uint8Array.of(key),
      value: new Uint8Array(bytes),
      createRevision: 1,
      modRevision: 1,
      version: 1,
      lease: 0n,
    },
  }),
);
const events = fc.record({ watchId: fc.nat(2), events: fc.array(event, { minLength: 1, maxLength: 4 }) });
const other = fc.constantFrom<WatchResponse>(
  { type: "progress", watchId: -1, revision: 1 },
  { type: "compacted", watchId: 1, compactRevision: 1 },
);

test("watch batching preserves each watcher's events, and their order relative to other responses", async () => {
  const responses = fc.array(fc.oneof({ weight: 8, arbitrary: events }, other), { maxLength: 60, size: "max" });
  let joinedOnes = 0;
  await fc.assert(
    fc.property(responses, (drawn) => {
      const given = drawn.map(
        (one, at): WatchResponse =>
          "type" in one ? one : { ...one, type: "events", revision: at, storeRevision: at, fragment: false },
      );
      const told = [...batchResponses(given)];
      joinedOnes += given.length - told.length;
      const seenBy = (all: readonly WatchResponse[], watchId: number): unknown[] =>
        all.flatMap((one): unknown[] =>
          one.type !== "events" ? [one] : one.watchId === watchId ? [...one.events] : [],
        );
      for (const watchId of [0, 1, 2]) assert.deepEqual(seenBy(told, watchId), seenBy(given, watchId));
      for (const one of told) {
        if (one.type !== "events" || given.includes(one)) continue;
        const bytes = one.events.reduce((sum, { kv }) => sum + kv.value.length, 0);
        assert.ok(bytes <= 262_144, `a joined message of ${bytes} bytes`);
        const parts = given.filter(
          (part) => part.type === "events" && part.events.every((e) => one.events.includes(e)),
        );
        const last = parts.findLast(
          (part) =>
            part.type === "events" && part.events.every((e, at) => e === one.events.at(at - part.events.length)),
        );
        assert.ok(
          last?.type === "events" && last.storeRevision === one.storeRevision,
          "the header of the last revision",
        );
      }
    }),
  );
  assert.ok(joinedOnes > 100);
});

test("watch batching delivers shared events exactly once to each watcher", () => {
  const revisions = [2, 3].map((revision) => {
    const kv = { key: Uint8Array.of(1), value: Uint8Array.of(), createRevision: 2, version: 1, lease: 0n };
    const events: WatcherEvent[] = [{ type: "put", kv: { ...kv, modRevision: revision } }];
    return { type: "events", events, revision, storeRevision: revision, fragment: false } as const;
  });
  const joined = [...batchResponses(revisions.flatMap((shared) => [0, 1].map((watchId) => ({ ...shared, watchId }))))];
  assert.deepEqual(
    joined.map((response) => response.type === "events" && response.events.map(({ kv }) => kv.modRevision)),
    [
      [2, 3],
      [2, 3],
    ],
  );
});
