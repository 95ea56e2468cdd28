import assert from "node:assert/strict";
import { test } from "node:test";
import { hexText, quote, unquotePrefix } from "./quoted-text.ts";

test("quote escapes what Go's %q escapes, and nothing else", () => {
  const cases: readonly (readonly [Uint8Array, string])[] = [
    [Buffer.from("plain text"), '"plain text"'],
    [Buffer.from('a "quoted" \\ word'), '"a \\"quoted\\" \\\\ word"'],
    [Buffer.from("\u0007\b\f\n\r\t\v\u0000\u001b\u007f"), '"\\a\\b\\f\\n\\r\\t\\v\\x00\\x1b\\x7f"'],
    [Buffer.from("ü€😀"), '"ü€😀"'],
    [Buffer.from("\u2028\u00a0\ufeff\u{e0001}"), '"\\u2028\\u00a0\\ufeff\\U000e0001"'],
    [Uint8Array.of(0xff, 0x61, 0xc3, 0x28, 0xe2, 0x82), '"\\xffa\\xc3(\\xe2\\x82"'],
    // An overlong form, a surrogate, and a code point above U+10FFFF.
    [Buffer.from("e08080eda080f4908080", "hex"), '"\\xe0\\x80\\x80\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80"'],
    [new Uint8Array(0), '""'],
  ];
  for (const [bytes, text] of cases) assert.equal(quote(bytes), text);
});

test("unquotePrefix round-trips the output of quote", () => {
  for (let first = 0; first < 256; first += 1) {
    const bytes = Uint8Array.of(first, 0x80, 0x22, 255 - first, 0x5c);
    const read = unquotePrefix(`${quote(bytes)} rest`);
    assert.deepEqual(read && { bytes: [...read.bytes], rest: read.rest }, { bytes: [...bytes], rest: " rest" });
  }
});

test("unquotePrefix reads octal, \\u and raw strings", () => {
  const read = (text: string): string | undefined => {
    const found = unquotePrefix(text);
    return found && Buffer.from(found.bytes).toString();
  };
  assert.equal(read('"\\101\\u00fc\\U0001f600"'), "Aü😀");
  assert.equal(read("`raw \\n` and more"), "raw \\n");
});

test("unquotePrefix rejects unterminated strings and escapes that are invalid in Go", () => {
  for (const text of ['"open', "plain", '"\\q"', '"\\x1"', '"\\400"', '"\\U00110000"', '"line\nbreak"', ""]) {
    assert.equal(unquotePrefix(text), undefined, text);
  }
});

test("hexText writes each byte", () => assert.equal(hexText(Uint8Array.of(0, 10, 255)), "\\x00\\x0a\\xff"));
