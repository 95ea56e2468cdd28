// The removal of segments that a snapshot replaces.
import assert from "node:assert/strict";
import test from "node:test";
import { Wal } from "../../../src/db/wal/index.ts";
import { CrashDisk } from "../../../src/lab/simulator/index.ts";
import { membershipOf } from "../../../src/raft/index.ts";
import { OPTIONS, openOn, perform } from "./workload.ts";

const FIRST_SEGMENT = "0000000000000001.wal";
/** These fill more than two segments. */
const ENTRIES_PER_ROUND = 10;

test("WAL segments are deleted only after the record of the snapshots that replace them is durable", () => {
  const disk = new CrashDisk();
  const run = disk.run.bind(disk);
  const { wal } = openOn(disk, run);
  const finishBackground = (): void => {
    for (let work = wal.background({ isMarkDue: false }); work; work = wal.background({ isMarkDue: false }))
      perform(work, run);
  };
  for (let index = 1; index <= 2 * ENTRIES_PER_ROUND; index++) {
    const entry = { index, term: 1, type: "command", command: new Uint8Array(2000) } as const;
    const hardState = { currentTerm: 1, votedFor: undefined, commitIndex: index };
    perform(wal.append([{ snapshot: undefined, entries: [entry], hardState }]), run);
    if (index % ENTRIES_PER_ROUND !== 0) continue;
    // Entries may be removed once two snapshots cover them.
    for (const lastIncludedIndex of [index - 1, index]) {
      const content = { membership: membershipOf(["a"]), state: new Uint8Array(1) };
      perform(wal.saveSnapshot({ lastIncludedIndex, lastIncludedTerm: 1, ...content }), run);
    }
    const naming = wal.append([]);
    finishBackground();
    // The power fails before the record is written.
    assert.equal(Wal.open(disk.copy(), OPTIONS).recovered.entries.at(-1)?.index, index);
    perform(naming, run);
    finishBackground();
  }
  assert.equal(disk.read(FIRST_SEGMENT), undefined);
});
