// Finds out which pages of a SQLite file are in use, and whether its rows are stored in order. It reads only the free
// list and the interior pages of one B-tree, which SQL does not expose without reading the whole file.
//
// The offsets are those of https://sqlite.org/fileformat2.html, where pages are numbered from 1. The results only guide
// prefetching, so a corrupt file or a pending WAL may make them wrong.
import { fstatSync, readSync } from "node:fs";
import type { Steps } from "../../../base/index.ts";
import { PAGE_BYTES } from "./schema.ts";

/** The free list is a chain of "trunk" pages, each of which lists other free pages. */
const FIRST_TRUNK_OFFSET = 32;
const TRUNK = { nextOffset: 0, countOffset: 4, entriesOffset: 8, entryBytes: 4 };
/** An interior page of a table has pointers to its cells. Each cell begins with the number of a child page. */
const INTERIOR = { type: 5, countOffset: 3, lastChildOffset: 8, pointersOffset: 12, pointerBytes: 2 };
const PAGE_NUMBER_BYTES = 4;
/** The table "key" is the first one that is created. */
const KEY_TABLE_ROOT = 2;

/** The states of a page. OTHER pages hold the overflow of large values, the indexes and the small tables. */
const OTHER = 0;
const FREE = 1;
const KEY_TABLE = 2;

/** All methods throw system errors. */
export class PageMap {
  readonly lastPage: number;
  private readonly descriptor: number;
  /** The state of each page, by its number. Visiting only OTHER pages ends cycles, and ignores invalid numbers. */
  private readonly states: Uint8Array;
  private readonly buffer = new DataView(new ArrayBuffer(PAGE_BYTES));

  constructor(descriptor: number) {
    this.descriptor = descriptor;
    this.lastPage = Math.floor(fstatSync(descriptor).size / PAGE_BYTES);
    this.states = new Uint8Array(this.lastPage + 1);
    this.states[0] = FREE;
  }

  /** Finds the free pages. Run this first. */
  *readingFreeList(): Steps<void> {
    let trunk = this.read(1).getUint32(FIRST_TRUNK_OFFSET);
    while (this.states[trunk] === OTHER) {
      this.states[trunk] = FREE;
      const page = this.read(trunk);
      const end = Math.min(PAGE_BYTES, TRUNK.entriesOffset + TRUNK.entryBytes * page.getUint32(TRUNK.countOffset));
      for (let at = TRUNK.entriesOffset; at < end; at += TRUNK.entryBytes) this.states[page.getUint32(at)] = FREE;
      trunk = page.getUint32(TRUNK.nextOffset);
      yield;
    }
  }

  isUsed(page: number): boolean {
    return page <= this.lastPage && this.states[page] !== FREE;
  }

  /** Counts the used pages among the `length` pages from `first` on. */
  countUsed(first = 1, length = this.lastPage): number {
    let count = 0;
    for (let page = first; page < first + length; page++) if (this.isUsed(page)) count++;
    return count;
  }

  /**
   * Counts the pages that a scan of the table "key" reads sequentially: those from one leaf to the next, if neither a free
   * page nor another page of the table lies between the two.
   */
  *countingSequential(): Steps<number> {
    const leaves = yield* this.readingLeaves();
    let count = 0;
    for (const [index, leaf] of leaves.entries()) {
      let end = leaf + 1;
      while (this.states[end] === OTHER) end++;
      if (end === leaves[index + 1] || end > this.lastPage) count += end - leaf;
    }
    return count;
  }

  /** Returns the leaves of the table "key" in the order in which their rows were inserted. */
  private *readingLeaves(): Steps<readonly number[]> {
    let level = [KEY_TABLE_ROOT];
    while (level[0] !== undefined && this.read(level[0]).getUint8(0) === INTERIOR.type) {
      const parents = level;
      level = [];
      for (const parent of parents) {
        for (const child of childrenOf(this.read(parent))) {
          if (this.states[child] !== OTHER) continue;
          this.states[child] = KEY_TABLE;
          level.push(child);
        }
        yield;
      }
    }
    return level;
  }

  /** The result is valid until the next call. */
  private read(page: number): DataView {
    readSync(this.descriptor, this.buffer, 0, PAGE_BYTES, (page - 1) * PAGE_BYTES);
    return this.buffer;
  }
}

function* childrenOf(page: DataView): Generator<number> {
  const { countOffset, lastChildOffset, pointersOffset, pointerBytes } = INTERIOR;
  const end = Math.min(PAGE_BYTES, pointersOffset + pointerBytes * page.getUint16(countOffset));
  for (let at = pointersOffset; at < end; at += pointerBytes) {
    const cellOffset = page.getUint16(at);
    if (cellOffset + PAGE_NUMBER_BYTES <= PAGE_BYTES) yield page.getUint32(cellOffset);
  }
  yield page.getUint32(lastChildOffset);
}
