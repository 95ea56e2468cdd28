// The workflows of .github/ are valid, and leave out nothing that .ci/run has.
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { TIERS } from "../../scripts/test-tiers.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { condaProgram, skipWithout } from "../support/system-programs.ts";

const WORKFLOWS = globSync(path.join(ROOT, ".github/workflows/*"));
const read = (file: string): string => readFileSync(path.resolve(ROOT, file), "utf8");

async function assertPasses(program: string, words: readonly string[]): Promise<void> {
  const { status, stdout, stderr } = await runProgram(condaProgram(program), words);
  assert.equal(status, 0, stdout + stderr);
}

test("the workflows and the scripts of .ci/ pass their linters", {
  skip: skipWithout("actionlint", "shellcheck"),
}, async () => {
  assert.notEqual(WORKFLOWS.length, 0);
  await assertPasses("actionlint", [`-shellcheck=${condaProgram("shellcheck")}`, ...WORKFLOWS]);
  await assertPasses("shellcheck", globSync(path.join(ROOT, ".ci/*")));
});

test("the workflow runs every job of .ci/run, and every tier is one", () => {
  const labels = read(".ci/run").match(/(?<=^ {2})\w[\w |-]*(?=\))/gm) ?? [];
  const jobs = labels.flatMap((label) => label.split(" | ")).filter((job) => job !== "all");
  const { matrix } = parse(read(".github/workflows/test.yml")).jobs.linux.strategy;
  assert.deepEqual(matrix.job.toSorted(), jobs.toSorted());
  for (const tier of TIERS) assert.ok(jobs.includes(tier), tier);
});

test("the npm scripts that the workflows call exist", () => {
  const { scripts } = JSON.parse(read("package.json"));
  const called = WORKFLOWS.flatMap((file) => read(file).match(/(?<=npm run )\S+/g) ?? []);
  assert.notEqual(called.length, 0);
  for (const name of called) assert.ok(name in scripts, name);
});
