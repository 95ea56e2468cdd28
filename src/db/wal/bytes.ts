// Byte and number formatting for the log's files.

/** `value` as zero-padded hexadecimal, so that names sort numerically. */
export function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, "0");
}

/** Whether all bytes are zero. */
export function isZero(bytes: Uint8Array, { from = 0, to = bytes.length } = {}): boolean {
  for (let at = from; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}
