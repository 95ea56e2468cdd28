// Property tests that the web UI displays and edits arbitrary values without changing any bytes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/index.ts";
import { type Bytes, bytesOf, textOf } from "../../web/cluster/bytes.ts";
import { changesBetween } from "../../web/cluster/keys/difference.ts";
import { bytesOfDraft, decodedDraftOf, draftOf, escapedDraftOf, pasteInto } from "../../web/cluster/keys/draft.ts";
import { distinctPieces, formatKey, hasInvisibleCharacters, unescaped } from "../../web/cluster/keys/escapes.ts";
import { flattenJson, indentedJson } from "../../web/cluster/keys/json.ts";
import { arbitraryBytes, generatedValue } from "./generated-values.ts";

function forSeeds(check: (random: Prng) => void): void {
  for (let seed = 1; seed <= 2000; seed++) {
    try {
      check(new Prng(seed));
    } catch (cause) {
      throw new Error(`seed ${seed}; replay: node --test test/web/cluster-bytes.e2e.test.ts`, { cause });
    }
  }
}

/** HTML's newline normalization. */
const inTextarea = (text: string): string => text.replace(/\r\n?/g, "\n");

test("the value editor changes only the bytes that were edited", () => {
  const notations = new Set<string>();
  forSeeds((random) => {
    const value = generatedValue(random);
    const { text, notation } = draftOf(value);
    notations.add(notation);
    assert.equal(bytesOfDraft({ text: inTextarea(text), notation }), value);
    const edited = bytesOfDraft({ text: inTextarea(`§${text.replaceAll("=", ":=")}§`), notation });
    assert.equal(edited, bytesOf("§") + value.replaceAll("=", ":=") + bytesOf("§"));
  });
  assert.equal(notations.size, 3);
});

test("a new line in a CRLF value ends with CRLF", () => {
  const draft = draftOf("a=1\r\nb=2\r\n");
  assert.equal(bytesOfDraft({ ...draft, text: `${draft.text}c=3\n` }), "a=1\r\nb=2\r\nc=3\r\n");
});

test("arbitrary bytes survive the editor in both formats", () => {
  forSeeds((random) => {
    const value = arbitraryBytes(random);
    for (const { text, notation } of [draftOf(value), escapedDraftOf(value)])
      assert.equal(bytesOfDraft({ text: inTextarea(text), notation }), value);
  });
});

test("pasted text keeps its line endings, and the caret follows it", () => {
  forSeeds((random) => {
    const pasted = textOf(generatedValue(random)) ?? "\r";
    const { draft, caret } = pasteInto(draftOf("a\\old \nb"), pasted, { start: 2, end: 5 });
    const text = inTextarea(`${draft.text.slice(0, caret)}|${draft.text.slice(caret)}`);
    assert.equal(bytesOfDraft({ ...draft, text }), bytesOf(`a\\${pasted}| \nb`));
  });
  const crlf = draftOf("a\r\nb");
  assert.equal(bytesOfDraft(pasteInto(crlf, "c\n", { start: 2, end: 2 }).draft), "a\r\nc\r\nb");
  assert.equal(bytesOfDraft(pasteInto(crlf, "c\n", { start: 0, end: 3 }).draft), "c\n");
});

test("a backslash at the end of a CRLF line keeps its carriage return among escaped bytes", () => {
  const { draft } = pasteInto(draftOf("\0"), "make \\\r\nall \\\\\r\n", { start: 4, end: 4 });
  assert.equal(bytesOfDraft(draft), "\0make \\\r\nall \\\r\n");
  assert.equal(bytesOfDraft(decodedDraftOf(draftOf("\\x00 \\\r\nall"))), "\0 \\\r\nall");
});

test("different values are never displayed as the same text", () => {
  const parts = ["", "\\", "n", "r", "x00", "x20", "xff", "\n", "\r", "\0", " ", "\xff"];
  const pairs = parts.flatMap((first) => parts.map((second) => first + second));
  const values = new Set(pairs.flatMap((first) => pairs.map((second) => first + second)));
  for (const layout of ["line", "lines"] as const) {
    const shown = (value: Bytes): string =>
      distinctPieces(value, layout)
        .map(({ text }) => text)
        .join("")
        .replace(/ +$/gm, "");
    assert.equal(new Set([...values].map(shown)).size, values.size);
    assert.equal(shown('\\\\host\\share "\\""'), '\\\\host\\share "\\""');
  }
});

