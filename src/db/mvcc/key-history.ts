// The changes of one key, in order: puts, and deletions (tombstones). A put after a tombstone creates the key again,
// with version 1.
//
// There may be millions of keys, and most have one change. So the newest change is in the fields of the history itself,
// and only older ones need an array: four numbers each, without an object around them.
import { assert } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import type { Revision } from "./revision.ts";

/** A version of a key, without its value: where its record is, and what the index knows about it. */
export interface Version {
  readonly key: KeyText;
  readonly main: number;
  readonly sub: number;
  readonly createRevision: number;
  readonly version: number;
  /** The length of its record (lengthOfKeyValue). 0: not known, as for every version but the newest. */
  readonly recordBytes: number;
}

/** The numbers of a put that the index keeps, besides its revision. */
export interface PutNumbers {
  readonly created: number;
  readonly version: number;
  readonly recordBytes: number;
}

/** A revision that compaction took out of the index; its record must be deleted, too. */
export interface Dropped extends Revision {
  readonly tombstone: boolean;
  /** The lowest compaction revision that drops it. */
  readonly obsoleteAt: number;
}

/** A change in an array: main, sub, the revision that created the key, version. */
const MAIN = 0;
const SUB = 1;
const CREATED = 2;
const VERSION = 3;
const WIDTH = 4;
/** The version of a deletion. */
const TOMBSTONE = 0;
const DELETION: PutNumbers = { created: 0, version: TOMBSTONE, recordBytes: 0 };
/**
 * Up to this length an array is replaced when it grows: `push` reserves room for 16 more numbers, as much as a key
 * takes.
 */
const EXACT_LENGTH_MAX = 32;

/** The changes of one key. Invariant: their revisions only grow. */
export class KeyHistory {
  readonly key: KeyText;
  /** The newest change; `main` 0: there is none. */
  private main = 0;
  private sub = 0;
  private created = 0;
  private version = TOMBSTONE;
  private recordBytes = 0;
  /** Oldest first. */
  private older: number[] | undefined;

  constructor(key: KeyText) {
    this.key = key;
  }

  get isLive(): boolean {
    return this.version !== TOMBSTONE;
  }

  /** Nothing is left of the key, not even a tombstone. */
  get isEmpty(): boolean {
    return this.main === 0;
  }

  /** The revision that last created or deleted the key. */
  get stableSince(): number {
    return this.isLive ? this.created : this.main;
  }

  isNewest({ main, sub }: Revision): boolean {
    return main === this.main && sub === this.sub;
  }

  /** Whether anything is left of the key once it was compacted at `at`; the same before and after that. */
  outlives(at: number): boolean {
    return this.isLive || (!this.isEmpty && this.main >= at);
  }

  put(revision: Revision, recordBytes: number): void {
    this.add(revision, { created: this.isLive ? this.created : revision.main, version: this.version + 1, recordBytes });
  }

  tombstone(revision: Revision): void {
    assert(this.isLive, "only a live key is deleted");
    this.add(revision, DELETION);
  }

  /** Adds the oldest remaining put of a key; those before it may have been compacted. */
  restore(revision: Revision, record: PutNumbers): void {
    assert(!this.isLive, "the beginning of a key is restored once");
    this.add(revision, record);
  }

  /** Adds a tombstone whose puts were compacted. */
  restoreTombstone(revision: Revision): void {
    this.add(revision, DELETION);
  }

  existsAt(at: number): boolean {
    return this.main <= at ? this.isLive : this.at(at) !== undefined;
  }

  /** The version that a reader at main revision `at` sees. */
  at(at: number): Version | undefined {
    const { key } = this;
    if (this.main <= at) {
      if (!this.isLive) return undefined;
      const { main, sub, created: createRevision, version, recordBytes } = this;
      return { key, main, sub, createRevision, version, recordBytes };
    }
    const older = this.older ?? [];
    const change = endOfRevision(older, at) - WIDTH;
    const field = (place: number): number => older[change + place] ?? 0;
    if (change < 0 || field(VERSION) === TOMBSTONE) return undefined;
    const [main, sub] = [field(MAIN), field(SUB)];
    return { key, main, sub, createRevision: field(CREATED), version: field(VERSION), recordBytes: 0 };
  }

  /**
   * Drops what no reader at `at` or later needs: of the changes up to `at` only the newest remains, and that only if it
   * is not a tombstone. But a tombstone at `at` itself remains, with all that follows it: a watcher that starts there
   * must still see the deletion.
   */
  compact(at: number, dropped: Dropped[]): void {
    if (this.older === undefined && this.outlives(at)) return;
    const changes = (this.older ?? []).concat(this.main, this.sub, this.created, this.version);
    const kept = firstKept(changes, at);
    let deletedAt = 0;
    for (let change = 0; change < kept; change += WIDTH) {
      const main = changes[change + MAIN] ?? 0;
      const tombstone = changes[change + VERSION] === TOMBSTONE;
      if (tombstone) deletedAt = main;
      const supersededAt = tombstone ? main : (changes[change + WIDTH + MAIN] ?? 0);
      const obsoleteAt = Math.max(supersededAt, deletedAt + 1);
      dropped.push({ main, sub: changes[change + SUB] ?? 0, tombstone, obsoleteAt });
    }
    if (kept === changes.length) this.main = 0;
    if (kept > 0) this.older = kept + WIDTH < changes.length ? changes.slice(kept, -WIDTH) : undefined;
  }

  private add({ main, sub }: Revision, { created, version, recordBytes }: PutNumbers): void {
    assert(this.main < main || (this.main === main && this.sub < sub), "the revisions of a key only grow");
    if (!this.isEmpty) this.keepAsOlder();
    this.main = main;
    this.sub = sub;
    this.created = created;
    this.version = version;
    this.recordBytes = recordBytes;
  }

  private keepAsOlder(): void {
    const older = this.older ?? [];
    if (older.length >= EXACT_LENGTH_MAX) older.push(this.main, this.sub, this.created, this.version);
    else this.older = older.concat([this.main, this.sub, this.created, this.version]);
  }
}

/** The offset of the first change whose main revision is above `main`. */
function endOfRevision(changes: readonly number[], main: number): number {
  let [low, high] = [0, changes.length / WIDTH];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((changes[middle * WIDTH + MAIN] ?? 0) <= main) low = middle + 1;
    else high = middle;
  }
  return low * WIDTH;
}

/** The offset of the first change that a compaction at `at` keeps. */
function firstKept(changes: readonly number[], at: number): number {
  const end = endOfRevision(changes, at);
  for (let change = endOfRevision(changes, at - 1); change < end; change += WIDTH) {
    if (changes[change + VERSION] === TOMBSTONE) return change;
  }
  return end === 0 || changes[end - WIDTH + VERSION] === TOMBSTONE ? end : end - WIDTH;
}
