// Each .txt file under this folder is a scenario: commands, then `----`, then the exact trace. Scenarios are written to
// be read by reviewers and by people who are learning Raft. After an intentional change in behaviour, regenerate the
// traces and review the diff:
//
//   npm run golden
//
// test/raft/scenarios/README.md describes the format.

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
import { assertGolden } from "../../support/golden.ts";
import { runScenario } from "./interpreter.ts";

const folder = import.meta.dirname;
const names = globSync("*/*.txt", { cwd: folder }).sort();

test("at least 20 Raft scenario files are found", () => {
  assert.ok(names.length >= 20, `only ${names.length} scenarios in ${folder}`);
});

for (const name of names) {
  const file = path.join(folder, name);
  const text = readFileSync(file, "utf8");
  test(`scenario ${path.basename(name, ".txt")}`, () => {
    assert.match(text, /^# /, "a scenario begins with a comment on its goal");
    assertGolden(file, runScenario(text));
  });
}

test("the scenario interpreter reports an invalid command with its line number", () => {
  assert.throws(() => runScenario("# goal\ncluster 1 2 3\nfly 1\n"), /line 3: unknown command fly/);
  assert.throws(() => runScenario("# goal\ncampaign 1\n"), /line 2: campaign 1: a scenario begins with `cluster`/);
  assert.throws(() => runScenario("# goal\ncluster 1\ncrash 7\n"), /line 3: crash 7: there is no node 7/);
});
