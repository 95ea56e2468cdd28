// Snapshot files. They are written under a temporary name, synced and renamed.
//
// A file consists of the common file header, a "head" with the snapshot's metadata, and the state in chunks. Each chunk
// has a checksum that continues the previous one.

import { crc32c, encodeText, setUint64, uint64, viewOf } from "../../base/index.ts";
import type { Snapshot } from "../../raft/index.ts";
import { hex } from "./bytes.ts";
import type { DiskOperation } from "./disk.ts";
import { CorruptionError } from "./errors.ts";
import { encodeFileHeader, FILE_HEADER_BYTES, type Identity, readFileHeader, saltOf } from "./file-header.ts";
import { decodeMembership, type SnapshotPlace } from "./items.ts";

const SUFFIX = ".snap";
const NEW_SNAPSHOT_SUFFIX = ".snap.new";
const CHUNK_BYTES = 1024 * 1024;
/** Each chunk begins with its checksum (u32) and its length (u32). */
const CHUNK_HEADER_BYTES = 8;
/**
 * The fixed part of the head: index (u64), term (u64), state length (u64) and membership length (u32). It is followed
 * by the membership as JSON, and by the checksum of the head (u32).
 */
const HEAD_BYTES = 28;

export function snapshotName({ index, term }: SnapshotPlace): string {
  return `${hex(index, 16)}-${hex(term, 16)}${SUFFIX}`;
}

/** The name that a snapshot file has while it is being written. */
export function temporaryNameOf(name: string): string {
  return name.replace(SUFFIX, NEW_SNAPSHOT_SUFFIX);
}

/** The index and term in a snapshot's file name; undefined for other files. */
export function placeOfSnapshot(name: string): SnapshotPlace | undefined {
  const found = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/.exec(name);
  return found === null ? undefined : { index: Number(`0x${found[1]}`), term: Number(`0x${found[2]}`) };
}

/**
 * The operations that make a snapshot durable. They are generated lazily, because checksums of a large state take time.
 */
export function* writeSnapshotFile(
  snapshot: Snapshot,
  { identity, nonce }: { readonly identity: Identity; readonly nonce: number },
): Generator<DiskOperation> {
  const finalName = snapshotName({ index: snapshot.lastIncludedIndex, term: snapshot.lastIncludedTerm });
  const name = temporaryNameOf(finalName);
  const { bytes: head, crc } = encodeHead(snapshot, { identity, nonce });
  yield { type: "create", name, length: 0 };
  yield { type: "write", name, at: 0, bytes: head };
  let at = head.length;
  let runningCrc = crc;
  for (let from = 0; from < snapshot.state.length; from += CHUNK_BYTES) {
    const chunk = snapshot.state.subarray(from, from + CHUNK_BYTES);
    const bytes = new Uint8Array(CHUNK_HEADER_BYTES + chunk.length);
    bytes.set(chunk, CHUNK_HEADER_BYTES);
    runningCrc = crc32c(chunk, { before: runningCrc });
    viewOf(bytes).setUint32(0, runningCrc, true);
    viewOf(bytes).setUint32(4, chunk.length, true);
    yield { type: "write", name, at, bytes };
    at += bytes.length;
  }
  yield { type: "sync", name };
  yield { type: "rename", from: name, to: finalName };
  yield { type: "sync-directory" };
}

/**
 * Decodes a snapshot file. Throws CorruptionError if any part is corrupt, and IncompatibleError if the file belongs to
 * another member or has another format version.
 */
export function readSnapshot(
  bytes: Uint8Array,
  { place, identity }: { readonly place: SnapshotPlace; readonly identity: Identity },
): Snapshot {
  const file = snapshotName(place);
  readFileHeader(bytes, { file, kind: "snapshot", identity });
  const head = decodeHead(bytes);
  if (head === undefined) throw new CorruptionError(file, "the checksum of its metadata is wrong");
  const { index, term, stateBytes, membership, end, crc } = head;
  if (index !== place.index || term !== place.term)
    throw new CorruptionError(file, "the snapshot's index or term does not match the file name");
  const chunks = Math.ceil(stateBytes / CHUNK_BYTES);
  if (bytes.length !== end + stateBytes + chunks * CHUNK_HEADER_BYTES) {
    throw new CorruptionError(file, `it is ${bytes.length} bytes long, which does not match its metadata`);
  }
  const state = readState(bytes, { file, from: end, stateBytes, crc });
  return { lastIncludedIndex: index, lastIncludedTerm: term, membership, state };
}

function readState(
  bytes: Uint8Array,
  { file, from, stateBytes, crc }: { file: string; from: number; stateBytes: number; crc: number },
): Uint8Array {
  const view = viewOf(bytes);
  const state = new Uint8Array(stateBytes);
  let at = from;
  let runningCrc = crc;
  for (let done = 0; done < stateBytes; done += CHUNK_BYTES) {
    const start = at + CHUNK_HEADER_BYTES;
    const end = start + Math.min(CHUNK_BYTES, stateBytes - done);
    runningCrc = crc32c(bytes, { before: runningCrc, from: start, to: end });
    if (runningCrc !== view.getUint32(at, true) || end - start !== view.getUint32(at + 4, true)) {
      throw new CorruptionError(file, `the checksum of its state is wrong in the chunk at byte ${done}`);
    }
    state.set(bytes.subarray(start, end), done);
    at = end;
  }
  return state;
}

function encodeHead(
  snapshot: Snapshot,
  { identity, nonce }: { identity: Identity; nonce: number },
): { bytes: Uint8Array; crc: number } {
  const membership = encodeText(JSON.stringify(snapshot.membership));
  const crcAt = FILE_HEADER_BYTES + HEAD_BYTES + membership.length;
  const bytes = new Uint8Array(crcAt + 4);
  const view = viewOf(bytes);
  bytes.set(encodeFileHeader({ kind: "snapshot", identity, nonce, number: 0, firstSequence: 0, chain: 0 }));
  setUint64(view, FILE_HEADER_BYTES, snapshot.lastIncludedIndex);
  setUint64(view, FILE_HEADER_BYTES + 8, snapshot.lastIncludedTerm);
  setUint64(view, FILE_HEADER_BYTES + 16, snapshot.state.length);
  view.setUint32(FILE_HEADER_BYTES + 24, membership.length, true);
  bytes.set(membership, FILE_HEADER_BYTES + HEAD_BYTES);
  const crc = crc32c(bytes, { before: saltOf(bytes), from: FILE_HEADER_BYTES, to: crcAt });
  view.setUint32(crcAt, crc, true);
  return { bytes, crc };
}

/** Decodes the snapshot's metadata. Returns undefined if it is truncated or corrupt. */
function decodeHead(bytes: Uint8Array) {
  const view = viewOf(bytes);
  const start = FILE_HEADER_BYTES + HEAD_BYTES;
  if (bytes.length < start) return undefined;
  const crcAt = start + view.getUint32(FILE_HEADER_BYTES + 24, true);
  if (crcAt + 4 > bytes.length) return undefined;
  const crc = crc32c(bytes, { before: saltOf(bytes), from: FILE_HEADER_BYTES, to: crcAt });
  const membership = decodeMembership(bytes.subarray(start, crcAt));
  if (crc !== view.getUint32(crcAt, true) || membership === undefined) return undefined;
  const index = uint64(view, FILE_HEADER_BYTES);
  const term = uint64(view, FILE_HEADER_BYTES + 8);
  return { index, term, stateBytes: uint64(view, FILE_HEADER_BYTES + 16), membership, end: crcAt + 4, crc };
}
