import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeFrame, PeerFrameReader } from "./frames.ts";

const threeFrames = (): Buffer => Buffer.concat([1, 2, 3].map((byte) => encodeFrame((writer) => writer.uint8(byte))));

test("PeerFrameReader reassembles frames that are split at any offset, including within a header", () => {
  const stream = threeFrames();
  for (let at = 1; at < stream.length; at++) {
    const reader = new PeerFrameReader();
    const bodies = [...reader.push(stream.subarray(0, at)), ...reader.push(stream.subarray(at))];
    assert.deepEqual([...Buffer.concat(bodies)], [1, 2, 3], `a chunk of ${at} bytes`);
  }
});

test("PeerFrameReader delivers the frames before a corrupt frame, and reports the checksum error", () => {
  const stream = threeFrames();
  stream[stream.length - 1] = 4;
  const reader = new PeerFrameReader();
  assert.deepEqual([...Buffer.concat(reader.push(stream))], [1, 2]);
  assert.equal(reader.wrong, "the checksum of a frame is wrong");
});
