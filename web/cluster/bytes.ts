// Keys and values as strings with one character per byte. They sort like etcd's keys, and are displayed as text if they
// are valid UTF-8.

/** One character, U+0000 to U+00FF, for each byte. */
export type Bytes = string;

const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function bytesOf(text: string): Bytes {
  return fromUint8Array(new TextEncoder().encode(text));
}

export function fromBase64(text: string | undefined): Bytes {
  return atob(text ?? "");
}

export function toBase64(bytes: Bytes): string {
  return btoa(bytes);
}

export function toUint8Array(bytes: Bytes): Uint8Array<ArrayBuffer> {
  // Many times faster than `Uint8Array.from`, which matters for backups.
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at);
  return array;
}

/** Decodes UTF-8. Returns undefined for invalid UTF-8, or for control characters other than line breaks and tabs. */
export function textOf(bytes: Bytes): string | undefined {
  try {
    const text = strictDecoder.decode(toUint8Array(bytes));
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern detects control characters
    return /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Formats up to `count` bytes in hexadecimal, such as "89 50 4e 47". */
export function hexOf(bytes: Bytes, count = bytes.length): string {
  const shown = Array.from(bytes.slice(0, count), (character) => character.charCodeAt(0).toString(16).padStart(2, "0"));
  return shown.join(" ") + (bytes.length > count ? " …" : "");
}

/** The first key after all that begin with `prefix`; "\0" stands for the end of all keys. */
export function prefixEnd(prefix: Bytes): Bytes {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const code = prefix.charCodeAt(at);
    if (code < 0xff) return prefix.slice(0, at) + String.fromCharCode(code + 1);
  }
  return "\0";
}

function fromUint8Array(bytes: Uint8Array): Bytes {
  let text = "";
  for (let at = 0; at < bytes.length; at += 8192) text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return text;
}
