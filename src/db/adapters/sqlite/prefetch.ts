// Loads a closed SQLite file into the operating system's page cache, before the startup reads all of its rows.
//
// SQLite reuses the pages that compactions have freed, so the rows of a long-lived store are scattered over the file.
// After a reboot, reading them in order would wait for the disk once per page. A memory map would avoid that too, but
// covers only 2 GiB, and turns a read error into SIGBUS.
//
// The offsets are those of https://sqlite.org/fileformat2.html. Nothing here is trusted to be intact: wrong numbers only
// change which pages are loaded.
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { freemem } from "node:os";
import { isSystemError, type Steps } from "../../../base/index.ts";
import { PAGE_BYTES } from "./schema.ts";

/** The pages of one read, which make up 1 MiB. */
const BLOCK_PAGES = 128;
/** If a block has fewer pages in use, reading them separately takes no longer than reading the block. */
const USED_PAGES_MIN = 8;

/** Node cannot ask which pages are cached, so a sample of reads is timed. A cached page takes a few microseconds. */
const PROBES = 32;
const CACHED_READ_MS_MAX = 0.02;
/** A few reads are slow for other reasons, such as a context switch. */
const SLOW_PROBES_MAX = 3;

const FIRST_TRUNK_OFFSET = 32;
const TRUNK_COUNT_OFFSET = 4;
const TRUNK_ENTRIES_OFFSET = 8;
const PAGE_NUMBER_BYTES = 4;

/** The states of a page in the result of `readingFreeList`. */
const USED = 0;
const FREE = 1;

/**
 * Reads the used parts of the file sequentially, one block per step, unless they are cached already. It stops after
 * `bytesMax`, because further reads would evict the earlier ones. This process must have no connection to the file (see
 * connections.ts).
 */
export function* prefetching(path: string, bytesMax = availableMemoryBytes() / 2): Steps<void> {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    const pages = yield* readingFreeList(descriptor);
    if (!isCached(descriptor, pages)) yield* readingBlocks(descriptor, pages, bytesMax);
  } catch (error) {
    // An unreadable page that is not in use must not prevent the startup. SQLite reports the error if it needs the page.
    if (!isSystemError(error)) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Returns the state of each page. The free list is a chain of "trunk" pages, which hold page numbers from 1. */
function* readingFreeList(descriptor: number): Steps<Uint8Array> {
  const pages = new Uint8Array(Math.floor(fstatSync(descriptor).size / PAGE_BYTES));
  const page = new DataView(new ArrayBuffer(PAGE_BYTES));
  readSync(descriptor, page, 0, PAGE_BYTES, 0);
  // The condition also ends a corrupt chain that has a cycle, or that leaves the file.
  for (let trunk = page.getUint32(FIRST_TRUNK_OFFSET); pages[trunk - 1] === USED; trunk = page.getUint32(0)) {
    pages[trunk - 1] = FREE;
    readSync(descriptor, page, 0, PAGE_BYTES, (trunk - 1) * PAGE_BYTES);
    const end = Math.min(PAGE_BYTES, TRUNK_ENTRIES_OFFSET + PAGE_NUMBER_BYTES * page.getUint32(TRUNK_COUNT_OFFSET));
    for (let at = TRUNK_ENTRIES_OFFSET; at < end; at += PAGE_NUMBER_BYTES) pages[page.getUint32(at) - 1] = FREE;
    yield;
  }
  return pages;
}

/** Estimates whether nearly all used pages are in the page cache. */
function isCached(descriptor: number, pages: Uint8Array): boolean {
  const stride = Math.ceil(countUsed(pages) / PROBES);
  const byte = new Uint8Array(1);
  let usedPages = 0;
  let slowProbes = 0;
  for (let page = 0; page < pages.length; page++) {
    if (pages[page] === FREE) continue;
    usedPages++;
    if (usedPages % stride !== 0) continue;
    const beganMs = performance.now();
    readSync(descriptor, byte, 0, 1, page * PAGE_BYTES);
    if (performance.now() - beganMs > CACHED_READ_MS_MAX) slowProbes++;
    if (slowProbes > SLOW_PROBES_MAX) return false;
  }
  return true;
}

function* readingBlocks(descriptor: number, pages: Uint8Array, bytesMax: number): Steps<void> {
  const block = new Uint8Array(BLOCK_PAGES * PAGE_BYTES);
  let bytes = 0;
  for (let first = 0; first < pages.length && bytes < bytesMax; first += BLOCK_PAGES) {
    if (countUsed(pages.subarray(first, first + BLOCK_PAGES)) < USED_PAGES_MIN) continue;
    bytes += readSync(descriptor, block, 0, block.length, first * PAGE_BYTES);
    yield;
  }
}

function countUsed(pages: Uint8Array): number {
  let count = 0;
  for (const state of pages) if (state === USED) count++;
  return count;
}

/** The unused memory of the container or the machine. Under `ulimit`, Node's own figure can exceed the machine's. */
function availableMemoryBytes(): number {
  return Math.min(freemem(), process.availableMemory?.() ?? Number.POSITIVE_INFINITY); // other runtimes may lack it
}
