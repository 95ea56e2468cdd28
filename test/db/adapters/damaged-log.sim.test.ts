// Corrupts the WAL files on a real disk at random. Opening the WAL must either fail with a clear error and leave the
// files unchanged, or recover every acknowledged entry.
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { NodeDisk } from "../../../src/db/adapters/index.ts";
import { type OpenedWal, Wal, type WalOptions, type Work } from "../../../src/db/wal/index.ts";
import { type Entry, membershipOf, type Snapshot } from "../../../src/raft/index.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const CASES = Number(process.env["KEELSON_CASES"] ?? 200);
const OPTIONS: WalOptions = { identity: { clusterId: 77n, memberId: 88n }, nonce: 3, segmentBytes: 16_384 };
const ENTRIES = 260;
const scratch = temporaryDirectory();

function entryAt(index: number): Entry {
  return {
    index,
    term: 1 + Math.floor(index / 100),
    type: "command",
    command: Buffer.alloc(40 + (index % 300), index % 251),
  };
}

function snapshotAt(index: number): Snapshot {
  const state = Buffer.alloc(500 + index, index % 13);
  return {
    lastIncludedIndex: index,
    lastIncludedTerm: entryAt(index).term,
    membership: membershipOf(["a", "b", "c"]),
    state,
  };
}

async function perform(disk: NodeDisk, work: Work | undefined): Promise<void> {
  if (work !== undefined) await disk.perform(work);
}

/** Writes a WAL with several segments and two snapshots. If `closed` is true, the synced mark covers every record. */
async function writeLog(directory: string, { closed }: { readonly closed: boolean }): Promise<void> {
  const disk = new NodeDisk(directory);
  const { wal, repairs } = Wal.open(disk, OPTIONS);
  await disk.perform(repairs);
  for (let index = 1; index <= ENTRIES; index++) {
    const hardState = { currentTerm: entryAt(index).term, votedFor: "a", commitIndex: index - 1 };
    await perform(disk, wal.append([{ snapshot: undefined, entries: [entryAt(index)], hardState }]));
    if (index === 90 || index === 170) await perform(disk, wal.saveSnapshot(snapshotAt(index)));
    await perform(disk, wal.background({ isMarkDue: false }));
  }
  if (closed)
    for (let work = wal.background({ isMarkDue: true }); work; work = wal.background({ isMarkDue: true }))
      await perform(disk, work);
  await disk.close();
}

function contentOf(directory: string): ReadonlyMap<string, string> {
  const names = readdirSync(directory).sort();
  return new Map(names.map((name) => [name, readFileSync(path.join(directory, name)).toString("base64")]));
}

type Damage = (bytes: Buffer, random: Prng) => Buffer | undefined;

