// The 64-byte header of every file: its kind, format version and owner. The layout is the same in all format versions.

import { crc32c, setUint64, uint64, viewOf } from "../../base/index.ts";
import { hex } from "./bytes.ts";
import { CorruptionError, ForeignLogError, IncompatibleError } from "./errors.ts";

/** The member that owns the files. Both ids have 64 bits. */
export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

export type FileKind = "segment" | "snapshot" | "synced mark";

export interface FileHeader {
  readonly kind: FileKind;
  readonly identity: Identity;
  /**
   * Chosen at random each time the log is opened, so that files with the same `number` differ in their salt (saltOf).
   */
  readonly nonce: number;
  /** Segments only: the segment's number. */
  readonly number: number;
  /** Segments only: the sequence number of the first record. */
  readonly firstSequence: number;
  /** Segments only: the checksum of the previous segment's last record, which links the two segments (record.ts). */
  readonly chain: number;
  /** Segments only: the file was an earlier segment, whose bytes follow the last record instead of zeros. */
  readonly isRecycled?: boolean;
}

export const FILE_HEADER_BYTES = 64;
const FORMAT_VERSION = 1;
const MAGIC = { segment: 0x4c41574b, snapshot: 0x414e534b, "synced mark": 0x4b524d4b } as const; // KWAL, KSNA, KMRK
const MAGIC_TAIL = 0x0a1a0a0d; // detects a conversion of line endings
const CRC_AT = 60;

/** Encodes a header. The last four bytes are its checksum. */
export function encodeFileHeader(header: FileHeader): Uint8Array {
  const bytes = new Uint8Array(FILE_HEADER_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC[header.kind], true);
  view.setUint32(4, MAGIC_TAIL, true);
  view.setUint32(8, FORMAT_VERSION, true);
  view.setUint32(12, header.nonce, true);
  view.setBigUint64(16, header.identity.clusterId, true);
  view.setBigUint64(24, header.identity.memberId, true);
  setUint64(view, 32, header.number);
  setUint64(view, 40, header.firstSequence);
  view.setUint32(48, header.chain, true);
  view.setUint8(52, header.isRecycled ? 1 : 0);
  view.setUint32(CRC_AT, crc32c(bytes, { to: CRC_AT }), true);
  return bytes;
}

/**
 * Returns a file's salt, which is the checksum of its header. The salt seeds the other checksums in the file, so that
 * stale blocks from another file fail verification.
 */
export function saltOf(bytes: Uint8Array): number {
  return viewOf(bytes).getUint32(CRC_AT, true);
}

/**
 * Decodes and validates a header. Throws CorruptionError if it is corrupt, and IncompatibleError if the file belongs to
 * another member or has another format version.
 */
export function readFileHeader(
  bytes: Uint8Array,
  { file, kind, identity }: { readonly file: string; readonly kind: FileKind; readonly identity: Identity },
): FileHeader {
  if (bytes.length < FILE_HEADER_BYTES)
    throw new CorruptionError(file, `its header is truncated to ${bytes.length} bytes`);
  const view = viewOf(bytes);
  const isOurs = view.getUint32(0, true) === MAGIC[kind] && view.getUint32(4, true) === MAGIC_TAIL;
  if (!isOurs) throw new CorruptionError(file, `it has no valid ${kind} file header`);
  if (crc32c(bytes, { to: CRC_AT }) !== saltOf(bytes))
    throw new CorruptionError(file, "the checksum of its header is wrong");
  const version = view.getUint32(8, true);
  if (version !== FORMAT_VERSION) {
    const known = `this program reads version ${FORMAT_VERSION}`;
    throw new IncompatibleError(`${file} has format version ${version}; ${known}. Start the version that wrote it`);
  }
  const found = { clusterId: view.getBigUint64(16, true), memberId: view.getBigUint64(24, true) };
  if (found.clusterId !== identity.clusterId || found.memberId !== identity.memberId) {
    throw new ForeignLogError(
      `${file} belongs to ${describeOwner(found)}, not to ${describeOwner(identity)}. Give this member its own data directory`,
      found,
    );
  }
  return {
    kind,
    identity,
    nonce: view.getUint32(12, true),
    number: uint64(view, 32),
    firstSequence: uint64(view, 40),
    chain: view.getUint32(48, true),
    isRecycled: view.getUint8(52) === 1,
  };
}

function describeOwner({ clusterId, memberId }: Identity): string {
  return `member ${hex(memberId, 16)} of cluster ${hex(clusterId, 16)}`;
}
