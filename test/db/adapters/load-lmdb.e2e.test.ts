// How the package loads lmdb: from unusual directories, and when its binary is missing or doesn't suit the system.
import assert from "node:assert/strict";
import { cpSync, existsSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import manifest from "../../../package.json" with { type: "json" };
import { project as bundledProject } from "../../embedded/project.ts";
import { ROOT } from "../../support/repository.ts";
import { runProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const EMBEDDED_PROGRAM = `import { open } from "keelson/embedded";
  try {
    await using db = await open({ dir: "embedded-data" });
    await db.put("key", "value");
    console.log("works");
  } catch (error) {
    console.log(error.message);
  }`;

const COMMANDS = [["serve"], ["dev"], ["snapshot", "restore", "backup.db"]];

const env = { XDG_CACHE_HOME: temporaryDirectory() };

/** Creates a project with its own copies of the bundles and the native packages. */
function createProject(name = "project"): string {
  const project = path.join(temporaryDirectory(), name);
  const copy = (from: string, file: string) =>
    cpSync(path.join(from, "node_modules", file), path.join(project, "node_modules", file), { recursive: true });
  for (const file of ["keelson/package.json", "keelson/dist"]) copy(bundledProject, file);
  for (const file of ["@lmdb", "@node-rs"]) copy(ROOT, file);
  return project;
}

async function runEmbedded(cwd: string): Promise<string> {
  const args = ["--input-type=module", "--eval", EMBEDDED_PROGRAM];
  const { stdout, stderr } = await runProgram(process.execPath, args, { cwd, env });
  return stdout + stderr;
}

/** Checks that each way to start lmdb prints the same single line, and that the commands create no data directory. */
async function assertExplained(cwd: string, explanation: RegExp): Promise<void> {
  const outputs = [await runEmbedded(cwd)];
  for (const command of COMMANDS) {
    const args = ["node_modules/keelson/dist/programs/keelson.mjs", ...command, "--data-dir=data"];
    const { status, stdout, stderr } = await runProgram(process.execPath, args, { cwd, env });
    assert.equal(status, 2, stderr);
    assert.equal(existsSync(path.join(cwd, "data")), false);
    outputs.push(stdout + stderr);
  }
  for (const output of outputs) {
    assert.match(output, /^.*cannot load the binary of lmdb: .*\n$/);
    assert.match(output, explanation);
    assert.ok(output.endsWith(`npm install lmdb@${manifest.devDependencies.lmdb}\n`), output);
  }
}

for (const name of ["My%20Project", "feature%2Flogin", "100%", "C#", "what?"]) {
  test(`a member starts in a project named ${name}`, async () => {
    assert.equal(await runEmbedded(createProject(name)), "works\n");
  });
}

test("a missing binary is explained, and installing lmdb fixes it", async () => {
  const project = createProject();
  rmSync(path.join(project, "node_modules/@lmdb"), { recursive: true });
  await assertExplained(project, /No native build was found .*; reinstall keelson with its optional dependencies/);
  symlinkSync(path.join(ROOT, "node_modules/lmdb"), path.join(project, "node_modules/lmdb"));
  assert.equal(await runEmbedded(project), "works\n");
});

test("a C library that is too old is explained", { skip: process.platform !== "linux" && "needs Linux" }, async () => {
  const project = createProject();
  // The binary asks for a version that doesn't exist, so the dynamic linker fails as it does on an old system.
  for (const name of globSync("node_modules/@lmdb/*/*.glibc.node", { cwd: project })) {
    const file = path.join(project, name);
    writeFileSync(file, readFileSync(file, "latin1").replaceAll("GLIBC_2.34", "GLIBC_9.99"), "latin1");
  }
  await assertExplained(project, /GLIBC_9\.99' not found.*glibc 2\.34 or newer/);
});