const DAMAGES: Readonly<Record<string, Damage>> = {
  "bits flipped": (bytes, random) => {
    for (let flips = random.integer({ from: 1, to: 3 }); flips > 0 && bytes.length > 0; flips--) {
      const at = random.integer({ from: 0, to: bytes.length - 1 });
      bytes[at] = (bytes[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
    }
    return bytes;
  },
  "bits flipped where there is content": (bytes, random) => {
    let used = bytes.length;
    while (used > 1 && bytes[used - 1] === 0) used--;
    const at = random.integer({ from: Math.max(0, used - 3000), to: used - 1 });
    bytes[at] = (bytes[at] ?? 0) ^ (1 << random.integer({ from: 0, to: 7 }));
    return bytes;
  },
  "cut off": (bytes, random) => bytes.subarray(0, random.integer({ from: 0, to: bytes.length })),
  zeroed: (bytes, random) => {
    const from = random.integer({ from: 0, to: bytes.length });
    bytes.subarray(from, random.chance(0.5) ? bytes.length : from + random.integer({ from: 1, to: 1024 })).fill(0);
    return bytes;
  },
  "sector overwritten": (bytes, random) => {
    const sector = random.integer({ from: 0, to: Math.floor(bytes.length / 512) });
    bytes.subarray(sector * 512, (sector + 1) * 512).fill(0xa5);
    return bytes;
  },
  longer: (bytes, random) => Buffer.concat([bytes, Buffer.alloc(random.integer({ from: 1, to: 2000 }), 9)]),
  gone: () => undefined,
};

function damageOne(directory: string, random: Prng): string {
  const name = random.pick(readdirSync(directory).sort());
  const [kind, damage] = random.pick(Object.entries(DAMAGES));
  const file = path.join(directory, name);
  const bytes = damage(readFileSync(file), random);
  if (bytes === undefined) rmSync(file);
  else writeFileSync(file, bytes);
  return `${name}: ${kind}`;
}

/** Asserts that every entry up to `lastIndex` was recovered unchanged. */
function checkNothingLost({ recovered }: OpenedWal, lastIndex: number, what: string): void {
  const { snapshot, entries } = recovered;
  const from = snapshot?.lastIncludedIndex ?? 0;
  if (snapshot !== undefined) assert.deepEqual(Buffer.from(snapshot.state), snapshotAt(from).state, what);
  assert.ok(from + entries.length >= lastIndex, `${what}: ${from + entries.length} of ${lastIndex} are left`);
  for (const [at, entry] of entries.entries()) {
    const expected = entryAt(from + 1 + at);
    assert.ok(entry.type === "command" && expected.type === "command", what);
    assert.deepEqual([entry.index, entry.term], [expected.index, expected.term], what);
    assert.ok(Buffer.from(entry.command).equals(expected.command), what);
  }
}

async function tryDamaged(
  original: string,
  { number, closed }: { readonly number: number; readonly closed: boolean },
): Promise<"refused" | "opened"> {
  const directory = path.join(scratch, `${closed}-${number}`);
  mkdirSync(directory);
  for (const name of readdirSync(original)) copyFileSync(path.join(original, name), path.join(directory, name));
  const random = new Prng(`${seed}/damaged/${closed}/${number}`);
  const what = damageOne(directory, random);
  const before = contentOf(directory);
  const disk = new NodeDisk(directory);
  let opened: OpenedWal;
  try {
    opened = Wal.open(disk, OPTIONS);
  } catch (error) {
    assert.ok(
      error instanceof Error && ["CorruptionError", "IncompatibleError"].includes(error.name),
      `${what}: ${error}`,
    );
    assert.match(error.message, /^[^\n]{20,400}$/, what);
    assert.deepEqual(contentOf(directory), before, `${what}: a rejected log is not modified`);
    return "refused";
  }
  // After an unclean shutdown, a corrupt last record is indistinguishable from a torn write. The complete loss of
  // records at the end of the last file is also undetectable.
  const lastCertain = closed ? ENTRIES : /zeroed|cut off|gone/.test(what) ? 0 : ENTRIES - 1;
  checkNothingLost(opened, lastCertain, what);
  await disk.perform(opened.repairs);
  const last = opened.wal.lastIndex;
  const hardState = { currentTerm: 9, votedFor: "b", commitIndex: last };
  await perform(
    disk,
    opened.wal.append([{ snapshot: undefined, entries: [{ ...entryAt(last + 1), term: 9 }], hardState }]),
  );
  await disk.close();
  const again = Wal.open(new NodeDisk(directory), OPTIONS);
  assert.equal(again.wal.lastIndex, last + 1, `${what}: the repaired log accepts appends`);
  assert.equal(again.recovered.hardState?.currentTerm, 9, what);
  rmSync(directory, { recursive: true });
  return "opened";
}

for (const closed of [true, false]) {
  const state = closed ? "a clean shutdown" : "a crash";
  test(`WAL corruption after ${state} is detected or loses no data (KEELSON_SEED=${seed}, KEELSON_CASES=${CASES})`, async () => {
    const original = path.join(scratch, `original-${closed}`);
    await writeLog(original, { closed });
    assert.ok(readdirSync(original).length >= 5, readdirSync(original).join(" "));
    const verdicts = { refused: 0, opened: 0 };
    for (let number = 0; number < CASES; number++) verdicts[await tryDamaged(original, { number, closed })]++;
    assert.ok(verdicts.refused > CASES / 10, JSON.stringify(verdicts));
    assert.ok(verdicts.opened > CASES / 10, JSON.stringify(verdicts));
  });
}

test("WAL recovery loses no entries if the previous repair was interrupted at any step", async () => {
  const original = path.join(scratch, "original-repair");
  await writeLog(original, { closed: false });
  for (let steps = 0; ; steps++) {
    const directory = path.join(scratch, `repair-${steps}`);
    mkdirSync(directory);
    for (const name of readdirSync(original)) copyFileSync(path.join(original, name), path.join(directory, name));
    const first = new NodeDisk(directory);
    const operations = [...Wal.open(first, OPTIONS).repairs.operations];
    await first.runAll(operations.slice(0, steps));
    await first.close();
    const second = new NodeDisk(directory);
    const opened = Wal.open(second, OPTIONS);
    await second.perform(opened.repairs);
    checkNothingLost(opened, ENTRIES, `after ${steps} steps`);
    await second.close();
    if (steps < operations.length) continue;
    assert.ok(steps > 5, "the log needed a repair");
    return;
  }
});
