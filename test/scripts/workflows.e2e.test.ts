// The workflows of .github/ are valid, and run the gate for each change and all tests at night.
import assert from "node:assert/strict";
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { TIERS } from "../../scripts/test-tiers.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { condaProgram, skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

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

/** Runs the call of .ci/run in a workflow's job, with fake programs that print their command lines. */
async function runWithFakes(workflow: string, job: string, failing = "") {
  const clone = temporaryDirectory();
  cpSync(path.join(ROOT, ".ci"), path.join(clone, ".ci"), { recursive: true });
  for (const program of ["npm", ".ci/install", ".ci/oldest-node"]) {
    const script = `#!/bin/sh\nset -- ${program} "$@"\necho "ran $*"\n[ "$*" != "$FAILING" ]\n`;
    writeFileSync(path.join(clone, program), script, { mode: 0o755 });
  }
  const { steps } = parse(read(`.github/workflows/${workflow}.yml`)).jobs[job];
  const env = { PATH: `${clone}:${process.env["PATH"]}`, FAILING: failing };
  const { status, stdout } = await runProgram("sh", ["-c", steps.at(-1).run], { cwd: clone, env });
  return { status, commands: stdout.match(/(?<=^ran ).*/gm) };
}

const slowTiers = TIERS.filter((tier) => tier !== "quick");
const SLOW_TESTS = `npm test -- ${slowTiers.map((tier) => `--tier ${tier}`).join(" ")}`;

for (const { workflow, job, slowCommands } of [
  { workflow: "test", job: "linux", slowCommands: [`${SLOW_TESTS} --gate --slowest 20`] },
  { workflow: "nightly", job: "all", slowCommands: [`${SLOW_TESTS} --slowest 999`, ".ci/oldest-node"] },
]) {
  test(`the workflow ${workflow} runs the check and every tier, and fails if any step fails`, async () => {
    const commands = [".ci/install", "npm run check", "npm test", ...slowCommands];
    assert.deepEqual(await runWithFakes(workflow, job), { status: 0, commands });
    for (const failing of commands) assert.equal((await runWithFakes(workflow, job, failing)).status, 1, failing);
  });
}

test("the npm scripts that the workflows call exist", () => {
  const { scripts } = JSON.parse(read("package.json"));
  const called = WORKFLOWS.flatMap((file) => read(file).match(/(?<=npm run )\S+/g) ?? []);
  assert.notEqual(called.length, 0);
  for (const name of called) assert.ok(name in scripts, name);
});
