// The reuse of obsolete segments. crash.sim.test.ts also crashes logs that recycle.
import assert from "node:assert/strict";
import test from "node:test";
import { CorruptionError, type DiskOperation, Wal } from "../../../src/db/wal/index.ts";
import { CrashDisk } from "../../../src/lab/simulator/index.ts";
import { membershipOf } from "../../../src/raft/index.ts";
import { OPTIONS, openOn, perform } from "./workload.ts";

/** Writes entries of equal size, so that old records lie exactly where recovery expects the next one. */
function recycledLog() {
  const disk = new CrashDisk();
  const created: string[] = [];
  const run = (operation: DiskOperation) => {
    if (operation.type === "create" && operation.length === OPTIONS.segmentBytes) created.push(operation.name);
    disk.run(operation);
  };
  const { wal } = openOn(disk, run);
  const finishBackground = (recycles: boolean) => {
    const next = () => wal.background({ isMarkDue: true, recycles });
    for (let work = next(); work; work = next()) perform(work, run);
  };
  const append = () => {
    const index = wal.lastIndex + 1;
    const entry = { index, term: 1, type: "command", command: new Uint8Array(800).fill(index) } as const;
    const hardState = { currentTerm: 1, votedFor: undefined, commitIndex: index };
    perform(wal.append([{ snapshot: undefined, entries: [entry], hardState }]), run);
  };
  while (wal.lastIndex < 300 || wal.tail.bytes > 2048) {
    append();
    if (wal.lastIndex % 20 === 0) {
      const content = { lastIncludedTerm: 1, membership: membershipOf(["a"]), state: new Uint8Array(1) };
      perform(wal.saveSnapshot({ lastIncludedIndex: wal.lastIndex, ...content }), run);
    }
    finishBackground(true);
  }
  return { disk, wal, created, append, finishBackground };
}

function damage(disk: CrashDisk, name: string, at: number) {
  const bytes = disk.read(name) ?? assert.fail(name);
  bytes.fill(0xa5, at, at + 1);
  disk.put(name, bytes);
}

test("a busy WAL reuses its segments, and recovery takes their old records for padding", () => {
  const { disk, wal, created } = recycledLog();
  const segments = Number.parseInt(wal.tail.name, 16);
  assert(segments > 40 && created.length < 12, `${created.length} files were created for ${segments} segments`);
  const padding = disk.read(wal.tail.name)?.subarray(wal.tail.bytes);
  assert(padding?.some((byte) => byte !== 0));
  const { recovered } = openOn(disk, ({ type }) => assert.notEqual(type, "create", "nothing needs a repair"));
  assert.equal(recovered.tornBytes, 0);
  assert.equal(recovered.entries.at(-1)?.index, wal.lastIndex);
});

test("in a recycled segment, a damaged record is a torn write only if nothing shows that it was synced", () => {
  const { disk, wal, append, finishBackground } = recycledLog();
  const { name, bytes: start } = wal.tail;
  const damaged = (offset: number) => {
    const copy = disk.copy();
    damage(copy, name, start + offset);
    return () => Wal.open(copy, OPTIONS).recovered;
  };
  const [HEADER, BODY] = [8, 600];
  append();
  assert.equal(damaged(BODY)().tornBytes, 1024);
  for (const offset of [HEADER, BODY]) assert.equal(damaged(offset)().entries.at(-1)?.index, wal.lastIndex - 1);
  append();
  for (const offset of [HEADER, BODY]) assert.throws(damaged(offset), /was synced before the one at byte/);
  finishBackground(true);
  for (const offset of [HEADER, BODY]) assert.throws(damaged(1024 + offset), CorruptionError);
});

test("segments that were kept for reuse are deleted when recycling ends", () => {
  const { disk, finishBackground } = recycledLog();
  const count = () => disk.list().filter((name) => name.endsWith(".wal")).length;
  const before = count();
  finishBackground(false);
  assert(count() < before);
  const { skippedSegments } = Wal.open(disk, OPTIONS);
  assert.equal(skippedSegments, 0);
});