test("a displayed key name has no invisible characters, and unescapes to the original key", () => {
  assert.equal(formatKey("bin/tenant/\x00\x01"), "bin/tenant/\\x00\\x01");
  assert.equal(formatKey(`${bytesOf("é\u202e")}\\ `), "é\\xe2\\x80\\xae\\\\\\x20");
  forSeeds((random) => {
    const key = generatedValue(random);
    assert.equal(unescaped(formatKey(key)), key);
    assert.doesNotMatch(formatKey(key), /[\p{Cc}\p{Cf}]|^ | $/u);
  });
});

test("characters without a glyph are escaped, unless they select an emoji", () => {
  for (const text of ["a\u034f", "a\ufe0f", "1\ufe0f", "a\u{e0100}", "a\u3164", "a\u2800"]) {
    assert.match(formatKey(bytesOf(text)), /^.(?:\\x[0-9a-f]{2})+$/);
    assert.ok(hasInvisibleCharacters(text));
  }
  const warningSign = "\u26a0\ufe0f";
  assert.equal(formatKey(bytesOf(`${warningSign}\ufe0f`)), `${warningSign}\\xef\\xb8\\x8f`);
  assert.ok(!hasInvisibleCharacters(warningSign));
});

const LEAVES = [
  "1.10",
  "1e400",
  "-0",
  "12345678901234567890",
  "null",
  '"1"',
  '"\\u0061 ,:{"',
  '"\\\\"',
  '"\\""',
  bytesOf('"à"'),
];
const NAMES = ['"a"', '"a"', '"2"', '"1"', '"a.b"', '"b"', '"__proto__"', '""'];

function generatedTokens(random: Prng, depth = 0): readonly Bytes[] {
  if (depth > 0 && random.chance(depth / 3)) return [random.pick(LEAVES)];
  const isObject = random.chance(0.7);
  const members = Array.from({ length: random.integer({ from: 0, to: 4 }) }, (_, place) => [
    ...(place > 0 ? [","] : []),
    ...(isObject ? [random.pick(NAMES), ":"] : []),
    ...generatedTokens(random, depth + 1),
  ]);
  return [isObject ? "{" : "[", ...members.flat(), isObject ? "}" : "]"];
}

test("indentedJson preserves numbers, duplicate names and member order", () => {
  const written = '{\n  "price": 1.10,\n  "a": [\n    1e400,\n    {}\n  ],\n  "a": 2\n}';
  assert.equal(indentedJson('{"price":1.10,"a":[1e400,{}],"a":2}'), written);
  assert.deepEqual([indentedJson('{"a":}'), indentedJson("[".repeat(9999) + "]".repeat(9999))], [undefined, undefined]);
  forSeeds((random) => {
    const tokens = generatedTokens(random);
    const value = tokens.map((token) => token + random.pick(["", " ", "\r\n", "\t"])).join("");
    assert.equal(indentedJson(value)?.replace(/\n */g, "").replaceAll(": ", ":"), tokens.join(""));
    for (const leaf of flattenJson(value)?.values() ?? []) assert.ok(tokens.join("").includes(`:${leaf}`));
  });
});

test("changesBetween never shows two different values as equal", () => {
  assert.deepEqual(changesBetween('{"a":1.10}', '{"a":1.1}'), [{ field: "a", before: "1.10", after: "1.1" }]);
  forSeeds((random) => {
    const generate = () => (random.chance(0.5) ? generatedValue(random) : generatedTokens(random).join(""));
    const before = generate();
    const after = random.chance(0.5) ? generate() : before.replace(random.pick([/\r/, /1.10/, /"1"/, /$/]), "1");
    const [first] = changesBetween(before, after);
    assert.equal(first?.before === first?.after, before === after);
  });
});
