import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { Prng } from "../../../base/index.ts";
import { NODE_FILES } from "../../../db/adapters/files/index.ts";
import { type SmallFiles, VirtualFiles } from "./virtual-files.ts";

/**
 * Returns the possible contents of /d/a after `write` and a crash. Initially, the file is synced and contains "old".
 */
function outcomes(write: (files: VirtualFiles) => void): string[] {
  const found = Array.from({ length: 300 }, (_, seed) => {
    const files = new VirtualFiles();
    files.makeDirectory("/d");
    files.write("/d/a", "old");
    files.sync("/d/a");
    files.sync("/d");
    write(files);
    files.crash(new Prng(seed));
    return files.exists("/d/a") ? files.read("/d/a") : "missing";
  });
  return [...new Set(found)].sort();
}

function replace({ syncsFile, syncsDirectory }: { syncsFile: boolean; syncsDirectory: boolean }) {
  return outcomes((files) => {
    files.write("/d/b", "new");
    if (syncsFile) files.sync("/d/b");
    files.rename("/d/b", "/d/a");
    if (syncsDirectory) files.sync("/d");
  });
}

test("VirtualFiles: replacing a file is durable only if both the file and its directory are synced", () => {
  assert.deepEqual(replace({ syncsFile: true, syncsDirectory: true }), ["new"]);
  assert.deepEqual(replace({ syncsFile: true, syncsDirectory: false }), ["new", "old"]);
  assert.deepEqual(replace({ syncsFile: false, syncsDirectory: true }), ["", "n", "ne", "new"]);
});

test("VirtualFiles: a removed file may reappear after a crash until its parent directory is synced", () => {
  const remove = (synced: string) =>
    outcomes((files) => {
      files.remove("/d/a");
      files.sync(synced);
    });
  assert.deepEqual(remove("/"), ["missing", "old"]);
  assert.deepEqual(remove("/d"), ["missing"]);
});

test("VirtualFiles behaves like the real file system for random operations without a crash", () => {
  const root = temporaryDirectory();
  const virtual = new VirtualFiles();
  virtual.makeDirectory(root);
  const random = new Prng(1);
  const directory = () => path.join(root, random.pick(["x", "y", "z"]));
  for (let step = 0; step < 500; step++) {
    const [one, other] = [directory(), directory()];
    const [file, target] = [path.join(one, random.pick(["a", "b"])), path.join(other, random.pick(["a", "b"]))];
    const operation = random.pick<(files: SmallFiles) => unknown>([
      (files) => files.makeDirectory(one),
      (files) => files.write(file, `${step}`),
      (files) => files.read(file),
      (files) => files.exists(file),
      (files) => files.list(one).toSorted(),
      (files) => files.rename(file, target),
      (files) => one === other || files.rename(one, other),
      (files) => files.remove(file),
    ]);
    const [found, expected] = [virtual, NODE_FILES].map((files) => {
      try {
        return operation(files);
      } catch (error) {
        return Object(error).code;
      }
    });
    assert.deepEqual(found, expected, `step ${step}: ${operation}`);
  }
});
