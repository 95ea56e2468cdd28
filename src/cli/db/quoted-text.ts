// Bytes as text, in etcdctl's three ways: raw, quoted (for its fields and its transactions), and hexadecimal.

const ESCAPES: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  '"': '\\"',
  "\\": "\\\\",
};
const UNESCAPES: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  '"': 0x22,
  "'": 0x27,
  "\\": 0x5c,
};
const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;
const DECODER = new TextDecoder("utf-8", { fatal: true });

/** Quotes bytes as Go quotes a string, escaping unprintable characters. */
export function quote(bytes: Uint8Array): string {
  let text = "";
  for (let offset = 0; offset < bytes.length; ) {
    const { character, length } = characterAt(bytes, offset);
    text += character === undefined ? hexEscape(bytes[offset] ?? 0) : quoteCharacter(character);
    offset += length;
  }
  return `"${text}"`;
}

/** Each byte as \xNN. */
export function hexText(bytes: Uint8Array): string {
  return Array.from(bytes, hexEscape).join("");
}

/**
 * Parses the quoted string at the start of `text`: "with escapes" or \`without\`. Returns its bytes and the rest of the
 * text. Undefined if there is none, it is unterminated, or it has an escape that Go lacks.
 */
export function unquotePrefix(text: string): { readonly bytes: Uint8Array; readonly rest: string } | undefined {
  const raw = /^`([^`]*)`/.exec(text);
  if (raw !== null) return { bytes: Buffer.from(raw[1] ?? ""), rest: text.slice(raw[0].length) };
  if (!text.startsWith('"')) return undefined;
  // A regular expression would overflow its stack on a long value.
  let end = 1;
  while (end < text.length && text[end] !== '"' && text[end] !== "\n") end += text[end] === "\\" ? 2 : 1;
  const bytes = text[end] === '"' ? decodeEscapes(text.slice(1, end)) : undefined;
  return bytes === undefined ? undefined : { bytes, rest: text.slice(end + 1) };
}

function quoteCharacter(character: string): string {
  const short = ESCAPES[character];
  if (short !== undefined) return short;
  if (PRINTABLE.test(character)) return character;
  const code = character.codePointAt(0) ?? 0;
  if (code < 0x80) return hexEscape(code);
  return code < 0x10000 ? `\\u${code.toString(16).padStart(4, "0")}` : `\\U${code.toString(16).padStart(8, "0")}`;
}

function hexEscape(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, "0")}`;
}

/** The UTF-8 character at an offset, and its length in bytes. An invalid byte gives no character and length 1. */
function characterAt(
  bytes: Uint8Array,
  offset: number,
): { readonly character: string | undefined; readonly length: number } {
  const first = bytes[offset] ?? 0;
  const length = sequenceLength(first);
  try {
    const character = DECODER.decode(bytes.subarray(offset, offset + length));
    if ([...character].length === 1) return { character, length };
  } catch {
    // not UTF-8
  }
  return first === 0xef && bytes[offset + 1] === 0xbb && bytes[offset + 2] === 0xbf
    ? { character: "\ufeff", length: 3 } // the decoder drops a byte order mark
    : { character: undefined, length: 1 };
}

function decodeEscapes(text: string): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  for (let rest = text; rest !== ""; ) {
    const [plain] = /^[^\\]+/.exec(rest) ?? [""];
    if (plain !== "") {
      parts.push(Buffer.from(plain));
      rest = rest.slice(plain.length);
      continue;
    }
    const [whole, letter = "", hex, octal, point] =
      /^\\(?:([abfnrtv"'\\])|x([0-9a-fA-F]{2})|([0-3][0-7]{2})|(u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}))/.exec(rest) ?? [];
    if (whole === undefined) return undefined;
    if (point !== undefined) {
      const code = Number.parseInt(point.slice(1), 16);
      if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) return undefined;
      parts.push(Buffer.from(String.fromCodePoint(code)));
    } else if (hex !== undefined) parts.push(Uint8Array.of(Number.parseInt(hex, 16)));
    else if (octal !== undefined) parts.push(Uint8Array.of(Number.parseInt(octal, 8)));
    else {
      const byte = UNESCAPES[letter];
      if (byte === undefined) return undefined;
      parts.push(Uint8Array.of(byte));
    }
    rest = rest.slice(whole.length);
  }
  return Buffer.concat(parts);
}

/** The length of the UTF-8 sequence that begins with this byte. */
function sequenceLength(first: number): number {
  if (first < 0x80) return 1;
  if (first < 0xe0) return 2;
  if (first < 0xf0) return 3;
  return 4;
}
