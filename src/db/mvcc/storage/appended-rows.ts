// The new rows of the table "key" that wait for a commit, in the order of their keys.
//
// Problem: a row waits for up to a second, so it survives collections of V8's young generation. As a Write with two
// byte arrays, it would be three objects that the collector copies twice, and then moves to the old space.
//
// Idea: store a waiting row only as an offset and two lengths in a shared buffer. Its objects are created when it is
// read or committed.
import { MessageWriter, partitionPoint, Slab } from "../../../base/index.ts";
import { compareBytes } from "../bytes.ts";
import { lengthOfKeyValue, type StoredKeyValue, writeKeyValue } from "../key-value.ts";
import type { Bounds, Write } from "./engine.ts";

// A row's location consists of three numbers: its offset in its buffer, the length of its key, and the length of the
// record that follows the key. These constants are their positions within the location.
const OFFSET = 0;
const KEY_BYTES = 1;
const RECORD_BYTES = 2;
const FIELDS_PER_ROW = 3;

/** Allocates rows from shared buffers, which can be garbage-collected once their rows are committed. */
const slab = new Slab();

export class AppendedRows {
  /** For each row, the buffer that holds it. */
  private buffers: ArrayBufferLike[] = [];
  /** The locations of all rows, one after the other. */
  private places: number[] = [];

  get length(): number {
    return this.buffers.length;
  }

  /** Appends a row, whose key must sort after all existing keys. Returns its bytes: the key, followed by the record. */
  add(key: Uint8Array, kv: StoredKeyValue): Uint8Array {
    const recordBytes = lengthOfKeyValue(kv);
    const row = slab.allocate(key.length + recordBytes);
    const writer = new MessageWriter(row);
    writer.fields(key); // copies the bytes unchanged
    writeKeyValue(writer, kv);
    this.buffers.push(row.buffer);
    this.places.push(row.byteOffset, key.length, recordBytes);
    return writer.finish();
  }

  /** The record with this key, if there is one. */
  get(key: Uint8Array): Uint8Array | undefined {
    const row = this.countBelow(key);
    return row < this.length && compareBytes(this.keyOf(row), key) === 0 ? this.recordOf(row) : undefined;
  }

  /** The rows within `bounds`, lazily; undefined if there are none. Finish or abandon the iteration before `drop`. */
  within({ from, to }: Bounds): Iterable<Write> | undefined {
    const first = from === undefined ? 0 : this.countBelow(from);
    const end = to === undefined ? this.length : this.countBelow(to);
    return first < end ? this.between(first, end) : undefined;
  }

  /** The rows from number `first` (included) to `end` (excluded). */
  *between(first: number, end: number): Generator<Write, void, undefined> {
    for (let row = first; row < end; row++) yield { table: "key", key: this.keyOf(row), value: this.recordOf(row) };
  }

  /** Forgets the first `count` rows. */
  drop(count: number): void {
    this.buffers = this.buffers.slice(count);
    this.places = this.places.slice(count * FIELDS_PER_ROW);
  }

  private countBelow(key: Uint8Array): number {
    return partitionPoint(this.length, (row) => compareBytes(this.keyOf(row), key) < 0);
  }

  private keyOf(row: number): Uint8Array {
    return new Uint8Array(this.buffers[row] as ArrayBufferLike, this.field(row, OFFSET), this.field(row, KEY_BYTES));
  }

  private recordOf(row: number): Uint8Array {
    const offset = this.field(row, OFFSET) + this.field(row, KEY_BYTES);
    return new Uint8Array(this.buffers[row] as ArrayBufferLike, offset, this.field(row, RECORD_BYTES));
  }

  private field(row: number, field: number): number {
    return this.places[row * FIELDS_PER_ROW + field] as number;
  }
}
