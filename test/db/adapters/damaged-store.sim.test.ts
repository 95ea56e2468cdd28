// Random damage to a store's SQLite file. Recovery must either return all the data or report corruption, because only a
// CorruptionError lets a member repair itself.
import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Prng, runAllSteps } from "../../../src/base/index.ts";
import { EngineDirectory } from "../../../src/db/adapters/index.ts";
import { PAGE_BYTES } from "../../../src/db/adapters/sqlite/schema.ts";
import { Store } from "../../../src/db/mvcc/index.ts";
import { FIRST_ENGINE, recoveringStore } from "../../../src/db/replica/index.ts";
import { encodeSnapshotRef } from "../../../src/db/replica/snapshots/snapshot-ref.ts";
import { CorruptionError, type Recovered } from "../../../src/db/wal/index.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const ROUNDS = 400;
const KEYS = Array.from({ length: 400 }, (_, at) => Buffer.from(`key${at}`));
const identity = { clusterId: 1n, memberId: 1n };
const state = encodeSnapshotRef({ engine: FIRST_ENGINE, appliedIndex: 1 });
const recovered = { entries: [], snapshot: { lastIncludedIndex: 1, state } } as unknown as Recovered;

/** Zeroes a page, or flips a bit. The headers and the first rows of a page are at its two ends. */
function damage(image: Buffer, random: Prng): string {
  const page = PAGE_BYTES * random.integer({ from: 0, to: image.length / PAGE_BYTES - 1 });
  if (random.chance(0.05)) {
    image.fill(0, page, page + PAGE_BYTES);
    return `zeros at ${page}`;
  }
  const [from, to] = random.pick([
    [0, 15],
    [0, 120],
    [PAGE_BYTES - 400, PAGE_BYTES - 1],
    [0, PAGE_BYTES - 1],
  ] as const);
  const at = page + random.integer({ from, to });
  const bit = random.integer({ from: 0, to: 7 });
  image.writeUInt8(image.readUInt8(at) ^ (1 << bit), at);
  return `bit ${bit} of byte ${at}`;
}

/** Reads each key separately, because a lookup takes another path through the file than the scan at startup. */
function contentOf(store: Store): string {
  const values = KEYS.map((key) => {
    const result = store.range({ key });
    return "kvs" in result && result.kvs.map(({ value }) => Buffer.from(value).toString("hex"));
  });
  return `${store.revision} ${values}`;
}

test(`a corrupt SQLite file yields the complete data or a CorruptionError (KEELSON_SEED=${seed})`, async () => {
  const directory = temporaryDirectory();
  const written = new EngineDirectory(directory, { identity, onFailure: assert.fail });
  const original = new Store(written.open(FIRST_ENGINE));
  for (const [at, key] of KEYS.entries()) {
    const value = Buffer.alloc(at % 200 === 0 ? 10_000 : 20, at);
    original.apply({ type: "put", request: { key, value } });
  }
  original.commit(1);
  const expected = contentOf(original);
  await written.close();

  const file = path.join(directory, FIRST_ENGINE, "1.sqlite");
  const intact = readFileSync(file);
  const random = new Prng(`${seed}/damaged-store`);
  let rejected = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const image = Buffer.from(intact);
    const where = damage(image, random);
    rmSync(file);
    writeFileSync(file, image);
    // Starting a writer is slow, and it adds checks only for the first page.
    const isReadOnly = image.subarray(0, PAGE_BYTES).equals(intact.subarray(0, PAGE_BYTES));
    const engines = new EngineDirectory(directory, { identity, isReadOnly, onFailure: assert.fail });
    try {
      const { store } = runAllSteps(recoveringStore({ recovered, engines, firstMembers: [] }));
      assert.ok(contentOf(store) === expected, "the data differs");
    } catch (error) {
      assert.ok(error instanceof CorruptionError, `${where}: ${error}`);
      rejected++;
    }
    await engines.close();
  }
  assert.ok(rejected > ROUNDS / 4, `only ${rejected} files were rejected`);
});
