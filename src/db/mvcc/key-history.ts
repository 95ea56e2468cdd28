// The changes of one key, in order: puts, and deletions (tombstones). A put after a tombstone creates the key again,
// with version 1.
//
// There may be millions of keys, and most have one change. So the newest change is in the fields of the history itself,
// and only older ones need an array: four numbers each, without an object around them.
import { assert } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import type { Revision } from "./revision.ts";

/** One version of a key, without its value. The revision (`main`, `sub`) locates its record in the engine. */
export interface Version {
  readonly key: KeyText;
  readonly main: number;
  readonly sub: number;
  readonly createRevision: number;
  readonly version: number;
  /** The encoded length of the record, or 0 if unknown. The index keeps the length only for the newest version. */
  readonly recordBytes: number;
}

/** What the index stores about a put besides its revision. `created` is the key's create revision. */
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

/** In an array of changes, each change occupies WIDTH consecutive numbers. These are the offsets of its fields. */
const MAIN = 0;
const SUB = 1;
const CREATED = 2;
const VERSION = 3;
const WIDTH = 4;
/** The version number that marks a change as a deletion. Puts have versions from 1. */
const TOMBSTONE = 0;
const DELETION: PutNumbers = { created: 0, version: TOMBSTONE, recordBytes: 0 };
/**
 * An array shorter than this grows by being copied to an array of the exact size. `push` would reserve capacity for 16
 * more numbers, which is as much memory as the rest of the key's history.
 */
const EXACT_LENGTH_MAX = 32;

/** The changes of one key. Invariant: their revisions only grow. */
export class KeyHistory {
  readonly key: KeyText;
  /** This field and the next four describe the newest change. `main` is 0 if the history is empty. */
  private main = 0;
  private sub = 0;
  private created = 0;
  private version = TOMBSTONE;
  private recordBytes = 0;
  /** All earlier changes, oldest first, as WIDTH numbers each. Undefined if there are none. */
  private older: number[] | undefined;

  constructor(key: KeyText) {
    this.key = key;
  }

  get isLive(): boolean {
    return this.version !== TOMBSTONE;
  }

  /** Whether the history has no changes, not even a tombstone. */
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

  /** Returns whether a compaction at `revision` leaves the key in the index, whether or not it has run yet. */
  outlives(revision: number): boolean {
    return this.isLive || (!this.isEmpty && this.main >= revision);
  }

  put(revision: Revision, recordBytes: number): void {
    const created = this.isLive ? this.created : revision.main;
    const version = this.isLive ? this.version + 1 : 1;
    this.add(revision, { created, version, recordBytes });
  }

  tombstone(revision: Revision): void {
    assert(this.isLive, "only a live key is deleted");
    this.add(revision, DELETION);
  }

  /** Adds the oldest remaining put of a key; those before it may have been compacted. */
  restore(revision: Revision, record: PutNumbers): void {
    assert(!this.isLive, "a key's oldest put is restored only once");
    this.add(revision, record);
  }

  /** Adds a tombstone whose puts were compacted. */
  restoreTombstone(revision: Revision): void {
    this.add(revision, DELETION);
  }

  existsAt(revision: number): boolean {
    return this.main <= revision ? this.isLive : this.at(revision) !== undefined;
  }

  /** The version that a reader at the main revision `revision` sees. */
  at(revision: number): Version | undefined {
    const { key } = this;
    if (this.main <= revision) {
      if (!this.isLive) return undefined;
      const { main, sub, created: createRevision, version, recordBytes } = this;
      return { key, main, sub, createRevision, version, recordBytes };
    }
    const older = this.older ?? [];
    const offset = endOfRevision(older, revision) - WIDTH; // of the last change up to `revision`; negative if none
    const field = (fieldOffset: number): number => older[offset + fieldOffset] ?? 0;
    if (offset < 0 || field(VERSION) === TOMBSTONE) return undefined;
    const main = field(MAIN);
    const sub = field(SUB);
    return { key, main, sub, createRevision: field(CREATED), version: field(VERSION), recordBytes: 0 };
  }

  /**
   * Removes the changes that no read at revision `at` or later needs, and appends them to `dropped`. Of the changes up
   * to `at`, only the newest is kept, unless it is a tombstone. A tombstone at exactly `at` is kept with everything
   * after it, because a watcher that starts at `at` must still see the deletion.
   */
  compact(at: number, dropped: Dropped[]): void {
    if (this.older === undefined && this.outlives(at)) return; // the only change is kept
    const changes = (this.older ?? []).concat(this.main, this.sub, this.created, this.version);
    const keptOffset = firstKeptOffset(changes, at);
    let lastDeletedAt = 0;
    for (let offset = 0; offset < keptOffset; offset += WIDTH) {
      const main = changes[offset + MAIN] ?? 0;
      const tombstone = changes[offset + VERSION] === TOMBSTONE;
      if (tombstone) lastDeletedAt = main;
      // A put is obsolete from the key's next change on. But a compaction at exactly a tombstone's revision keeps the
      // tombstone and everything after it, so those changes are obsolete one revision later at the earliest.
      const supersededAt = tombstone ? main : (changes[offset + WIDTH + MAIN] ?? 0);
      const obsoleteAt = Math.max(supersededAt, lastDeletedAt + 1);
      dropped.push({ main, sub: changes[offset + SUB] ?? 0, tombstone, obsoleteAt });
    }
    if (keptOffset === 0) return; // nothing was dropped
    if (keptOffset === changes.length) this.main = 0; // every change was dropped
    const newestOffset = changes.length - WIDTH; // that change is stored in the fields, not in `older`
    this.older = keptOffset < newestOffset ? changes.slice(keptOffset, newestOffset) : undefined;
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
  let low = 0;
  let high = changes.length / WIDTH;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((changes[middle * WIDTH + MAIN] ?? 0) <= main) low = middle + 1;
    else high = middle;
  }
  return low * WIDTH;
}

/** The offset of the first change that a compaction at revision `at` keeps. */
function firstKeptOffset(changes: readonly number[], at: number): number {
  const end = endOfRevision(changes, at);
  // A tombstone at exactly `at` is kept for watchers.
  for (let change = endOfRevision(changes, at - 1); change < end; change += WIDTH) {
    if (changes[change + VERSION] === TOMBSTONE) return change;
  }
  if (end === 0) return 0; // all changes are above `at`
  const visibleOffset = end - WIDTH; // the change that a read at `at` sees
  return changes[visibleOffset + VERSION] === TOMBSTONE ? end : visibleOffset;
}
