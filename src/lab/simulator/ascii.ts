// ASCII encoding for commands and snapshots. The platform-independent layers cannot use TextEncoder or Buffer.

/** Encodes a string that contains only ASCII characters. */
export function encodeAscii(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Decodes ASCII bytes. */
export function decodeAscii(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

/** Turns any text into one line with one byte per character. Ordinary text is unchanged, because NUL is the escape. */
export function escapeText(text: string): string {
  return text.replace(/[\0\n\u0100-\uffff]/g, (unit) => `\0${unit.charCodeAt(0).toString(16)};`);
}

/** Reverses `escapeText`. */
export function unescapeText(text: string): string {
  return text.replace(/\0([\da-f]+);/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}
