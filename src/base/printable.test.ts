import assert from "node:assert/strict";
import { test } from "node:test";
import { printable, printableLines } from "./printable.ts";

test("line breaks, terminal controls and direction overrides are escaped", () => {
  assert.equal(printable("a\r\n\tb"), String.raw`a\r\n\tb`);
  const controls = "\u0000\u001b\u007f\u0085\u009b\u2028\u2029\u202e\u2066\ud800";
  assert.equal(printable(controls), "\\u0000\\u001b\\u007f\\u0085\\u009b\\u2028\\u2029\\u202e\\u2066\\ud800");
});

test("text in any script is unchanged", () => {
  const text = 'Zoë 東京 می\u200cخواهم 👩\u200d🔧 C:\\new "quoted"';
  assert.equal(printable(text), text);
});

test("a line of JSON keeps its value, for every code point", () => {
  const all = Array.from({ length: 0x110000 }, (_, code) => String.fromCodePoint(code)).join("");
  const line = printable(JSON.stringify(all));
  assert.ok(JSON.parse(line) === all);
  assert.ok(printable(line) === line);
});

test("printableLines keeps line feeds and tabs, and no other control", () => {
  assert.equal(printableLines("a\n\tb\r\u001b[2J"), "a\n\tb\\r\\u001b[2J");
});
