import assert from "node:assert/strict";
import { test } from "node:test";
import { printable, printableLines } from "./printable.ts";

test("printable escapes line breaks, terminal controls and bidirectional overrides", () => {
  assert.equal(printable("a\r\n\tb"), String.raw`a\r\n\tb`);
  const controls = "\u0000\u001b\u007f\u0085\u009b\u2028\u2029\u202e\u2066\ud800";
  assert.equal(printable(controls), "\\u0000\\u001b\\u007f\\u0085\\u009b\\u2028\\u2029\\u202e\\u2066\\ud800");
});

test("printable leaves non-Latin text and emoji unchanged", () => {
  const text = 'Zoë 東京 می\u200cخواهم 👩\u200d🔧 C:\\new "quoted"';
  assert.equal(printable(text), text);
});

test("printable preserves the value of a JSON string for every code point", () => {
  const all = Array.from({ length: 0x110000 }, (_, code) => String.fromCodePoint(code)).join("");
  const line = printable(JSON.stringify(all));
  assert.ok(JSON.parse(line) === all);
  assert.ok(printable(line) === line);
});

test("printableLines keeps line feeds and tabs, and no other control", () => {
  assert.equal(printableLines("a\n\tb\r\u001b[2J"), "a\n\tb\\r\\u001b[2J");
});
