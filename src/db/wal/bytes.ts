// Byte and number formatting for the log's files.
import { viewOf } from "../../base/index.ts";

/** `value` as zero-padded hexadecimal, so that names sort numerically. */
export function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, "0");
}

/** Whether all bytes from `from` up to, but excluding, `to` are zero. */
export function isZero(bytes: Uint8Array, { from = 0, to = bytes.length } = {}): boolean {
  const view = viewOf(bytes);
  let at = from;
  // Recovery checks up to 16 MiB, so compare eight bytes at a time, and only the remainder one by one.
  const lastWordAt = Math.min(to, bytes.length) - 8;
  for (; at <= lastWordAt; at += 8) {
    if ((view.getInt32(at) | view.getInt32(at + 4)) !== 0) return false;
  }
  for (; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}
