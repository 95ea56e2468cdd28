// Byte and number formatting for the log's files.
import { viewOf } from "../../base/index.ts";

/** `value` as zero-padded hexadecimal, so that names sort numerically. */
export function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, "0");
}

/** Whether all bytes are zero. */
export function isZero(bytes: Uint8Array, { from = 0, to = bytes.length } = {}): boolean {
  const view = viewOf(bytes);
  let at = from;
  // A start checks up to 16 MiB, so this takes eight bytes at a time.
  for (const end = Math.min(to, bytes.length) - 8; at <= end; at += 8)
    if ((view.getInt32(at) | view.getInt32(at + 4)) !== 0) return false;
  for (; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}
