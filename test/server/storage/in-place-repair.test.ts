// Tests the repair of the last WAL segment on a disk that has no space for a copy. The repair runs on real files, and
// its operations are then replayed on a simulated disk, with a power loss at every step.
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { EngineDirectory, NodeDisk } from "../../../src/db/adapters/index.ts";
import { FIRST_ENGINE } from "../../../src/db/replica/index.ts";
import { type DiskOperation, type Recovered, StorageError, Wal } from "../../../src/db/wal/index.ts";
import { CRASH_CLASSES, CrashDisk } from "../../../src/lab/simulator/index.ts";
import type { Entry } from "../../../src/raft/index.ts";
import { identityText } from "../../../src/server/identity/identity-file.ts";
import { type DataLayout, dataLayout } from "../../../src/server/identity/index.ts";
import { reclaimDiskSpace } from "../../../src/server/storage/reclaim-space.ts";
import { checkRecovery, type Expectation } from "../../db/wal/wal-run.ts";
import { describe, EMPTY_MODEL, IDENTITY, modelAfter, OPTIONS, openOn, perform } from "../../db/wal/workload.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

// The repair overwrites acknowledged records, so it relies on atomic sector writes. Unlike a repair that copies the
// segment, it does not survive a power loss that fills the sectors being written with garbage.
const ATOMIC_CRASH_CLASSES = CRASH_CLASSES.filter((kind) => kind !== "garbage");
const FAULTS = ["torn write", "missing sync", "failed sync"] as const;

for (const fault of FAULTS) {
  test(`an in-place segment repair after a ${fault} survives a power loss at every step`, async (t) => {
    const { disk, segment, expectation } = interruptedLog(fault);
    const before = Wal.open(disk, OPTIONS).recovered;
    assert.equal(before.tornBytes > 0, fault === "torn write");
    const layout = await writeDataDirectory(disk);
    const operations = await repairOnFullDisk(t, layout);
    assert(!operations.some(({ type }) => type === "create"), "the repair creates no file");

    // CrashDisk cannot truncate files. A power loss may undo the truncation until the segment is synced.
    const { size } = fs.statSync(path.join(layout.wal, segment));
    let lengths = [size, Number.POSITIVE_INFINITY];
    for (const operation of operations) {
      for (const recovered of recoveriesAfterCrash(disk, segment, lengths)) checkRecovery(recovered, expectation);
      disk.run(operation);
      if (operation.type === "sync" && operation.name === segment) lengths = [size];
    }

    // The member now relies on every recovered entry, including an entry that was never acknowledged.
    const fromFiles = Wal.open(new NodeDisk(layout.wal), OPTIONS).recovered;
    for (const recovered of [fromFiles, ...recoveriesAfterCrash(disk, segment, lengths)]) {
      assert.equal(describe(recovered), describe(before));
      assert.equal(recovered.tornBytes, 0);
    }
  });
}

/** Returns a log with three acknowledged entries, and a fourth entry whose append was interrupted by `fault`. */
function interruptedLog(fault: (typeof FAULTS)[number]) {
  const disk = new CrashDisk();
  const { wal } = openOn(disk, (operation) => disk.run(operation));
  const hardState = { currentTerm: 1, votedFor: "a", commitIndex: 0 };
  const first = { snapshot: undefined, hardState, entries: [1, 2, 3].map(entryAt) };
  const second = { ...first, entries: [entryAt(4)] };
  perform(wal.append([first]), (operation) => disk.run(operation));
  const [write] = wal.append([second])?.operations ?? [];
  assert(write?.type === "write");
  if (fault === "torn write") assert.throws(() => disk.runWithFault(write, "short write"), StorageError);
  else disk.run(write);
  if (fault === "failed sync") assert.throws(() => disk.failSync(write.name), StorageError);
  const acknowledged = modelAfter(EMPTY_MODEL, first);
  const written = modelAfter(acknowledged, second);
  const expectation: Expectation = { acknowledged, written, snapshots: new Map(), snapshotIndex: 0 };
  return { disk, segment: write.name, expectation };
}

function entryAt(index: number): Entry {
  return { index, term: 1, type: "command", command: new Uint8Array(700).fill(index) };
}

/** Creates a real data directory with an empty store and the log files of `disk`. */
async function writeDataDirectory(disk: CrashDisk): Promise<DataLayout> {
  const layout = dataLayout({ dataDir: temporaryDirectory(), walDir: undefined });
  fs.mkdirSync(layout.wal, { recursive: true });
  for (const name of disk.list()) fs.writeFileSync(path.join(layout.wal, name), disk.read(name) ?? "");
  const identity = { ...IDENTITY, firstMembers: [], foundMembers: [], logCreated: true, removed: false };
  fs.writeFileSync(layout.identity, identityText(identity));
  const engines = new EngineDirectory(layout.store, { identity, onFailure: assert.ifError });
  engines.open(FIRST_ENGINE);
  await engines.close();
  return layout;
}

/** Runs the repair while the file system reports no free space, and returns the operations on the log files. */
async function repairOnFullDisk(t: TestContext, layout: DataLayout): Promise<readonly DiskOperation[]> {
  const stats = { ...fs.statfsSync(layout.wal), bavail: 0, bfree: 0 };
  t.mock.method(fs, "statfsSync", () => stats);
  const run = t.mock.method(NodeDisk.prototype, "run");
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  await reclaimDiskSpace(layout, { warn: (fields: unknown) => assert.fail(JSON.stringify(fields)) });
  return run.mock.calls.map((call) => call.arguments[0]);
}

/** Yields the recovered logs after various power losses, with `segment` truncated to each of `lengths`. */
function* recoveriesAfterCrash(disk: CrashDisk, segment: string, lengths: readonly number[]): Generator<Recovered> {
  for (const kind of ATOMIC_CRASH_CLASSES) {
    for (const length of lengths) {
      for (let seed = 0; seed < 5; seed++) {
        const crashed = disk.crashed(kind, new Prng(`${kind}/${seed}`));
        const bytes = crashed.read(segment);
        assert(bytes !== undefined, "the segment exists");
        crashed.put(segment, bytes.slice(0, length));
        yield openOn(crashed, (operation) => crashed.run(operation)).recovered;
      }
    }
  }
}
