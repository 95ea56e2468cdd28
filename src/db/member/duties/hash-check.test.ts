import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../adapters/index.ts";
import { checkHashes, findCorrupt } from "./hash-check.ts";

const noted = (...hashes: [index: number, hash: number][]) => hashes.map(([index, hash]) => ({ index, hash }));

test("the corruption check compares hashes only at indexes that both members have recorded", () => {
  const hashes = new Map([
    [1n, noted([100, 1], [200, 2], [205, 3])],
    [2n, noted([200, 2], [203, 9])],
  ]);
  assert.deepEqual(findCorrupt(hashes, 3), []);
  assert.deepEqual(findCorrupt(hashes.set(3n, noted([100, 1], [200, 8])), 3), [3n]);
  assert.deepEqual(findCorrupt(hashes.set(3n, noted([206, 8])), 3), [], "it may be ahead, or behind");
});

test("the corruption check names a member only if a majority has the same hash", () => {
  const hashes = new Map([
    [1n, noted([100, 1])],
    [2n, noted([100, 2])],
  ]);
  assert.deepEqual(findCorrupt(hashes, 2), [0n]);
  assert.deepEqual(findCorrupt(hashes, 3), [0n], "the third does not answer");
  assert.deepEqual(findCorrupt(hashes.set(3n, noted([100, 2])), 3), [1n]);
  assert.deepEqual(findCorrupt(hashes.set(3n, noted([100, 3])), 3), [0n]);
});

test("the corruption check does not read the store if the member stops while requesting peer hashes", async () => {
  const abort = new AbortController();
  const member = { leader: 1n, replica: { stateHashes: () => assert.fail("the store is closed") } };
  const askForHashes = async () => {
    abort.abort();
    return new Map();
  };
  const options = { everyMs: 0, peers: { askForHashes }, clock: systemClock, signal: abort.signal };
  await checkHashes(member as never, options as never);
});
