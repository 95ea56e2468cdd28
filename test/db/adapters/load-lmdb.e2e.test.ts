// How the package loads lmdb, which only the data of earlier releases needs: from unusual directories, and when its
// binary is missing or doesn't suit the system.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import manifest from "../../../package.json" with { type: "json" };
import { project as bundledProject } from "../../embedded/project.ts";
import { fixtureOf } from "../../releases/releases.ts";
import { read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { engineOf } from "../../support/cluster/store-engine.ts";
import { ROOT } from "../../support/repository.ts";
import { runProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const EMBEDDED_PROGRAM = `import { open } from "keelson/embedded";
  try {
    await using db = await open({ dir: process.argv[1] });
    await db.put("key", "value");
    console.log("works");
  } catch (error) {
    console.log(error.message);
  }`;

process.env["XDG_CACHE_HOME"] = temporaryDirectory();

/** Creates a project with its own copies of the bundles and the native packages, and with data of 0.5.0. */
function createProject(name = "project"): string {
  const project = path.join(temporaryDirectory(), name);
  const copy = (from: string, file: string) =>
    cpSync(path.join(from, "node_modules", file), path.join(project, "node_modules", file), { recursive: true });
  for (const file of ["keelson/package.json", "keelson/dist"]) copy(bundledProject, file);
  for (const file of ["@lmdb", "@node-rs"]) copy(ROOT, file);
  cpSync(path.join(ROOT, "bin"), path.join(project, "node_modules/keelson/bin"), { recursive: true });
  execFileSync("tar", ["-xzf", fixtureOf("a7c46200", "stored.tar.gz"), "-C", project]);
  return project;
}

/** The default directory has an lmdb store. */
async function runEmbedded(cwd: string, dir = "embedded"): Promise<string> {
  const args = ["--input-type=module", "--eval", EMBEDDED_PROGRAM, dir];
  const { stdout, stderr } = await runProgram(process.execPath, args, { cwd });
  return stdout + stderr;
}

function runKeelson(cwd: string, ...words: readonly string[]) {
  return runProgram(process.execPath, ["node_modules/keelson/dist/programs/keelson.mjs", ...words], { cwd });
}

/** Checks that a member and an offline backup print the same single line. */
async function assertExplained(cwd: string, explanation: RegExp): Promise<void> {
  const { status, stderr } = await runKeelson(cwd, "snapshot", "save", "new.db", "--data-dir=alone");
  assert.equal(status, 2, stderr);
  for (const output of [await runEmbedded(cwd), stderr]) {
    assert.match(output, /^.*cannot load the binary of lmdb: .*\n$/);
    assert.match(output, explanation);
    assert.ok(output.endsWith(`npm install lmdb@${manifest.devDependencies.lmdb}\n`), output);
  }
}

for (const name of ["My%20Project", "feature%2Flogin", "100%", "C#", "what?"]) {
  test(`a member starts in a project named ${name}`, async () => {
    const project = createProject(name);
    for (const dir of ["embedded", "new"]) assert.equal(await runEmbedded(project, dir), "works\n");
  });
}

test("a new cluster, a new embedded member and a restore work without lmdb", async () => {
  const project = createProject();
  const checkout = path.join(project, "node_modules/keelson");
  for (const folder of ["../@lmdb", "dist/programs/lmdb"]) rmSync(path.join(checkout, folder), { recursive: true });
  assert.equal(await runEmbedded(project, "new"), "works\n");
  const { status, stderr } = await runKeelson(project, "snapshot", "restore", "backup.db", "--data-dir=from-backup");
  assert.equal(status, 0, stderr);
  await using cluster = await Cluster.start({ product: "keelson", size: 3, checkout });
  await write(cluster.member(0), "key");
  for (const member of cluster.members)
    assert.deepEqual([await read(member, "key"), await engineOf(member)], ["1", "sqlite"]);
});

test("a missing lmdb binary produces a clear error, and installing lmdb fixes it", async () => {
  const project = createProject();
  rmSync(path.join(project, "node_modules/@lmdb"), { recursive: true });
  await assertExplained(project, /No native build was found .*; reinstall keelson with its optional dependencies/);
  symlinkSync(path.join(ROOT, "node_modules/lmdb"), path.join(project, "node_modules/lmdb"));
  assert.equal(await runEmbedded(project), "works\n");
});

test("loading lmdb with an outdated glibc produces a clear error", {
  skip: process.platform !== "linux" && "needs Linux",
}, async () => {
  const project = createProject();
  // The binary asks for a version that doesn't exist, so the dynamic linker fails as it does on an old system.
  for (const name of globSync("node_modules/@lmdb/*/*.glibc.node", { cwd: project })) {
    const file = path.join(project, name);
    writeFileSync(file, readFileSync(file, "latin1").replaceAll("GLIBC_2.34", "GLIBC_9.99"), "latin1");
  }
  await assertExplained(project, /GLIBC_9\.99' not found.*glibc 2\.34 or newer/);
});
