import assert from "node:assert/strict";
import test from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import "../../../../../test/support/seeded-properties.ts";
import { header, id, keyValue } from "../../../../../test/db/api/arbitraries.ts";
import { WatchResponseSchema } from "../../../../protocol/etcd/proto/index.ts";
import { messagePrefixOf } from "../../../../protocol/http2/index.ts";
import type { WatcherEvent } from "../../../mvcc/index.ts";
import { eventsMessage, WatchEncoder, watchIdOf } from "./watch-encoding.ts";

test("WatchEncoder produces the same bytes as the protobuf library", async () => {
  const event = fc
    .tuple(fc.constantFrom("put" as const, "delete" as const), keyValue, fc.option(keyValue, { nil: undefined }))
    .map(([type, kv, prevKv]): WatcherEvent => ({ type, kv, ...(prevKv && { prevKv }) }));
  await fc.assert(
    fc.property(fc.array(header), fc.array(id), fc.array(fc.array(event)), (headers, ids, lists) => {
      // The same events under every header, and for every id: what they share is encoded once.
      const all = headers.flatMap((numbers) =>
        lists.flatMap((events) =>
          ids.map((unsigned, at) => {
            const watchId = watchIdOf(BigInt.asIntN(64, unsigned));
            return { header: numbers, watchId, fragment: at % 5 === 4, events };
          }),
        ),
      );
      const expected = all.flatMap((message) => {
        const bytes = toBinary(WatchResponseSchema, create(WatchResponseSchema, eventsMessage(message)));
        return [messagePrefixOf(bytes), bytes];
      });
      assert.deepEqual(Uint8Array.from(new WatchEncoder().encodeEvents(all)), Uint8Array.from(Buffer.concat(expected)));
    }),
  );
});

test("WatchEncoder encodes a long event list in steps of at most 2,000 events", () => {
  const kv = { key: Buffer.from("k"), value: Buffer.from("v"), createRevision: 1, version: 1, lease: 0n };
  const events = Array.from(
    { length: 20_000 },
    (_, at): WatcherEvent => ({ type: "put", kv: { ...kv, modRevision: at } }),
  );
  const steps = [...new WatchEncoder().encodeAhead([{ events }])].length;
  assert.ok(steps >= 9, `${steps} steps`);
});
