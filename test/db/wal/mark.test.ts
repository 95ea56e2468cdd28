// Tests the synced mark, which records how much of the WAL is known to be durable. Recovery may truncate corrupt
// records after the mark as a torn write, but must never truncate records before the mark.
import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { CorruptionError, Wal } from "../../../src/db/wal/index.ts";
import { CrashDisk } from "../../../src/lab/simulator/index.ts";
import { OPTIONS, openOn, perform } from "./workload.ts";

const SEED = process.env["KEELSON_SEED"] ?? "mark-1";
const REPLAY = `replay: KEELSON_SEED=${SEED} npm test -- wal/mark`;
const FILE = "0000000000000001.wal";
const SECTOR = 512;
const MARKED = 4;
const WRITTEN = 7;

/**
 * Writes WRITTEN entries, and advances the synced mark only after the first MARKED entries. Returns the disk and the
 * end offset of each record.
 */
function busyLog(): { readonly disk: CrashDisk; readonly ends: readonly number[] } {
  const disk = new CrashDisk();
  const run = disk.run.bind(disk);
  const ends: number[] = [];
  const { wal } = openOn(disk, (operation) => run(operation));
  for (let index = 1; index <= WRITTEN; index++) {
    // Some records take one sector, some two.
    const entry = {
      index,
      term: 1,
      type: "command",
      command: new Uint8Array(index % 2 === 0 ? 700 : 20).fill(index),
    } as const;
    perform(wal.append([{ snapshot: undefined, entries: [entry], hardState: undefined }]), (operation) => {
      if (operation.type === "write") ends.push(operation.at + operation.bytes.length);
      run(operation);
    });
    if (index === MARKED) perform(wal.background({ isMarkDue: true }), run);
  }
  return { disk, ends };
}

const DAMAGES: Readonly<Record<string, (bytes: Uint8Array, prng: Prng) => void>> = {
  zeros: (bytes) => bytes.fill(0),
  garbage: (bytes, prng) => {
    for (const at of bytes.keys()) bytes[at] = prng.uint32() & 0xff;
  },
};

test("a corrupt WAL tail is an error if it starts before the synced mark, and is truncated otherwise", () => {
  const { disk, ends } = busyLog();
  const endOfMarked = ends[MARKED - 1] ?? 0;
  const endOfAll = ends[WRITTEN - 1] ?? 0;
  const counts = { refused: 0, repaired: 0 };
  for (const [damage, inflict] of Object.entries(DAMAGES)) {
    for (let from = 2 * SECTOR; from < endOfAll; from += SECTOR) {
      const damaged = disk.copy();
      const bytes = damaged.read(FILE) ?? new Uint8Array(0);
      inflict(bytes.subarray(from, endOfAll), new Prng(`${SEED}/${damage}/${from}`));
      damaged.put(FILE, bytes);
      const where = `${damage} from byte ${from}; ${REPLAY}`;
      if (from < endOfMarked) {
        assert.throws(() => Wal.open(damaged, OPTIONS), CorruptionError, where);
        assert.deepEqual(damaged.read(FILE), bytes, `${where}: nothing is changed`);
        counts.refused++;
      } else {
        const { recovered } = openOn(damaged, (operation) => damaged.run(operation));
        assert.equal(recovered.entries.length, ends.filter((end) => end <= from).length, where);
        assert.equal(openOn(damaged, () => undefined).recovered.tornBytes, 0, where);
        counts.repaired++;
      }
    }
  }
  assert(counts.refused > 5 && counts.repaired > 5, JSON.stringify(counts));
});

test("the WAL survives a kill during one synced mark update followed by a power loss during the next", () => {
  const { disk } = busyLog();
  const run = disk.run.bind(disk);
  const writeMark = (wal: Wal) => {
    for (const operation of wal.background({ isMarkDue: true })?.operations ?? []) {
      if (operation.type === "sync") return;
      run(operation);
    }
  };
  const { wal: killed } = openOn(disk, run);
  const entry = { index: WRITTEN + 1, term: 1, type: "no-op" } as const;
  perform(killed.append([{ snapshot: undefined, entries: [entry], hardState: undefined }]), run);
  writeMark(killed);
  const { wal } = openOn(disk, run);
  perform(
    wal.append([{ snapshot: undefined, entries: [{ ...entry, index: WRITTEN + 2 }], hardState: undefined }]),
    run,
  );
  writeMark(wal);
  for (let at = 0; at < 20; at++) {
    const survivor = disk.crashed("garbage", new Prng(`${SEED}/${at}`));
    assert.equal(Wal.open(survivor, OPTIONS).recovered.entries.length, WRITTEN + 2, REPLAY);
  }
});

test("the WAL's synced mark doesn't cover a record that is still being written", () => {
  const { disk } = busyLog();
  const run = disk.run.bind(disk);
  const { wal } = openOn(disk, run);
  const appendAt = (index: number) =>
    wal.append([{ snapshot: undefined, entries: [{ index, term: 1, type: "no-op" }], hardState: undefined }]);
  perform(appendAt(WRITTEN + 1), run);
  appendAt(WRITTEN + 2); // the power fails before this append is written
  perform(wal.background({ isMarkDue: true }) ?? assert.fail("the mark was not advanced"), run);
  assert.equal(Wal.open(disk, OPTIONS).recovered.entries.length, WRITTEN + 1);
});
