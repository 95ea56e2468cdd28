// The manual explains every rule that a violation can name, and names no other.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { emptyJoinCounts } from "../../../src/lab/join/coverage-counters.ts";
import { RULE_FAMILIES } from "../../../src/lab/rules/table.ts";

const page = readFileSync(new URL("../../../docs/internals/simulator.md", import.meta.url), "utf8");
const reference = readFileSync(new URL("../../../docs/reference/rules.md", import.meta.url), "utf8");
const declared = RULE_FAMILIES.flatMap((family) => Object.keys(family));

function documentedRules(): string[] {
  return Array.from(reference.matchAll(/^\| (?!rule \|)(.+?) \|/gm), ([, name = ""]) => name);
}

test("simulator rule names are unique across rule families", () => {
  assert.deepEqual(declared, [...new Set(declared)]);
});

test("the manual's tables list exactly the declared rules", () => {
  assert.deepEqual(documentedRules().toSorted(), declared.toSorted());
});

test("the manual documents every case that the join simulation excludes from its checks", () => {
  const names = Object.keys(emptyJoinCounts()).flatMap((name) => name.match(/^excluded: (.+)/)?.[1] ?? []);
  assert.ok(names.length > 0);
  assert.deepEqual(
    names.filter((name) => !page.includes(`| ${name} |`)),
    [],
  );
});
