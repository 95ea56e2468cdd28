// Makes a file durable whose last sync may have failed.
//
// After a failed sync, Linux keeps the unwritten pages in its cache, but marks them as clean. The next process then
// reads data that a power failure would lose, and another sync would write nothing. So the file is overwritten with its
// own content. Unlike a copy, that needs no free space, except on a copy-on-write file system.
//
// On ext4, the write must also bypass the cache. New blocks whose first write has failed stay marked as "unwritten", and
// read as zeros after a reboot. Writing the cached pages again does not clear that mark, but direct I/O does.
import {
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readSync,
  statfsSync,
  writeSync,
} from "node:fs";
import { isSystemError } from "../../../base/index.ts";
import { isOutOfSpace } from "../out-of-space.ts";

/** A direct write evicts cached pages in aligned groups of up to this size, so a whole group must be read first. */
const CHUNK_BYTES = 2 * 1024 * 1024;
const BLOCK_BYTES = 4096;
const EXT4_TYPE = 0xef53;

/** Overwrites a file with its own content, and syncs it. It blocks, and is meant for startup. Throws system errors. */
export function rewriteInPlace(file: string): void {
  const needsDirectWrites = isOnExt4(file);
  // Direct I/O needs aligned memory, and a resizable buffer starts at a page boundary.
  const chunk = new Uint8Array(new ArrayBuffer(CHUNK_BYTES, { maxByteLength: CHUNK_BYTES }), 0, CHUNK_BYTES);
  const descriptor = openSync(file, "r+");
  try {
    const { size } = fstatSync(descriptor);
    for (let position = 0; position < size;) {
      const length = readSync(descriptor, chunk, 0, chunk.length, position);
      if (length === 0) break;
      const blocks = chunk.fill(0, length).subarray(0, Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES);
      const isWritten = needsDirectWrites && tryDirectWrite(file, blocks, position);
      position += isWritten ? length : writeSync(descriptor, chunk, 0, length, position);
    }
    if (needsDirectWrites) ftruncateSync(descriptor, size); // removes the padding of the last block
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function isOnExt4(file: string): boolean {
  try {
    return statfsSync(file).type === EXT4_TYPE;
  } catch (error) {
    if (isSystemError(error)) return false; // some other file systems do not support the query
    throw error;
  }
}

/** Returns false if the mount does not allow this direct write, or if the padding exceeds a limit on space. */
function tryDirectWrite(file: string, blocks: Uint8Array, position: number): boolean {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, constants.O_WRONLY | constants.O_DIRECT);
    return writeSync(descriptor, blocks, 0, blocks.length, position) === blocks.length;
  } catch (error) {
    if (isOutOfSpace(error) || (isSystemError(error) && error.code === "EINVAL")) return false;
    throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
