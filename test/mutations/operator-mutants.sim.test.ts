// Tests the generation of operator mutants on small code snippets.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
import { equivalentMutants, splitEquivalents } from "./equivalent-mutants.ts";
import { operatorMutants } from "./operator-mutants.ts";

const changes = (text: string) =>
  operatorMutants(text).map(({ line, was, becomes }) => `${line}: ${was} -> ${becomes}`);

test("operatorMutants shifts the boundary of a comparison, inverts it, and disables its condition", () => {
  assert.deepEqual(changes("function f(a: number) {\n  if (a < 3) return;\n}"), [
    "2: a < 3 -> false && (a < 3)",
    "2: < -> <=",
    "2: < -> >=",
  ]);
});

test("operatorMutants negates other conditions, and swaps && and ||", () => {
  assert.deepEqual(changes("const x = ok ? 1 : 2;"), ["1: ok -> !(ok)"]);
  assert.deepEqual(changes("const x = a && b;"), ["1: && -> ||"]);
});

test("operatorMutants removes statements, offsets and filters, swaps min and max, and skips asserts and types", () => {
  assert.deepEqual(changes("f(x);"), ["1: f(x); -> ;"]);
  assert.deepEqual(changes("const y = x - 1;"), ["1:  - 1 -> "]);
  assert.deepEqual(changes("const y = list.filter(good);"), ["1: .filter(good) -> "]);
  assert.deepEqual(changes("const y = Math.max(a, b);"), ["1: Math.max -> Math.min"]);
  assert.deepEqual(changes('assert(a === b, "equal");'), []);
  assert.deepEqual(changes("type T = true;\ninterface U { readonly v: false }"), []);
});

test("an operator mutant differs from the original only at the mutated location", () => {
  assert.deepEqual(
    operatorMutants("const x = a && b;").map(({ text }) => text),
    ["const x = a || b;"],
  );
});

test("every listed equivalent mutant matches exactly one generated mutant", () => {
  const root = path.resolve(import.meta.dirname, "../../src/raft");
  const files = new Set(equivalentMutants.map(({ file }) => file));
  let found = 0;
  for (const file of files) {
    const text = readFileSync(path.join(root, file), "utf8");
    const all = operatorMutants(text);
    const { rest, equivalent } = splitEquivalents(all, { file, text });
    assert.equal(rest.length + equivalent.length, all.length, file);
    found += equivalent.length;
  }
  assert.equal(found, equivalentMutants.length);
});
