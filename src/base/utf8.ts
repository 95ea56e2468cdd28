// UTF-8 encoding and decoding for the platform-independent layers, which cannot use TextEncoder.

/** The maximum number of arguments per String.fromCharCode call, to avoid a stack overflow. */
const ARGUMENTS_MAX = 1024;
/** Up to this length, concatenating characters is faster than passing them all to String.fromCharCode. */
const JOINED_MAX = 8;

/** The UTF-8 bytes of a text. */
export function encodeText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code >= 0x80) return encodeBeyondAscii(text);
    bytes[at] = code;
  }
  return bytes;
}

function encodeBeyondAscii(text: string): Uint8Array {
  const bytes: number[] = [];
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    if (code < 0x80) bytes.push(code);
    else if (code < 0x800) bytes.push(0xc0 | (code >> 6), continuation(code));
    else if (code < 0x10000) bytes.push(0xe0 | (code >> 12), continuation(code >> 6), continuation(code));
    else bytes.push(0xf0 | (code >> 18), continuation(code >> 12), continuation(code >> 6), continuation(code));
  }
  return Uint8Array.from(bytes);
}

/** Decodes UTF-8 produced by encodeText. The input is not validated. */
export function decodeText(bytes: Uint8Array): string {
  if (bytes.length > JOINED_MAX && isAscii(bytes)) return textOfAscii(bytes);
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at++] ?? 0;
    const continuationBytes = first < 0x80 ? 0 : first < 0xe0 ? 1 : first < 0xf0 ? 2 : 3;
    let code = continuationBytes === 0 ? first : first & (0x3f >> continuationBytes);
    for (let each = 0; each < continuationBytes; each++) code = (code << 6) | ((bytes[at++] ?? 0) & 0x3f);
    text += continuationBytes === 0 ? String.fromCharCode(code) : String.fromCodePoint(Math.min(code, 0x10ffff));
  }
  return text;
}

function textOfAscii(bytes: Uint8Array): string {
  if (bytes.length <= ARGUMENTS_MAX) return Reflect.apply(String.fromCharCode, undefined, bytes);
  let text = "";
  for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX) text += textOfAscii(bytes.subarray(at, at + ARGUMENTS_MAX));
  return text;
}

function isAscii(bytes: Uint8Array): boolean {
  for (const byte of bytes) if (byte >= 0x80) return false;
  return true;
}

function continuation(code: number): number {
  return 0x80 | (code & 0x3f);
}
