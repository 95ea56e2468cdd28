// The HPACK encoder (RFC 7541). It never uses the dynamic table, so a block can be encoded once and sent on any
// connection.
import { type HeaderField, STATIC_TABLE } from "./static-table.ts";

/** Encodes a header block. Names must be in lower case; characters above 255 are not allowed. */
export function encodeHeaders(fields: readonly HeaderField[]): Uint8Array {
  const bytes: number[] = [];
  for (const { name, value } of fields) {
    const exactIndex = STATIC_TABLE.findIndex((field) => field.name === name && field.value === value);
    if (exactIndex >= 0) {
      writeInteger(bytes, { prefixBits: 7, pattern: 0x80, value: exactIndex + 1 });
      continue;
    }
    const nameIndex = STATIC_TABLE.findIndex((field) => field.name === name);
    writeInteger(bytes, { prefixBits: 4, pattern: 0, value: nameIndex + 1 });
    if (nameIndex < 0) writeText(bytes, name);
    writeText(bytes, value);
  }
  return Uint8Array.from(bytes);
}

function writeInteger(
  bytes: number[],
  { prefixBits, pattern, value }: { prefixBits: number; pattern: number; value: number },
): void {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) {
    bytes.push(pattern | value);
    return;
  }
  bytes.push(pattern | mask);
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
}

function writeText(bytes: number[], text: string): void {
  writeInteger(bytes, { prefixBits: 7, pattern: 0, value: text.length });
  for (let at = 0; at < text.length; at++) bytes.push(text.charCodeAt(at) & 0xff);
}
