import assert from "node:assert/strict";
import { globSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { writeLmdb } from "../../../../test/db/adapters/lmdb-writer.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import type { Write } from "../../mvcc/index.ts";
import { isOutOfSpace } from "../out-of-space.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { convertEngine, lmdbEngines } from "./conversion.ts";
import { EngineDirectory } from "./engine-directory.ts";
import type { FileBuilder } from "./store-file.ts";

const identity = { clusterId: 1n, memberId: 1n };
const OPTIONS = { identity, onFailure: assert.fail };
const ENGINE = "store-1";
const UNCONVERTED = { version: 2, files: ["store-1/1.mdb", "store-1/1.mdb-lock"] };

const put = (key: string, value = "v"): Write => ({ table: "key", key: Buffer.from(key), value: Buffer.from(value) });

/** Creates a directory of format version 2, whose engine has the keys x and y. */
async function oldDirectory() {
  const directory = temporaryDirectory();
  await new EngineDirectory(directory, OPTIONS).close();
  const versionFile = path.join(directory, "version");
  writeFileSync(versionFile, readFileSync(versionFile, "utf8").replace('"version":3', '"version":2'));
  mkdirSync(path.join(directory, ENGINE));
  await writeLmdb(path.join(directory, ENGINE, "1.mdb"), [[put("x"), put("y")]]);
  const state = () => ({
    version: JSON.parse(readFileSync(versionFile, "utf8")).version,
    files: globSync("*/*", { cwd: directory }).sort(),
  });
  return { directory, state, convert: () => convertEngine(directory, ENGINE, identity) };
}

async function keysIn(directory: string, { isReadOnly }: { readonly isReadOnly: boolean }): Promise<string> {
  const engines = new EngineDirectory(directory, { ...OPTIONS, isReadOnly });
  const keys = Array.from(engines.open(ENGINE).range("key", {}), ([key]) => Buffer.from(key)).join("");
  await engines.close();
  return keys;
}

test("an lmdb engine is readable as it is, and writable after its conversion", async () => {
  const { directory, state, convert } = await oldDirectory();
  assert.equal(await keysIn(directory, { isReadOnly: true }), "xy");
  assert.deepEqual([lmdbEngines(directory), state()], [[ENGINE], UNCONVERTED]);
  await convert();
  assert.deepEqual([lmdbEngines(directory), state()], [[], { version: 3, files: ["store-1/2.sqlite"] }]);
  assert.equal(await keysIn(directory, { isReadOnly: false }), "xy");
});

const NO_SPACE = Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
const FAULTS: Record<string, (builder: FileBuilder, file: string) => Partial<FileBuilder>> = {
  "a missing row": ({ append }) => ({ append: (writes) => append(writes.slice(0, -1)) }),
  "an extra row": ({ append }) => ({ append: (writes) => append([...writes, put("zz")]) }),
  "a wrong value": ({ append }) => ({ append: (writes) => append([...writes, put("x", "w")]) }),
  "missing pages": ({ finish }, file) => ({ finish: () => finish().then(() => truncateSync(file, 8192)) }),
  "a failed write": () => ({ append: () => Promise.reject(NO_SPACE) }),
};

for (const [fault, inject] of Object.entries(FAULTS)) {
  test(`a SQLite copy with ${fault} is discarded, and counts neither as corruption nor as a full disk`, async (t) => {
    const { state, convert } = await oldDirectory();
    const { build } = SQLITE;
    t.mock.method(SQLITE, "build", (file: string) => {
      const builder = build(file);
      return { ...builder, ...inject(builder, file) };
    });
    const converted = convert();
    await assert.rejects(converted, { name: "StorageError", message: /1\.mdb to SQLite: (the copy is faulty|ENOSPC)/ });
    assert.equal(await converted.catch(isOutOfSpace), false);
    assert.deepEqual(state(), UNCONVERTED);
  });
}
