// Bytes as text, in etcdctl's three ways: raw, quoted (for its fields and its transactions), and hexadecimal.
import { isUtf8 } from "node:buffer";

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
/** In Latin-1 text: bytes that have the shape of a UTF-8 sequence, or else one byte that is not plain ASCII. */
const SPECIAL_BYTES = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ !#-[\]-~]/g;
const HEX_ESCAPES = Array.from({ length: 256 }, (_, byte) => `\\x${byte.toString(16).padStart(2, "0")}`);

/** Quotes bytes as Go quotes a string, escaping unprintable characters. */
export function quote(bytes: Uint8Array): string {
  return `"${Buffer.from(bytes).toString("latin1").replace(SPECIAL_BYTES, quoteSpecial)}"`;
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

/** Quotes a match of SPECIAL_BYTES. */
function quoteSpecial(latin1: string): string {
  if (latin1.length === 1) return ESCAPES[latin1] ?? hexEscape(latin1.charCodeAt(0));
  const bytes = Buffer.from(latin1, "latin1");
  if (!isUtf8(bytes)) return hexText(bytes);
  const character = bytes.toString();
  if (PRINTABLE.test(character)) return character;
  const code = character.codePointAt(0) ?? 0;
  return code < 0x10000 ? `\\u${code.toString(16).padStart(4, "0")}` : `\\U${code.toString(16).padStart(8, "0")}`;
}

function hexEscape(byte: number): string {
  return HEX_ESCAPES[byte] ?? "";
}

function decodeEscapes(text: string): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  for (let rest = text; rest !== "";) {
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
