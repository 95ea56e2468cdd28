import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import type { Entry } from "../../raft/index.ts";
import { type ReadOperation, StorageError, Wal } from "../wal/index.ts";
import { NodeDisk } from "./node-disk.ts";

const OPTIONS = { identity: { clusterId: 1n, memberId: 2n }, nonce: 99, segmentBytes: 16_384 };

async function openOn(disk: NodeDisk) {
  const { wal, recovered, repairs } = Wal.open(disk, OPTIONS);
  await disk.perform(repairs);
  return { wal, recovered };
}

test("a WAL on NodeDisk rotates its segments, closes cleanly and is recovered", async () => {
  const directory = path.join(temporaryDirectory(), "a", "b");
  const disk = new NodeDisk(directory);
  const { wal } = await openOn(disk);
  for (let index = 1; index <= 100; index++) {
    const entry: Entry = { index, term: 1, type: "command", command: new Uint8Array(700).fill(index) };
    const hardState = { currentTerm: 1, votedFor: "a", commitIndex: index - 1 };
    const work = wal.append([{ snapshot: undefined, entries: [entry], hardState }]);
    assert(work !== undefined);
    await disk.perform(work);
    for (
      let more = wal.background({ isMarkDue: index === 100 });
      more;
      more = wal.background({ isMarkDue: index === 100 })
    ) {
      await disk.perform(more);
    }
  }
  await disk.close();
  assert(readdirSync(directory).filter((name) => name.endsWith(".wal")).length > 5);
  assert.equal(statSync(path.join(directory, "synced")).mode & 0o777, 0o600);
  const again = new NodeDisk(directory);
  const before = readdirSync(directory).map((name) => readFileSync(path.join(directory, name)).toString("hex"));
  const { recovered } = await openOn(again);
  assert.equal(recovered.entries.length, 100);
  assert.deepEqual(recovered.hardState, { currentTerm: 1, votedFor: "a", commitIndex: 99 });
  assert.equal(recovered.tornBytes, 0);
  await again.close();
  const after = readdirSync(directory).map((name) => readFileSync(path.join(directory, name)).toString("hex"));
  assert.equal(after.length, before.length - 1, "only the spare segment is removed");
});

test("NodeDisk reads a whole file, including data after megabytes of zeros", async () => {
  const directory = temporaryDirectory();
  const bytes = new Uint8Array(4 * 2 ** 20 + 5);
  for (const at of [2 ** 20 - 1, 3 * 2 ** 20, bytes.length - 1]) bytes[at] = 7;
  writeFileSync(path.join(directory, "file"), bytes);
  const disk = new NodeDisk(directory);
  assert.equal(Buffer.compare(disk.read("file") ?? assert.fail("the file is missing"), bytes), 0);
  await disk.close();
});

test("a NodeDisk read stops at the end of the file, and reports a failure without throwing", async () => {
  const directory = temporaryDirectory();
  writeFileSync(path.join(directory, "file"), Uint8Array.of(1, 2, 3));
  const disk = new NodeDisk(directory);
  const readOf = (name: string): ReadOperation => ({ type: "read", name, at: 1, into: new Uint8Array(3) });
  const [found, missing] = [readOf("file"), readOf("missing")];
  await disk.runAll([found, missing]);
  assert.deepEqual([found.into, found.error], [Uint8Array.of(2, 3, 0), undefined]);
  assert.match(missing.error ?? "", /ENOENT/);
});

test("a NodeDisk error names the operation and the file", async () => {
  const disk = new NodeDisk(path.join(temporaryDirectory(), "a", "b"));
  await assert.rejects(disk.run({ type: "sync", name: "missing" }), (error) => {
    assert(error instanceof StorageError);
    assert.match(error.message, /^cannot sync .*missing: ENOENT/);
    return true;
  });
});

test("NodeDisk reports a stat error instead of treating the file as missing", () => {
  const directory = temporaryDirectory();
  const disk = new NodeDisk(directory);
  symlinkSync("loop", path.join(directory, "loop"));
  assert.throws(() => disk.read("loop"), { name: "StorageError", message: /ELOOP/ });
  assert.equal(disk.read("missing"), undefined);
});
