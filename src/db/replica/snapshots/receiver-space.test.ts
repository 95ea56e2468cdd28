import assert from "node:assert/strict";
import { test } from "node:test";
import { ReceiverSpace } from "./receiver-space.ts";

const MIB = 1024 * 1024;

test("the space that a new store preallocates does not change which snapshots fit", () => {
  for (const preallocatedBytes of [0, MIB]) {
    let freeBytes = 23 * MIB;
    const space = new ReceiverSpace({ freeBytes: () => freeBytes, preallocatedBytes }, {});
    assert.ok(space.beginTransfer());
    freeBytes -= preallocatedBytes;
    assert.equal(space.admitChunk({ bytes: MIB, unflushedCommits: 0 }), "fits");
    assert.equal(space.admitChunk({ bytes: 1, unflushedCommits: 0 }), "full");
    freeBytes += preallocatedBytes;
    assert.equal(space.beginTransfer(), false);
  }
});
