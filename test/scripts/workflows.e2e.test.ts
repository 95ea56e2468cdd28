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

/** Runs a call of .ci/run with fake programs that print their command lines. */
async function runWithFakes(call: string, failing = "") {
  const clone = temporaryDirectory();
  cpSync(path.join(ROOT, ".ci"), path.join(clone, ".ci"), { recursive: true });
  for (const program of ["npm", ".ci/install", ".ci/oldest-node"]) {
    const script = `#!/bin/sh\nset -- ${program} "$@"\necho "ran $*"\n[ "$*" != "$FAILING" ]\n`;
    writeFileSync(path.join(clone, program), script, { mode: 0o755 });
  }
  const env = { PATH: `${clone}:${process.env["PATH"]}`, FAILING: failing };
  const { status, stdout } = await runProgram("sh", ["-c", call], { cwd: clone, env });
  return { status, commands: stdout.match(/(?<=^ran ).*/gm) };
}

function lastStep(workflow: string, job: string): string {
  return parse(read(`.github/workflows/${workflow}.yml`)).jobs[job].steps.at(-1).run;
}

const tierFlags = (tiers: readonly string[]) => tiers.map((tier) => `--tier ${tier}`).join(" ");
const gateTests = ["npm test", `npm test -- ${tierFlags(TIERS.slice(1))} --gate --slowest 20`];
const allTests = (flag: string) => [`npm test -- ${tierFlags(TIERS)} --slowest 20 ${flag}`, `.ci/oldest-node ${flag}`];

for (const { name, call, tests } of [
  { name: "the workflow test", call: lastStep("test", "linux"), tests: gateTests },
  { name: "the workflow nightly", call: lastStep("nightly", "all"), tests: allTests("--record") },
  { name: "a resumed run", call: ".ci/run all --resume", tests: allTests("--resume") },
]) {
  test(`${name} runs the check and every tier, and fails if any step fails`, async () => {
    const commands = [".ci/install", "npm run check", ...tests];
    assert.deepEqual(await runWithFakes(call), { status: 0, commands });
    for (const failing of commands) assert.equal((await runWithFakes(call, failing)).status, 1, failing);
  });
}

test("only `.ci/run all` can be resumed", async () => {
  for (const call of [".ci/run --resume", ".ci/run gate --resume", ".ci/run all --resum"])
    assert.deepEqual(await runWithFakes(call), { status: 2, commands: null });
});

test("the npm scripts that the workflows call exist", () => {
  const { scripts } = JSON.parse(read("package.json"));
  const called = WORKFLOWS.flatMap((file) => read(file).match(/(?<=npm run )\S+/g) ?? []);
  assert.notEqual(called.length, 0);
  for (const name of called) assert.ok(name in scripts, name);
});
