// Loads a closed SQLite file into the operating system's page cache, before the startup reads all of its rows.
//
// SQLite reuses the pages that compactions have freed, so the rows of a long-lived store are scattered over the file.
// After a reboot, reading them in order would wait for the disk once per page. A memory map would avoid that too, but
// covers only 2 GiB, and turns a read error into SIGBUS.
import { closeSync, openSync, readSync } from "node:fs";
import { freemem } from "node:os";
import { isSystemError, type Steps } from "../../../base/index.ts";
import { PageMap } from "./page-map.ts";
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

/** If this share of a file is in order, the kernel's own read-ahead is faster, because it overlaps with the scan. */
const SEQUENTIAL_SHARE = 0.97;

/**
 * Reads the used parts of a scattered file sequentially, one block per step, unless they are cached. It stops after
 * `bytesMax`, because further reads would evict the earlier ones. This process must have no connection to the file (see
 * connections.ts).
 */
export function* prefetching(path: string, bytesMax = availableMemoryBytes() / 2): Steps<void> {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    const pages = new PageMap(descriptor);
    yield* pages.readingFreeList();
    if (isCached(descriptor, pages)) return;
    const sequentialPages = yield* pages.countingSequential();
    if (sequentialPages < SEQUENTIAL_SHARE * pages.countUsed()) yield* readingBlocks(descriptor, pages, bytesMax);
  } catch (error) {
    // An unreadable page that is not in use must not prevent the startup. SQLite reports the error if it needs the page.
    if (!isSystemError(error)) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Estimates whether nearly all used pages are in the page cache. */
function isCached(descriptor: number, pages: PageMap): boolean {
  const stride = Math.ceil(pages.countUsed() / PROBES);
  const byte = new Uint8Array(1);
  let usedPages = 0;
  let slowProbes = 0;
  for (let page = 1; page <= pages.lastPage; page++) {
    if (!pages.isUsed(page)) continue;
    usedPages++;
    if (usedPages % stride !== 0) continue;
    const beganMs = performance.now();
    readSync(descriptor, byte, 0, 1, (page - 1) * PAGE_BYTES);
    if (performance.now() - beganMs > CACHED_READ_MS_MAX) slowProbes++;
    if (slowProbes > SLOW_PROBES_MAX) return false;
  }
  return true;
}

function* readingBlocks(descriptor: number, pages: PageMap, bytesMax: number): Steps<void> {
  const block = new Uint8Array(BLOCK_PAGES * PAGE_BYTES);
  let bytes = 0;
  for (let first = 1; first <= pages.lastPage && bytes < bytesMax; first += BLOCK_PAGES) {
    if (pages.countUsed(first, BLOCK_PAGES) < USED_PAGES_MIN) continue;
    bytes += readSync(descriptor, block, 0, block.length, (first - 1) * PAGE_BYTES);
    yield;
  }
}

/** The unused memory of the container or the machine. Under `ulimit`, Node's own figure can exceed the machine's. */
function availableMemoryBytes(): number {
  return Math.min(freemem(), process.availableMemory?.() ?? Number.POSITIVE_INFINITY); // other runtimes may lack it
}
