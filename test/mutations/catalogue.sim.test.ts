// Validates the mutation catalogue: every patch applies to the current source, and the result still parses.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import test from "node:test";
import ts from "typescript";
import { controls, openBugs, plantedBugs } from "./catalogue/index.ts";
import { patchedSources, patchText } from "./patched-modules.ts";
import type { Mutation } from "./planted-bug.ts";

test("every mutation patch matches exactly once, and the patched source parses", () => {
  for (const { name, patches } of [...plantedBugs, ...controls]) {
    for (const source of patchedSources(patches).values()) {
      const { diagnostics } = ts.transpileModule(source, { reportDiagnostics: true });
      assert.deepEqual(
        diagnostics?.map(({ messageText }) => messageText),
        [],
        name,
      );
    }
  }
});

test("a mutation patch with zero or two matches throws an error that names the file and the text", () => {
  const patch = { file: "x.ts", find: "a + b", replace: "a - b" };
  assert.equal(patchText("x.ts", "return a + b;", [patch]), "return a - b;");
  assert.throws(() => patchText("x.ts", "return a * b;", [patch]), /x\.ts has 0 matches.*a \+ b/);
  assert.throws(() => patchText("x.ts", "a + b; a + b;", [patch]), /x\.ts has 2 matches/);
  assert.equal(patchText("y.ts", "return a * b;", [patch]), "return a * b;");
});

test("injected bug names are unique, and about a third of the bugs is held out from tuning", () => {
  const names = [...plantedBugs, ...controls].map(({ name }) => name);
  assert.equal(new Set(names).size, names.length);
  for (const { name, patches } of plantedBugs) assert.ok(patches.length > 0, name);
  const share = 1 - openBugs.length / plantedBugs.length;
  assert.ok(share > 0.25 && share < 0.4, `${share} of the list is held back`);
});

test("every injected bug that needs a scenario has one", () => {
  for (const { name } of plantedBugs.filter(({ needsScenario }) => needsScenario))
    assert.ok(existsSync(new URL(`../lab/simulator/replay/${name}.scenario`, import.meta.url)), name);
});

test("every simulated system has an unpatched control for `npm run mutate -- --controls`", () => {
  const systemsOf = (changes: readonly Mutation[]) => new Set(changes.map(({ system = "core" }) => system));
  assert.deepEqual(systemsOf(controls.filter(({ patches }) => patches.length === 0)), systemsOf(plantedBugs));
});
