import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { mock, test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { Prng, runAllSteps, type Steps } from "../../../base/index.ts";
import { revisionKey } from "../../mvcc/index.ts";
import { openingIntact } from "../../replica/index.ts";
import { EngineDirectory } from "../store/engine-directory.ts";
import { prefetching } from "./prefetch.ts";
import { PAGE_BYTES } from "./schema.ts";
import { SQLITE } from "./sqlite-format.ts";

const MIB = 1024 * 1024;

/** Creates a file of 6 to 7 MiB with 800 rows of one page each, and then deletes some of the rows. */
async function createFile(isDeleted = (_row: number) => false, directory = temporaryDirectory()) {
  const file = SQLITE.open(path.join(directory, "1.sqlite"), assert.fail);
  const rows = Array.from({ length: 800 }, (_, at) => ({
    table: "key" as const,
    key: revisionKey({ main: at + 2, sub: 0 }),
  }));
  await file.write([rows.map((row) => ({ ...row, value: new Uint8Array(8000) }))]).flushed;
  await file.write([rows.filter((_, at) => isDeleted(at)).map((row) => ({ ...row, value: undefined }))]).flushed;
  await file.close();
  return file.path;
}

/** Runs `steps` on a disk whose reads take `latencyMs`, and returns the offsets of the large reads in MiB. */
function blocksRead(steps: Steps<unknown>, { latencyMs = 1, failsAtMib = -1 } = {}): number[] {
  const { readSync } = fs;
  const blocks: number[] = [];
  let now = 0;
  const read = (descriptor: number, buffer: Uint8Array, offset: number, length: number, position: number) => {
    now += latencyMs;
    if (length === MIB && position === failsAtMib * MIB)
      throw Object.assign(new Error("EIO: i/o error, read"), { code: "EIO", errno: -5, syscall: "read" });
    if (length === MIB) blocks.push(position / MIB);
    return readSync(descriptor, buffer, offset, length, position);
  };
  const mocks = [mock.method(fs, "readSync", read), mock.method(performance, "now", () => now)];
  syncBuiltinESMExports();
  try {
    runAllSteps(steps);
    return blocks;
  } finally {
    for (const each of mocks) each.mock.restore();
    syncBuiltinESMExports();
  }
}

test("opening a store that is not cached first reads its file sequentially", async () => {
  const directory = temporaryDirectory();
  const engines = new EngineDirectory(directory, { identity: { clusterId: 1n, memberId: 1n }, onFailure: assert.fail });
  fs.mkdirSync(path.join(directory, "store-1"));
  await createFile((row) => row % 2 === 0, path.join(directory, "store-1"));
  const blocks = blocksRead(openingIntact(engines, "store-1", undefined));
  await engines.close();
  assert.deepEqual(blocks, [0, 1, 2, 3, 4, 5, 6]);
});

test("prefetching skips a cached file, and stops at its memory limit or at a read error", async () => {
  const file = await createFile((row) => row % 2 === 0);
  assert.deepEqual(blocksRead(prefetching(file), { latencyMs: 0.003 }), []);
  assert.deepEqual(blocksRead(prefetching(file, 2 * MIB)), [0, 1]);
  assert.deepEqual(blocksRead(prefetching(file), { failsAtMib: 3 }), [0, 1, 2]);
});

test("prefetching skips a file whose rows are in order, but not one whose free pages were reused", async () => {
  assert.deepEqual(blocksRead(prefetching(await createFile())), []);
  const file = SQLITE.open(await createFile((row) => row % 2 === 0), assert.fail);
  const keys = Array.from({ length: 410 }, (_, sub) => revisionKey({ main: 1000, sub }));
  await file.write([keys.map((key) => ({ table: "key", key, value: new Uint8Array(8000) }))]).flushed;
  assert.equal(file.sizes().bytesInUse, file.sizes().bytesOnDisk);
  await file.close();
  assert.equal(blocksRead(prefetching(file.path)).length, 7);
});

test("prefetching skips the blocks that consist of free pages", async () => {
  const file = await createFile((row) => row % 2 === 0 || (row >= 100 && row < 700));
  assert.deepEqual(blocksRead(prefetching(file)), [0, 5, 6]);
});

test("prefetching finishes on a file with a corrupt free list and tree, and on a truncated or missing file", async () => {
  const file = await createFile((row) => row % 2 === 0);
  const bytes = fs.readFileSync(file);
  const trunk = bytes.readUInt32BE(32);
  const trunkPage = bytes.subarray((trunk - 1) * PAGE_BYTES, trunk * PAGE_BYTES);
  const prng = new Prng("free list");
  trunkPage.set(trunkPage.map(() => prng.uint32()));
  trunkPage.writeUInt32BE(trunk); // a cycle
  const rootPage = bytes.subarray(PAGE_BYTES, 2 * PAGE_BYTES);
  rootPage.fill(0xff, 1).writeUInt32BE(2, 8); // its only valid child is itself
  fs.writeFileSync(file, bytes);
  assert.equal(blocksRead(prefetching(file)).length, 7);
  for (const length of [PAGE_BYTES + 1, 40, 0]) {
    fs.truncateSync(file, length);
    assert.deepEqual(blocksRead(prefetching(file)), []);
  }
  fs.rmSync(file);
  assert.deepEqual(blocksRead(prefetching(file)), []);
});
