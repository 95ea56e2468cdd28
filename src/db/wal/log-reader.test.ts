// Reading entries back from the segments of an open log.
import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../base/index.ts";
import { CrashDisk } from "../../lab/simulator/index.ts";
import type { Entry } from "../../raft/index.ts";
import { LogReader, type ReadResult } from "./log-reader.ts";
import { Wal, type Work } from "./wal.ts";

const SEED = process.env["KEELSON_SEED"] ?? "1";
const REPLAY = `replay: KEELSON_SEED=${SEED} npm test -- wal/log-reader`;
const READS_MAX = 1000;

/** Writes a random log with overwritten entries and oversized records. `log` has the entries that remain. */
function writtenLog(prng: Prng) {
  const disk = new CrashDisk();
  const perform = (work: Work | undefined): void => {
    for (const operation of work?.operations ?? []) disk.run(operation);
    work?.done();
  };
  const segmentBytes = prng.pick([1024, 4096, 32_768]);
  const { wal, repairs } = Wal.open(disk, { identity: { clusterId: 1n, memberId: 2n }, nonce: 1, segmentBytes });
  perform(repairs);
  const log: Entry[] = [];
  let term = 1;
  for (let batch = 0; batch < 40; batch++) {
    if (prng.chance(0.2)) {
      term++;
      log.length = Math.max(0, log.length - prng.integer({ from: 0, to: 12 }));
    }
    const entries = Array.from({ length: prng.integer({ from: 1, to: 5 }) }, (_, at): Entry => {
      const command = new Uint8Array(prng.pick([1, 100, 456, 3000])).fill(batch);
      return { type: "command", index: log.length + at + 1, term, command };
    });
    log.push(...entries);
    perform(wal.append([{ snapshot: undefined, entries, hardState: undefined }]));
  }
  /** Reads up to `lastIndex`, or up to the first damage. */
  const readTo = (reader: LogReader, lastIndex: number): { entries: Entry[]; damage?: string } => {
    const entries: Entry[] = [];
    for (let reads = 0; reader.nextIndex <= lastIndex; reads++) {
      assert.ok(reads < READS_MAX, REPLAY);
      const results: ReadResult[] = [];
      perform(wal.read(reader, (result) => results.push(result)));
      const result = results[0] ?? assert.fail();
      if ("damage" in result) return { entries, damage: result.damage };
      entries.push(...result.entries);
    }
    return { entries };
  };
  return { disk, log, readTo };
}

test("a log reader skips overwritten entries, pauses at the last known term, and continues later", () => {
  const prng = new Prng(`${SEED}/intact`);
  for (let round = 0; round < 200; round++) {
    const { log, readTo } = writtenLog(prng);
    const from = prng.integer({ from: 1, to: log.length });
    const pauseIndex = prng.integer({ from, to: log.length });
    let lastIndex = pauseIndex;
    const reader = new LogReader(from, (index) => (index <= lastIndex ? log[index - 1]?.term : undefined));
    assert.deepEqual(readTo(reader, lastIndex), { entries: log.slice(from - 1, pauseIndex) }, REPLAY);
    lastIndex = log.length;
    assert.deepEqual(readTo(reader, lastIndex), { entries: log.slice(pauseIndex) }, REPLAY);
  }
});

test("a log reader reports a damaged or missing segment, and returns no wrong entry", () => {
  const prng = new Prng(`${SEED}/damaged`);
  let reported = 0;
  for (let round = 0; round < 200; round++) {
    const { disk, log, readTo } = writtenLog(prng);
    const name = prng.pick(disk.list().filter((file) => file.endsWith(".wal")));
    const bytes = disk.read(name) ?? assert.fail();
    const at = prng.integer({ from: 0, to: bytes.findLastIndex((byte) => byte !== 0) });
    const kind = prng.pick(["overwritten", "truncated", "missing"]);
    if (kind === "missing") disk.delete(name);
    else disk.put(name, kind === "truncated" ? bytes.slice(0, at) : bytes.fill(0xa5, at, at + 512));
    const { entries, damage } = readTo(new LogReader(1, (index) => log[index - 1]?.term), log.length);
    assert.deepEqual(entries, log.slice(0, entries.length), REPLAY);
    if (damage === undefined) continue;
    assert.ok(damage.startsWith(name), `${damage}; ${REPLAY}`);
    reported++;
  }
  assert.ok(reported > 100, `${reported}; ${REPLAY}`);
});
