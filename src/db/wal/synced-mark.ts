// The synced mark: a small file with the sequence of the last record that is known to be synced. It distinguishes a
// torn tail, which may be cut off, from damage to acknowledged records. wal.ts has an example.

import { crc32c, setUint64, uint64, viewOf } from "../../base/index.ts";
import type { DiskOperation } from "./disk.ts";
import { CorruptionError } from "./errors.ts";
import { encodeFileHeader, type Identity, readFileHeader, saltOf } from "./file-header.ts";
import { SECTOR_BYTES } from "./record.ts";

export const MARK_FILE = "synced";
const NEW_MARK_FILE = "synced.new";

/** A slot holds the sequence number (u64), the counter (u64) and their checksum (u32). */
const SLOT_BYTES = 20;
const CRC_AT = 16;
/** One sector for the file header, and one for each slot. */
const FILE_BYTES = 3 * SECTOR_BYTES;

interface Slot {
  /** The last record that is known to be synced. */
  readonly sequence: number;
  /** Counts the writes of the mark. The slot with the higher count is the current one. */
  readonly counter: number;
}

/** The mark is written alternately to two slots in separate sectors, so a torn write leaves one of them intact. */
export class SyncedMark {
  private readonly salt: number;
  private slot: Slot;

  private constructor(salt: number, slot: Slot) {
    this.salt = salt;
    this.slot = slot;
  }

  /**
   * A new mark at 0, and the operations that create its file. They use a temporary name, so that the file is never
   * incomplete.
   */
  static create(identity: Identity, nonce: number): { mark: SyncedMark; operations: readonly DiskOperation[] } {
    const header = encodeFileHeader({ kind: "synced mark", identity, nonce, number: 0, firstSequence: 0, chain: 0 });
    const salt = saltOf(header);
    const bytes = new Uint8Array(FILE_BYTES);
    bytes.set(header);
    for (const counter of [0, 1]) bytes.set(encodeSlot({ sequence: 0, counter }, salt), slotAt(counter));
    const operations: DiskOperation[] = [
      { type: "create", name: NEW_MARK_FILE, length: FILE_BYTES },
      { type: "write", name: NEW_MARK_FILE, at: 0, bytes },
      { type: "sync", name: NEW_MARK_FILE },
      { type: "rename", from: NEW_MARK_FILE, to: MARK_FILE },
      { type: "sync-directory" },
    ];
    return { mark: new SyncedMark(salt, { sequence: 0, counter: 1 }), operations };
  }

  /**
   * Decodes the file. Throws CorruptionError if neither slot is intact, and IncompatibleError if the file belongs to
   * another member or has another format version.
   */
  static read(bytes: Uint8Array, identity: Identity): SyncedMark {
    readFileHeader(bytes, { file: MARK_FILE, kind: "synced mark", identity });
    const salt = saltOf(bytes);
    const slots = [0, 1].map((number) => decodeSlot(bytes, slotAt(number), salt));
    const [best] = slots.filter((slot) => slot !== undefined).sort((a, b) => b.counter - a.counter);
    if (best === undefined) throw new CorruptionError(MARK_FILE, "both copies of the last synced position are damaged");
    return new SyncedMark(salt, best);
  }

  /**
   * The operations that sync an existing mark. Perform them after `read` and before `raise`: a killed process may have
   * left one slot only in the page cache, and a power failure during the next write could then tear both slots.
   */
  static readonly settle: readonly DiskOperation[] = [{ type: "sync", name: MARK_FILE }];

  get sequence(): number {
    return this.slot.sequence;
  }

  /** Raises the mark; the operations make it durable. */
  raise(sequence: number): readonly DiskOperation[] {
    const slot = { sequence, counter: this.slot.counter + 1 };
    this.slot = slot;
    const bytes = encodeSlot(slot, this.salt);
    return [
      { type: "write", name: MARK_FILE, at: slotAt(slot.counter), bytes },
      { type: "sync", name: MARK_FILE },
    ];
  }
}

function slotAt(counter: number): number {
  return (1 + (counter % 2)) * SECTOR_BYTES;
}

function encodeSlot({ sequence, counter }: Slot, salt: number): Uint8Array {
  const bytes = new Uint8Array(SLOT_BYTES);
  const view = viewOf(bytes);
  setUint64(view, 0, sequence);
  setUint64(view, 8, counter);
  view.setUint32(CRC_AT, crc32c(bytes, { before: salt, to: CRC_AT }), true);
  return bytes;
}

function decodeSlot(bytes: Uint8Array, at: number, salt: number): Slot | undefined {
  if (at + SLOT_BYTES > bytes.length) return undefined;
  const view = viewOf(bytes);
  const crc = crc32c(bytes, { before: salt, from: at, to: at + CRC_AT });
  if (crc !== view.getUint32(at + CRC_AT, true)) return undefined;
  return { sequence: uint64(view, at), counter: uint64(view, at + 8) };
}
