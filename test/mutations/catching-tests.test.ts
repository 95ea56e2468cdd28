// The list of catching tests names bugs and tests that exist. The sim tier proves that the tests catch the bugs.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { plantedBugs } from "./catalogue/index.ts";
import { catchingTests } from "./catching-tests.ts";
import { readSource } from "./patched-modules.ts";
import { escapeRegExp } from "./tests-against-patches.ts";

/** Whether the file, or one that it imports from its own folder, spells this name of a test or a suite. */
function declares(file: string, name: string): boolean {
  const source = readSource(file);
  const neighbours = [...source.matchAll(/ from "\.\/([^"]+)"/g)].map(([, other = ""]) => other);
  const text = [source, ...neighbours.map((other) => readSource(path.join(path.dirname(file), other)))].join("\n");
  const templates = [...text.matchAll(/\b(?:test|describe)\(`([^`]+)`/g)].map(([, template = ""]) => template);
  return text.includes(JSON.stringify(name)) || templates.some((template) => fits(template, name));
}

/** Any text may stand for a placeholder of the template. */
function fits(template: string, name: string): boolean {
  return new RegExp(
    `^${template
      .split(/\$\{.*?\}/)
      .map(escapeRegExp)
      .join(".*")}$`,
  ).test(name);
}

test("each bug in the list is in the catalogue, and has one test", () => {
  const listed = catchingTests.map(([bug]) => bug);
  const known = plantedBugs.map(({ name }) => name).filter((name) => listed.includes(name));
  assert.deepEqual(listed.toSorted(), known.toSorted());
});

test("each test in the list is in its file", () => {
  const missing = catchingTests.filter(([, { file, name }]) => !name.split(" > ").every((own) => declares(file, own)));
  assert.deepEqual(missing, [], "after renaming or moving a test, update test/mutations/catching-tests.ts");
});

test("a name that its file doesn't have is noticed", () => {
  const file = "test/client/calls/calls.test.ts";
  assert.equal(declares(file, "a refusal is final"), false);
  assert.equal(declares(file, "after a timeout a write is indeterminate"), false);
});
