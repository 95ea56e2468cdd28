import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import "../../../test/support/seeded-properties.ts";
import { GrpcMessageReader } from "./message-reader.ts";

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

test("GrpcMessageReader returns the same messages however the input is chunked", async () => {
  const sizes = fc.array(fc.oneof(fc.integer({ min: 0, max: 20 }), fc.integer({ min: 0, max: 40_000 })), {
    maxLength: 5,
  });
  await fc.assert(
    fc.property(
      sizes,
      fc.array(fc.integer({ min: 1, max: 30_000 }), { minLength: 1, maxLength: 20 }),
      (lengths, cuts) => {
        const messages = lengths.map((length, at) => Buffer.alloc(length, at + 1));
        const bytes = Buffer.concat(messages.map(framed));
        const reader = new GrpcMessageReader(50_000);
        const got: Buffer[] = [];
        for (let at = 0, cut = 0; at < bytes.length; cut++) {
          const to = at + (cuts[cut % cuts.length] ?? 1);
          assert.equal(
            reader.push(bytes.subarray(at, to), (message) => got.push(Buffer.from(message))),
            undefined,
          );
          at = to;
        }
        assert.equal(reader.isWithinMessage, false);
        assert.deepEqual(got, messages);
      },
    ),
  );
});

test("GrpcMessageReader does not allocate the declared length before the data arrives", () => {
  const promise = Uint8Array.from([0, 0, 30, 132, 128]);
  const before = process.memoryUsage().arrayBuffers;
  const readers = Array.from({ length: 500 }, () => new GrpcMessageReader(2_000_000));
  for (const reader of readers)
    assert.equal(
      reader.push(promise, () => assert.fail()),
      undefined,
    );
  assert.ok(readers.every((reader) => reader.isWithinMessage));
  assert.ok(process.memoryUsage().arrayBuffers - before < 50_000_000);
});
