// Writes DER (ITU-T X.690) for tests. Libraries refuse to write many of the certificates that tests need, and this
// shares no code with src/platform/pki.

export function value(tag: number, ...parts: readonly (Uint8Array | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const length = content.length < 128 ? [content.length] : withCount(bytesOf(BigInt(content.length)));
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

export const TRUE = value(0x01, Buffer.from([0xff]));
export const NULL = value(0x05);

export const sequence = (...parts: readonly Uint8Array[]): Buffer => value(0x30, ...parts);
export const octets = (bytes: Uint8Array): Buffer => value(0x04, bytes);
export const bits = (bytes: Uint8Array, unused = 0): Buffer => value(0x03, Buffer.from([unused]), bytes);

export function integer(number: bigint | number): Buffer {
  const big = BigInt(number);
  let length = 1;
  while (BigInt.asIntN(8 * length, big) !== big) length++;
  const digits = BigInt.asUintN(8 * length, big).toString(16);
  return value(0x02, Buffer.from(digits.padStart(2 * length, "0"), "hex"));
}

export function oid(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split(".").map(Number);
  const arcs = [40 * first + second, ...rest].flatMap((arc) => {
    const digits = [arc % 128];
    for (let high = arc >> 7; high > 0; high >>= 7) digits.unshift(128 + (high % 128));
    return digits;
  });
  return value(0x06, Buffer.from(arcs));
}

/** RFC 5280, section 4.1.2.5: two digits for the year until 2049. */
export function time(date: Date): Buffer {
  const text = date.toISOString().replaceAll(/[-:T]|\.\d+/g, "");
  return date.getUTCFullYear() < 2050 ? value(0x17, text.slice(2)) : value(0x18, text);
}

function bytesOf(number: bigint): readonly number[] {
  return number === 0n ? [] : [...bytesOf(number >> 8n), Number(number & 0xffn)];
}

function withCount(bytes: readonly number[]): readonly number[] {
  return [128 + bytes.length, ...bytes];
}
