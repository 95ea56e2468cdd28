// WAL appends and background work (preallocating and deleting segments) run concurrently. Neither may reuse or delete a
// segment that the other still needs.
import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../../src/base/index.ts";
import {
  type Batch,
  type DiskOperation,
  type DiskReader,
  StorageError,
  Wal,
  type WalOptions,
} from "../../../src/db/wal/index.ts";
import { CrashDisk } from "../../../src/lab/simulator/index.ts";
import { OPTIONS, openOn, perform } from "./workload.ts";

const VOTE = { currentTerm: 1, votedFor: "a", commitIndex: 0 };

function entryAt(index: number, bytes = 3000): Batch {
  const command = new Uint8Array(bytes).fill(index);
  return { snapshot: undefined, entries: [{ index, term: 1, type: "command", command }], hardState: undefined };
}

test("preallocating the next WAL segment at any point during an append loses no entries", () => {
  for (let place = 0; place < 5; place++) {
    const disk = new CrashDisk();
    const run = (operation: DiskOperation): void => disk.run(operation);
    const { wal } = openOn(disk, run);
    for (let index = 1; index <= 12; index++) {
      const append = wal.append([entryAt(index)]);
      assert(append !== undefined);
      for (const [at, operation] of [...append.operations].entries()) {
        if (at === place) perform(wal.background({ isMarkDue: false }), run);
        run(operation);
      }
      append.done();
      perform(wal.background({ isMarkDue: false }), run);
    }
    const { recovered } = openOn(disk, run);
    assert.deepEqual(
      recovered.entries.map(({ index }) => index),
      Array.from({ length: 12 }, (_, at) => at + 1),
      `background work before operation ${place} of an append`,
    );
  }
});

test("an obsolete WAL segment is deleted only after the next segment's directory entry is durable", () => {
  const prng = new Prng("a segment goes");
  const disk = new CrashDisk();
  const run = (operation: DiskOperation): void => disk.run(operation);
  const { wal } = openOn(disk, run);
  perform(wal.append([{ snapshot: undefined, entries: [], hardState: VOTE }]), run);
  // The first entry is too large for the first segment, which therefore stays empty.
  const append = wal.append([entryAt(1, 9000)]);
  assert(append !== undefined);
  for (const operation of append.operations) {
    perform(wal.background({ isMarkDue: false }), run);
    const { recovered } = openOn(disk.crashed("nothing", prng), () => undefined);
    assert.deepEqual(recovered.hardState, VOTE);
    run(operation);
  }
  append.done();
  perform(wal.background({ isMarkDue: false }), run);
  assert(!disk.list().includes("0000000000000001.wal"), `obsolete segments are gone: ${disk.list()}`);
});

test("the disk space for a WAL segment stays reserved while an append creates the segment", () => {
  const disk = new CrashDisk();
  const run = (operation: DiskOperation): void => disk.run(operation);
  const { wal } = openOn(disk, run);
  for (let index = 1; index <= 20; index++) {
    const before = wal.tail.name;
    const append = wal.append([entryAt(index, 600)]);
    const reserved = wal.reserveBytes;
    perform(append, run);
    if (wal.tail.name === before) continue;
    assert.deepEqual([reserved, wal.reserveBytes], [wal.nextSegmentBytes, 0]);
    return;
  }
  assert.fail("no append created a segment");
});

/** Returns a log whose last segment is half full, and the work that prepares its spare. */
function withSpareDue() {
  const disk = new CrashDisk();
  const run = (operation: DiskOperation): void => disk.run(operation);
  const { wal } = openOn(disk, run);
  perform(wal.append([entryAt(1, 5000)]), run);
  return { disk, run, wal, preparation: wal.background({ isMarkDue: false }) ?? assert.fail("no spare is due") };
}

test("a restart keeps an unused spare, and the next segment is made from it", () => {
  const { disk, run, preparation } = withSpareDue();
  perform(preparation, run);
  const { wal } = openOn(disk, run);
  assert.equal(wal.background({ isMarkDue: false }), undefined);
  perform(wal.append([entryAt(2, 5000)]), (operation) => {
    assert.notEqual(operation.type, "create");
    run(operation);
  });
  assert.equal(wal.tail.name, "0000000000000002.wal");
  assert.equal(openOn(disk, run).recovered.entries.length, 2);
});

test("a restart deletes a spare that was not synced, was written to, has another size or is unreadable", () => {
  const reopen = (disk: DiskReader, options: Partial<WalOptions> = {}): void => {
    const { wal, repairs } = Wal.open(disk, { ...OPTIONS, ...options });
    assert.equal(wal.nextSegmentBytes, wal.segmentBytes);
    const removed = [...repairs.operations].flatMap((step) => (step.type === "remove" ? step.name : []));
    assert.deepEqual(
      removed,
      disk.list().filter((name) => name.endsWith(".new")),
    );
    assert.equal(removed.length, 1);
  };
  const unsynced = withSpareDue();
  for (const operation of unsynced.preparation.operations) {
    if (operation.type === "sync") break;
    unsynced.run(operation);
  }
  reopen(unsynced.disk);

  const { disk, run, preparation } = withSpareDue();
  perform(preparation, run);
  reopen(disk, { segmentBytes: 16_384 });
  reopen(disk, { mayKeepSpare: () => false });
  reopen({
    list: () => disk.list(),
    read(name) {
      if (name === "spare.new") throw new StorageError("EIO");
      return disk.read(name);
    },
  });
  run({ type: "write", name: "spare.new", at: 8191, bytes: Uint8Array.of(1) });
  reopen(disk);
});
