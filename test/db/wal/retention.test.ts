// Segments that are kept only for a follower: their cost, their deletion, and a startup that finds them.
import assert from "node:assert/strict";
import test from "node:test";
import { CorruptionError, Wal } from "../../../src/db/wal/index.ts";
import { CrashDisk } from "../../../src/lab/simulator/index.ts";
import { membershipOf } from "../../../src/raft/index.ts";
import { OPTIONS, openOn, perform } from "./workload.ts";

const ENTRIES = 60;
const SNAPSHOT_EVERY = 10;

/** Writes a log with a snapshot after every few entries. The last record is that of the last snapshot. */
function writtenLog({ retainedIndex = Number.POSITIVE_INFINITY, isMarkDue = true } = {}) {
  const disk = new CrashDisk();
  const run = disk.run.bind(disk);
  const { wal } = openOn(disk, run);
  const finishBackground = (): void => {
    for (let work = wal.background({ isMarkDue }); work; work = wal.background({ isMarkDue })) perform(work, run);
  };
  wal.retainAfter(retainedIndex);
  for (let index = 1; index <= ENTRIES; index++) {
    const entry = { index, term: 1, type: "command", command: new Uint8Array(2000).fill(index) } as const;
    const hardState = { currentTerm: 1, votedFor: undefined, commitIndex: index };
    perform(wal.append([{ snapshot: undefined, entries: [entry], hardState }]), run);
    if (index % SNAPSHOT_EVERY !== 0) continue;
    const content = { membership: membershipOf(["a"]), state: new Uint8Array(1) };
    perform(wal.saveSnapshot({ lastIncludedIndex: index - 2, lastIncludedTerm: 1, ...content }), run);
    perform(wal.append([]), run);
    finishBackground();
  }
  return { disk, wal, finishBackground };
}

function segmentsOf(disk: CrashDisk): readonly string[] {
  return disk.list().filter((name) => name.endsWith(".wal"));
}

function withDamage(disk: CrashDisk, name: string): CrashDisk {
  const damaged = disk.copy();
  damaged.put(name, (disk.read(name) ?? assert.fail()).fill(0xa5, 520, 530));
  return damaged;
}

test("retained WAL segments count as reclaimable, and are deleted when the retention ends", () => {
  const usual = segmentsOf(writtenLog().disk);
  const { disk, wal, finishBackground } = writtenLog({ retainedIndex: 15 });
  const extra = segmentsOf(disk).filter((name) => !usual.includes(name));
  const extraBytes = extra.reduce((sum, name) => sum + (disk.read(name)?.length ?? 0), 0);
  assert.ok(extra.length > 5);
  assert.deepEqual([wal.reclaimableBytes, wal.bytesToRetain(15), wal.bytesToRetain(55)], [extraBytes, extraBytes, 0]);
  assert.equal(wal.bytesToRetain(1), undefined);
  wal.retainAfter(Number.POSITIVE_INFINITY);
  finishBackground();
  assert.deepEqual(segmentsOf(disk), usual);
  assert.equal(wal.reclaimableBytes, 0);
});

test("a startup reads exactly the WAL segments that would exist without retention, and deletes the others", () => {
  const usual = writtenLog().disk;
  const { disk } = writtenLog({ retainedIndex: 1 });
  const opened: string[] = [];
  const read = (name: string) => {
    opened.push(name);
    return disk.read(name);
  };
  const { recovered, repairs } = Wal.open({ list: () => disk.list(), read }, OPTIONS);
  assert.deepEqual(opened.filter((name) => name.endsWith(".wal")).sort(), segmentsOf(usual));
  assert.deepEqual(recovered, Wal.open(usual, OPTIONS).recovered);
  perform(repairs, (operation) => disk.run(operation));
  assert.deepEqual(segmentsOf(disk), segmentsOf(usual));
});

test("a startup doesn't hold the WAL segments before a snapshot from the leader, but reads them again in order", () => {
  const { disk, wal } = writtenLog();
  const content = { membership: membershipOf(["a"]), state: new Uint8Array(1) };
  const snapshot = { lastIncludedIndex: 2 * ENTRIES, lastIncludedTerm: 1, ...content };
  perform(wal.append([{ snapshot, entries: [], hardState: undefined }]), (operation) => disk.run(operation));
  const opened: string[] = [];
  const read = (name: string) => {
    if (name.endsWith(".wal")) opened.push(name);
    return disk.read(name);
  };
  const { recovered } = Wal.open({ list: () => disk.list(), read }, OPTIONS);
  const segments = segmentsOf(disk);
  assert.ok(segments.length > 2);
  assert.deepEqual(opened, [...segments.toReversed(), ...segments.slice(0, -1)]);
  assert.equal(recovered.snapshot?.lastIncludedIndex, snapshot.lastIncludedIndex);
});

test("at startup, damage is harmless in a retained WAL segment, and fatal in any other", () => {
  const usual = segmentsOf(writtenLog().disk);
  const { disk } = writtenLog({ retainedIndex: 1 });
  for (const name of segmentsOf(disk)) {
    const open = () => Wal.open(withDamage(disk, name), OPTIONS);
    if (usual.includes(name)) assert.throws(open, CorruptionError, name);
    else assert.equal(open().wal.lastIndex, ENTRIES, name);
  }
});

test("a startup skips no WAL segment on the evidence of a record that may not be synced", () => {
  const [marked, unmarked] = [true, false].map((isMarkDue) => {
    return Wal.open(writtenLog({ retainedIndex: 1, isMarkDue }).disk, OPTIONS).skippedSegments;
  });
  assert.ok(unmarked !== undefined && marked !== undefined && 0 < unmarked && unmarked < marked);
});

test("a startup deletes retained WAL segments before it needs space to copy the last segment", () => {
  const { disk } = writtenLog({ retainedIndex: 1, isMarkDue: false });
  const types = [...Wal.open(disk, OPTIONS).repairs.operations].map(({ type }) => type);
  assert.ok(types.includes("remove") && types.indexOf("remove") < types.indexOf("create"), types.join());
});
