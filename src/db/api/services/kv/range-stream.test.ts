// The rules for the chunks of a RangeStream.
import assert from "node:assert/strict";
import { test } from "node:test";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { TestClient } from "../../../../../test/db/api/grpc-client.ts";
import { bytes } from "../../../../../test/db/api/text.ts";
import { serveMember } from "../../../../../test/support/memory-host.ts";
import { wholeReplica } from "../../../../../test/support/whole-replica.ts";
import {
  KV,
  RangeRequestSchema,
  type RangeResponse,
  RangeStreamResponseSchema,
} from "../../../../protocol/etcd/proto/index.ts";
import { systemClock } from "../../../adapters/index.ts";
import { MemoryEngine, Store } from "../../../mvcc/index.ts";
import type { Member } from "../../member.ts";
import { Scheduler } from "../../scheduler.ts";
import { Encoded } from "../../service.ts";
import { type RangeStreaming, streamRange } from "./range-stream.ts";

type Request = MessageInitShape<typeof RangeRequestSchema>;

const EVERY_KEY = { key: bytes("a"), rangeEnd: bytes("z") };
/** The keys under "d" and "b" exist at this revision. Those under "a", "c" and "e" are created later. */
const revision = 1201n;

async function serveKeys() {
  const served = await serveMember();
  const store = new Store(new MemoryEngine());
  for (const [prefix, count] of Object.entries({ d: 600, b: 600, a: 1100, c: 1100, e: 1100 }))
    for (let at = 0; at < count; at++)
      store.apply({ type: "put", request: { key: bytes(`${prefix}${at}`), value: bytes("v") } });
  wholeReplica(served.member).watchable.replaceStore(store);
  return served;
}

async function chunksOf(member: Member, request: Request, scheduler = new Scheduler(systemClock)) {
  const chunks: RangeResponse[] = [];
  const responses: RangeStreaming["responses"] = {
    writable: true,
    send(response) {
      assert.ok(!(response instanceof Encoded));
      chunks.push(create(RangeStreamResponseSchema, response).rangeResponse ?? assert.fail());
    },
    sendSeries: () => assert.fail(),
    drain: () => Promise.resolve(),
  };
  const call = { requestBytes: 0, metadata: () => undefined, onCancel: () => undefined };
  await streamRange(member, scheduler, { message: create(RangeRequestSchema, request), responses, call });
  return chunks;
}

const REQUESTS: Readonly<Record<string, Request>> = {
  "the current revision": {},
  "newer keys before, between and after the results": { revision },
  "a limit that ends before newer keys": { revision, limit: 600n },
  "a limit that equals the count": { revision, limit: 1200n },
  "a negative limit": { revision, limit: -1n },
  "only newer keys": { revision, key: bytes("e") },
  "only the count": { revision, countOnly: true, limit: 1n },
  "only keys": { revision, keysOnly: true },
  "one key": { key: bytes("b1"), rangeEnd: bytes("") },
  "a missing key": { key: bytes("x"), rangeEnd: bytes("") },
  "ascending keys": { revision, sortOrder: 1 },
  "a sort target without a sort order": { revision, sortTarget: 3, limit: 700n },
};

test("the chunks add up to Range's response, and only a sole chunk is empty", async () => {
  await using served = await serveKeys();
  using client = new TestClient(served.address);
  const keysOf = ({ kvs }: RangeResponse) => kvs.map(({ key, value }) => `${key.join()}=${value.join()}`);
  for (const [name, fields] of Object.entries(REQUESTS)) {
    const request = create(RangeRequestSchema, Object.assign({}, EVERY_KEY, fields));
    const whole = await client.call(KV, "range", request);
    const chunks = await chunksOf(served.member, request);
    assert.ok(chunks.length === 1 || chunks.every(({ kvs }) => kvs.length > 0), name);
    assert.deepEqual(chunks.flatMap(keysOf), keysOf(whole), name);
    const totals = chunks.map(({ header, more, count }) => [header, more, count]);
    assert.deepEqual(totals.pop(), [whole.header, whole.more, whole.count], name);
    for (const earlier of totals) assert.deepEqual(earlier, [undefined, false, 0n], name);
  }
  const unsupported: readonly Request[] = [{ sortOrder: 2 }, { sortOrder: 1, sortTarget: 3 }, { minModRevision: 1n }];
  for (const fields of unsupported)
    await assert.rejects(chunksOf(served.member, Object.assign({}, EVERY_KEY, fields)), { code: "unimplemented" });
});

test("a stream that skips newer keys lets the event loop run", async (t) => {
  await using served = await serveKeys();
  const scheduler = new Scheduler(systemClock);
  t.mock.method(scheduler, "hasTime", () => false);
  const turns = t.mock.method(scheduler, "nextTurn");
  const chunks = await chunksOf(served.member, { ...EVERY_KEY, revision, limit: 1n }, scheduler);
  assert.equal(chunks.length, 1);
  assert.ok(turns.mock.callCount() > 0);
});
