import assert from "node:assert/strict";
import { symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { afterEach, describe, test } from "node:test";
import { ROOT } from "../../../test/support/repository.ts";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { findReplica } from "./find-replica.ts";

/**
 * Creates a project directory and changes into it. In `files`, a number is a script's mode and a string is a symlink
 * target.
 */
function enter(files: Readonly<Record<string, number | string>>): void {
  process.chdir(temporaryDirectory());
  for (const [name, file] of Object.entries(files)) {
    if (typeof file === "string") symlinkSync(file, name);
    else writeFileSync(name, "#!/bin/sh\n", { mode: file });
  }
}

describe("the default replica", () => {
  afterEach(() => process.chdir(ROOT));

  test("findReplica defaults to ./3700kvstore or ./4730kvstore", () => {
    for (const [files, expected] of [
      [{ "3700kvstore": 0o755 }, "./3700kvstore"],
      [{ "4730kvstore": 0o755, "4730kvstore.go": 0o644 }, "./4730kvstore"],
      [{ "4730kvstore": 0o755, "3700kvstore": "4730kvstore" }, "./3700kvstore"],
    ] as const) {
      enter(files);
      const { command, notice } = findReplica(undefined);
      assert.deepEqual([command.text, notice], [expected, undefined]);
    }
  });

  test("findReplica does not fall back to Keelson's replica if the student's replica cannot start", () => {
    for (const [files, message] of [
      [{ "3700kvstore.py": 0o755 }, /only 3700kvstore\.py; .*--replica "python3 3700kvstore\.py"/],
      [{ "4700KVStore": 0o755 }, /only 4700KVStore; build or rename it/],
      [{ "4730kvstore": 0o644 }, /not executable; run chmod/],
      [{ "3700kvstore": "target/kv" }, /is a link to "target\/kv", which doesn't exist/],
      [{ "3700kvstore": 0o755, "4730kvstore": 0o755 }, /both .* choose one with --replica/],
    ] as const) {
      enter(files);
      for (const fallsBack of [true, false]) assert.throws(() => findReplica(undefined, { fallsBack }), message);
    }
  });

  test("findReplica falls back to Keelson's replica with a notice, but only on request", () => {
    enter({});
    assert.throws(() => findReplica(undefined), /no replica to test.*Keelson's own replica is .*3700kvstore$/);
    assert.match(findReplica(undefined, { fallsBack: true }).notice ?? "", /Keelson's own replica/);
    assert.equal(findReplica(path.join(ROOT, "3700kvstore")).notice, undefined);
    process.chdir(ROOT);
    assert.equal(findReplica(undefined).notice, undefined);
  });
});
