// Generates random keys, values and commits. Each seed has its own mix of sizes and operations, because an engine
// reaches some page layouts only when one kind of write dominates.
import { createHash } from "node:crypto";
import { Prng } from "../../../../src/base/index.ts";
import { TABLES, type Table, type Write } from "../../../../src/db/mvcc/index.ts";
import type { Model } from "./model.ts";

const KEY_BYTES_MAX = 64;
/** Sequences of these bytes include string terminators, both extremes of the key order, and invalid UTF-8. */
const KEY_ALPHABET = [0x00, 0x01, 0x2c, 0x30, 0x41, 0x61, 0x7f, 0x80, 0xc3, 0xfe, 0xff];
const VALUE_SIZES = [
  { from: 0, to: 0 },
  { from: 1, to: 16 },
  { from: 17, to: 400 },
  { from: 400, to: 2000 },
  { from: 2000, to: 9000 },
  { from: 3980, to: 4110 },
  { from: 8070, to: 8200 },
  { from: 19_000, to: 21_000 },
  { from: 98_000, to: 102_000 },
];
const LARGEST_VALUE_BYTES = 1_572_864;
/** A commit takes no more writes once its values have reached this size. */
const COMMIT_BYTES = 500_000;
/** Values are slices of this buffer, so that they differ from each other but are cheap to generate and keep. */
const VALUE_SOURCE = createHash("shake128", { outputLength: 2 * LARGEST_VALUE_BYTES }).digest();

/** A key like the one under which the store keeps a version. */
export function revisionKey(revision: number): Buffer {
  const key = Buffer.alloc(17);
  key.writeUInt32BE(revision, 4);
  key.write("_", 8);
  return key;
}

/** Returns an arbitrary key, or a prefix or an extension of `neighbour`. */
export function randomKey(random: Prng, neighbour: Uint8Array = Buffer.alloc(0)): Uint8Array {
  const length = random.pick([
    1,
    2,
    neighbour.length + 1,
    random.integer({ from: 1, to: KEY_BYTES_MAX }),
    KEY_BYTES_MAX,
  ]);
  const alphabet = random.pick([KEY_ALPHABET, KEY_ALPHABET, [0x00], [0xff]]);
  const prefix = random.chance(0.5) ? neighbour : [];
  return Uint8Array.from({ length: Math.min(length, KEY_BYTES_MAX) }, (_, at) => prefix[at] ?? random.pick(alphabet));
}

/** The commits of one round of a workload. Equal arguments give equal commits, also in another process. */
export class RandomWrites {
  private readonly shape: ReturnType<typeof shapeOf>;
  private readonly random: Prng;
  /** The candidates for overwrites and deletions. A few of them are duplicates, or have been deleted. */
  private readonly keys: Record<Table, Uint8Array[]>;
  private revision: number;

  constructor(initialState: Model, { seed, round }: { readonly seed: number; readonly round: number }) {
    const keysOf = (table: Table): Uint8Array[] => initialState.range(table, {}).map(([key]) => key);
    this.shape = shapeOf(seed);
    this.random = new Prng(`${seed}/writes/${round}`);
    this.keys = { key: keysOf("key"), lease: keysOf("lease"), meta: keysOf("meta") };
    this.revision = round * 1_000_000;
  }

  nextCommit(): Write[] {
    const { random, shape } = this;
    if (random.chance(0.03)) return [];
    if (random.chance(0.02)) return this.deleteMany(random.pick(TABLES));
    const count = random.integer({ from: 1, to: random.chance(0.01) ? 8000 : shape.writesPerCommitMax });
    const writes: Write[] = [];
    for (let bytes = 0; writes.length < count && bytes < COMMIT_BYTES;) {
      const write = this.nextWrite(writes);
      writes.push(write);
      bytes += write.value?.length ?? 0;
    }
    if (random.chance(0.02)) writes.push({ ...this.nextWrite(writes), value: this.value(LARGEST_VALUE_BYTES) });
    return writes;
  }

  private nextWrite(earlierWrites: readonly Write[]): Write {
    const { random, shape } = this;
    const value = this.value(random.integer(random.pick(shape.valueSizes)));
    if (earlierWrites.length > 0 && random.chance(shape.sameCommitChance))
      return { ...random.pick(earlierWrites), value: random.chance(0.7) ? undefined : value };
    const table = random.pick(shape.tables);
    const keys = this.keys[table];
    if (keys.length > 0 && random.chance(keys.length > shape.rowsPerTable ? 0.7 : 0.1)) return this.deleteOne(table);
    if (keys.length > 0 && random.chance(shape.overwriteChance)) return { table, key: random.pick(keys), value };
    const key = random.chance(shape.appendChance) ? this.nextRevisionKey() : randomKey(random, keys.at(-1));
    keys.push(key);
    return { table, key, value };
  }

  private deleteMany(table: Table): Write[] {
    const length = Math.floor(this.keys[table].length * this.random.pick([0.2, 0.5, 1]));
    return Array.from({ length }, () => this.deleteOne(table));
  }

  private deleteOne(table: Table): Write {
    const keys = this.keys[table];
    const key = this.random.pick(keys);
    keys.splice(keys.indexOf(key), 1);
    return { table, key, value: undefined };
  }

  private nextRevisionKey(): Uint8Array {
    const key = revisionKey(++this.revision);
    const isTombstone = this.random.chance(0.2);
    return isTombstone ? Buffer.concat([key, Buffer.from("t")]) : key;
  }

  private value(bytes: number): Uint8Array {
    if (bytes === 0) return new Uint8Array(0); // unlike an empty slice, this can reach native code as a null pointer
    const offset = this.random.integer({ from: 0, to: VALUE_SOURCE.length - bytes });
    return VALUE_SOURCE.subarray(offset, offset + bytes);
  }
}

function shapeOf(seed: number) {
  const random = new Prng(`${seed}/shape`);
  const preferringOne = <T>(choices: readonly T[]): T[] => [
    ...choices,
    ...new Array<T>(random.pick([0, 10, 100])).fill(random.pick(choices)),
  ];
  return {
    tables: preferringOne(TABLES),
    valueSizes: preferringOne(random.shuffle(VALUE_SIZES).slice(0, random.pick([1, 3, VALUE_SIZES.length]))),
    writesPerCommitMax: random.pick([5, 50, 400]),
    rowsPerTable: random.pick([20, 400, 2000]),
    appendChance: random.pick([0, 0.5, 0.98]),
    overwriteChance: random.pick([0.02, 0.2, 0.6]),
    sameCommitChance: random.pick([0, 0.05, 0.3]),
  };
}
