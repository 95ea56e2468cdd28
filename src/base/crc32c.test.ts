import assert from "node:assert/strict";
import { test } from "node:test";
import zlib from "node:zlib";
import { crc32c, type NativeCrc32c, useNativeCrc32c } from "./crc32c.ts";
import { Prng } from "./prng.ts";

function bitByBit(bytes: Uint8Array): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

test("crc32c matches RFC 3720 for short and long ranges of an array", () => {
  assert.equal(bitByBit(new Uint8Array(32)), 0x8a9136aa);
  const prng = new Prng("crc32c");
  const bytes = Uint8Array.from({ length: 200 }, () => prng.uint32()).subarray(3);
  for (let to = 5; to <= bytes.length; to++) {
    const before = crc32c(bytes, { to: 5 });
    assert.equal(crc32c(bytes, { before, from: 5, to }), bitByBit(bytes.subarray(0, to)), `${to} bytes`);
  }
});

test("crc32c matches a bitwise implementation for whole arrays of various lengths", () => {
  const prng = new Prng("crc32c");
  for (const length of [0, 31, 32, 33, 300, 4095, 4096, 4097, 4096 + 31, 4096 + 32, 10_000]) {
    const bytes = Uint8Array.from({ length }, () => prng.uint32());
    assert.equal(crc32c(bytes), bitByBit(bytes), `${length} bytes`);
  }
});

const nodeCrc32c: NativeCrc32c = Reflect.get(zlib, "crc32c");

test("Node's native CRC-32C gives the same checksums", { skip: !nodeCrc32c && "needs zlib.crc32c" }, (t) => {
  const prng = new Prng("crc32c");
  const bytes = Uint8Array.from({ length: 5000 }, () => prng.uint32()).subarray(3);
  const ranges = Array.from({ length: 200 }, (_, at) => ({ before: prng.uint32(), from: at % 3, to: 2 + 25 * at }));
  const checksums = () => [crc32c(bytes), ...ranges.map((range) => crc32c(bytes, range))];
  const expected = checksums();
  const native = t.mock.fn(nodeCrc32c);
  useNativeCrc32c(native);
  t.after(() => useNativeCrc32c(undefined));
  assert.deepEqual(checksums(), expected);
  assert(native.mock.callCount() > 190);
});
