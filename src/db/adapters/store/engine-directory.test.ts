import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { CorruptionError, IncompatibleError } from "../../wal/index.ts";
import { EngineDirectory } from "./engine-directory.ts";

const identity = { clusterId: 0xcdf818194e3a8c32n, memberId: 0x8e9e05c52164694dn };
const onFailure = (error: Error): void => assert.fail(error);
const row = { table: "key", key: Buffer.from("k"), value: Buffer.from("v") } as const;

test("EngineDirectory opens and lists engines by name, and their data survives reopening", async () => {
  const directory = path.join(temporaryDirectory(), "engines");
  const engines = new EngineDirectory(directory, { identity, onFailure });
  assert.deepEqual(engines.list(), []);
  engines.open("first").commit([row]);
  engines.open("second-2");
  assert.ok(engines.sizes().bytesOnDisk > 0);
  await engines.close();
  const again = new EngineDirectory(directory, { identity, onFailure });
  assert.deepEqual([...again.list()].sort(), ["first", "second-2"]);
  assert.equal(String(Buffer.from(again.open("first").get("key", row.key) ?? [])), "v");
  await again.close();
});

test("a view of a removed engine stays readable, and the name can be reused for a new engine", async () => {
  const directory = path.join(temporaryDirectory(), "engines");
  const engines = new EngineDirectory(directory, { identity, onFailure });
  const engine = engines.open("a");
  engine.commit([row]);
  const view = engine.view();
  engine.commit([{ ...row, value: Buffer.from("w") }]);
  engines.remove("a");
  assert.deepEqual(engines.list(), []);
  assert.equal(engines.open("a").get("key", row.key), undefined);
  await new Promise((resolve) => setTimeout(resolve, 30));
  assert.equal(String(Buffer.from(view.get("key", row.key) ?? [])), "v");
  view.close();
  await engines.close();
  assert.deepEqual(readdirSync(directory).sort(), ["a", "version"]);
});

test("defragmentation finishes if the engine is removed concurrently", { timeout: 10_000 }, async () => {
  const engines = new EngineDirectory(path.join(temporaryDirectory(), "engines"), { identity, onFailure });
  const engine = engines.open("a");
  for (let commit = 0; commit < 2; commit++) engine.commit([row]);
  const defragmented = engines.defragment();
  engines.remove("a");
  await defragmented;
  await engines.close();
});

test("EngineDirectory deletes a partly removed engine that a crash left behind", async () => {
  const directory = path.join(temporaryDirectory(), "engines");
  await new EngineDirectory(directory, { identity, onFailure }).close();
  mkdirSync(path.join(directory, "a.removed"));
  writeFileSync(path.join(directory, "a.removed", "1.mdb"), "half");
  assert.deepEqual(new EngineDirectory(directory, { identity, onFailure }).list(), []);
  assert.deepEqual(readdirSync(directory), ["version"]);
});

test("EngineDirectory removes symbolic links, but never their targets", async () => {
  const [directory, target] = [path.join(temporaryDirectory(), "engines"), temporaryDirectory()];
  await new EngineDirectory(directory, { identity, onFailure }).close();
  writeFileSync(path.join(target, "1.sqlite"), "kept");
  symlinkSync(target, path.join(directory, "a.removed"));
  symlinkSync("missing", path.join(directory, "b.removed"));
  mkdirSync(path.join(directory, "c.removed"));
  symlinkSync(target, path.join(directory, "c.removed", "1.sqlite"));
  await new EngineDirectory(directory, { identity, onFailure }).close();
  assert.deepEqual([readdirSync(directory), readdirSync(target)], [["version"], ["1.sqlite"]]);
});

test("opening a version 1 store directory for writing upgrades it to format version 3", async () => {
  const directory = path.join(temporaryDirectory(), "engines");
  await new EngineDirectory(directory, { identity, onFailure }).close();
  const version = path.join(directory, "version");
  const text = readFileSync(version, "utf8");
  writeFileSync(version, text.replace('"version":3', '"version":1'));
  await new EngineDirectory(directory, { identity, onFailure }).close();
  assert.equal(readFileSync(version, "utf8"), text);
});

test("a foreign, newer or corrupt store directory is rejected without being modified", async () => {
  const directory = path.join(temporaryDirectory(), "engines");
  await new EngineDirectory(directory, { identity, onFailure }).close();
  const version = path.join(directory, "version");
  const text = readFileSync(version, "utf8");
  const open = (): unknown => new EngineDirectory(directory, { identity, onFailure });
  const other = { ...identity, memberId: 7n };
  assert.throws(
    () => new EngineDirectory(directory, { identity: other, onFailure }),
    (error) => {
      assert.ok(error instanceof IncompatibleError);
      assert.match(
        error.message,
        /belongs to member 8e9e05c52164694d of cluster cdf818194e3a8c32, not to member 0000000000000007/,
      );
      return true;
    },
  );
  writeFileSync(version, text.replace('"version":3', '"version":4'));
  assert.throws(
    open,
    (error) =>
      error instanceof IncompatibleError && /format version 4; this program reads versions 1 to 3/.test(error.message),
  );
  for (const damaged of ["", "{", text.slice(0, 20), "[1,2]", text.replace("keelson", "anything")]) {
    writeFileSync(version, damaged);
    assert.throws(open, CorruptionError);
    assert.equal(readFileSync(version, "utf8"), damaged);
  }
  rmSync(version);
  writeFileSync(path.join(directory, "db"), "of another program");
  assert.throws(open, /holds db but no file "version": it is not a store of this program/);
});
