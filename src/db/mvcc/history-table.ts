// Finds the history of each key while a store is loaded (index-loader.ts).
//
// This is a hash table with linear probing. It is not a Map, which misses the CPU cache several times per key. Both the
// slots and the histories are divided among many arrays, because growing a single one would block the event loop.
import type { KeyText } from "./bytes.ts";
import { KeyHistory } from "./key-history.ts";

/** The number of histories in a full group. */
export const GROUP_KEYS = 512;
/** This many high bits of a key's hash select its shard. */
const SHARD_BITS = 6;
const FIRST_SLOTS = 8;
const LOAD_FACTOR_MAX = 0.75;
/** A resizable buffer occupies whole pages of this size. */
const MEMORY_PAGE_BYTES = 4096;

/** A slot is WIDTH consecutive numbers: the key's hash, and the history's serial number, which starts at 1. */
const HASH = 0;
const SERIAL = 1;
const WIDTH = 2;
/** The serial number in an unused slot. */
const EMPTY = 0;

type Slots = Int32Array<ArrayBuffer>;

interface Shard {
  /** The length is a power of two. */
  slots: Slots;
  size: number;
}

export class HistoryTable {
  /** The number of histories that were added. */
  size = 0;
  private readonly seed: number;
  private readonly shards: (Shard | undefined)[] = new Array(2 ** SHARD_BITS);
  private readonly groups: KeyHistory[][] = [];

  /** Keys that collide with one `seed` are unlikely to collide with another. */
  constructor(seed: number) {
    this.seed = seed | 0;
  }

  /** Returns the history of `key`, after adding an empty history if the key is new. */
  historyOf(key: KeyText): KeyHistory {
    const hash = hashOf(key, this.seed);
    const shardNumber = hash >>> (32 - SHARD_BITS);
    this.shards[shardNumber] ??= { slots: allocate(FIRST_SLOTS * WIDTH), size: 0 };
    const shard = this.shards[shardNumber];
    return this.find(shard, key, hash) ?? this.add(shard, key, hash);
  }

  /** Returns all histories in the order of their arrival, in groups. The table can't be used afterwards. */
  takeGroups(): KeyHistory[][] {
    for (const shard of this.shards) if (shard !== undefined) free(shard.slots);
    return this.groups.splice(0);
  }

  private find({ slots }: Shard, key: KeyText, hash: number): KeyHistory | undefined {
    const mask = slots.length - WIDTH;
    for (let at = hash & mask; slots[at + SERIAL] !== EMPTY; at = (at + WIDTH) & mask) {
      if (slots[at + HASH] !== hash) continue;
      const position = (slots[at + SERIAL] as number) - 1;
      const history = this.groups[Math.floor(position / GROUP_KEYS)]?.[position % GROUP_KEYS];
      if (history?.key === key) return history;
    }
    return undefined;
  }

  private add(shard: Shard, key: KeyText, hash: number): KeyHistory {
    const history = new KeyHistory(key);
    if (this.size % GROUP_KEYS === 0) this.groups.push([]);
    this.groups.at(-1)?.push(history);
    this.size++;
    shard.size++;
    insert(shard.slots, hash, this.size);
    if (shard.size * WIDTH > LOAD_FACTOR_MAX * shard.slots.length) shard.slots = doubled(shard.slots);
    return history;
  }
}

function insert(slots: Slots, hash: number, serial: number): void {
  const mask = slots.length - WIDTH;
  let at = hash & mask;
  while (slots[at + SERIAL] !== EMPTY) at = (at + WIDTH) & mask;
  slots[at + HASH] = hash;
  slots[at + SERIAL] = serial;
}

function doubled(slots: Slots): Slots {
  const larger = allocate(2 * slots.length);
  for (let at = 0; at < slots.length; at += WIDTH) {
    if (slots[at + SERIAL] !== EMPTY) insert(larger, slots[at + HASH] as number, slots[at + SERIAL] as number);
  }
  free(slots);
  return larger;
}

/** A resizable buffer can return its memory to the operating system before the tree needs it. Others stay in malloc. */
function allocate(length: number): Slots {
  const bytes = length * Int32Array.BYTES_PER_ELEMENT;
  if (bytes < MEMORY_PAGE_BYTES) return new Int32Array(length);
  return new Int32Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, length);
}

function free({ buffer }: Slots): void {
  if (buffer.resizable) buffer.resize(0);
}

/** Returns a signed 32-bit hash. The shift makes every bit of the seed affect which keys collide, unlike in FNV. */
export function hashOf(key: KeyText, seed: number): number {
  let hash = seed ^ key.length;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}
