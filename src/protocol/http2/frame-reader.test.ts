import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import "../../../test/support/seeded-properties.ts";
import { frame, PREFACE, settings } from "../../../test/support/http2-frames.ts";
import { FrameReader } from "./frame-reader.ts";
import { ConnectionError, type Frame } from "./frames.ts";

const anyFrame = fc.record({
  type: fc.integer({ min: 0, max: 255 }),
  flags: fc.integer({ min: 0, max: 255 }),
  stream: fc.integer({ min: 0, max: 0x7fff_ffff }),
  payload: fc.uint8Array({ maxLength: 300 }),
});

/** Parses `bytes` into frames, feeding the reader chunks whose sizes cycle through `lengths`. */
function read(bytes: Uint8Array, lengths: readonly number[]): Frame[] {
  const reader = new FrameReader({ peer: "client" });
  const frames: Frame[] = [];
  for (let at = 0, piece = 0; at < bytes.length; piece++) {
    const to = at + (lengths[piece % lengths.length] ?? 1);
    reader.push(bytes.slice(at, to));
    at = to;
    for (let next = reader.next(); next !== undefined; next = reader.next())
      frames.push({ ...next, payload: next.payload.slice() });
  }
  return frames;
}

const plain = ({ payload, ...head }: Frame) => ({ ...head, payload: [...payload] });

const lengths = fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1 });

test("FrameReader returns the same frames however the input is chunked", async () => {
  await fc.assert(
    fc.property(fc.array(anyFrame), lengths, (sent, pieces) => {
      const bytes = sent.map(({ type, flags, stream, payload }) => frame(type, stream, payload, flags));
      const [first, ...rest] = read(Buffer.concat([PREFACE, settings([3, 1]), ...bytes]), pieces);
      assert.equal(first?.type, 4);
      assert.deepEqual(rest.map(plain), sent.map(plain));
    }),
  );
});

test("FrameReader parses arbitrary bytes into frames or throws ConnectionError", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 500 }), fc.boolean(), lengths, (bytes, isGreeted, pieces) => {
      try {
        read(isGreeted ? Buffer.concat([PREFACE, settings(), bytes]) : bytes, pieces);
      } catch (error) {
        assert.ok(error instanceof ConnectionError);
      }
    }),
  );
});
