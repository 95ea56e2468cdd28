import assert from "node:assert/strict";
import {
  appendFileSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { ProjectCopy } from "./project-copy.ts";
import { claimRunDirectory, recordLeftovers, releaseDirectory } from "./run-directory.ts";

test("ProjectCopy isolates the replicas' writes, and keeps only new or modified files on removal", async () => {
  const { project, directory, copy } = projectWith(["kv.py", "lib/a.py", "data/log.json"]);
  utimesSync(path.join(project, "kv.py"), 1000, 1000);
  await copy.make();
  assert.equal(readFileSync(path.join(directory, "lib/a.py"), "utf8"), "lib/a.py");
  assert.equal(lstatSync(path.join(directory, "kv.py")).mtimeMs, 1_000_000);
  appendFileSync(path.join(directory, "data/log.json"), "!");
  writeFileSync(path.join(directory, "data/new"), "");
  await copy.remove();
  assert.deepEqual(entriesOf(directory), ["data", "data/log.json", "data/new"]);
  assert.deepEqual(entriesOf(path.join(project, "data")), ["log.json"]);
  assert.equal(readFileSync(path.join(project, "data/log.json"), "utf8"), "data/log.json");
});

test("ProjectCopy skips the simulator and old run files, and links dependencies, hidden and large files", async () => {
  const leftOut = [
    "run",
    "0001",
    "state-0000.json",
    "result.json",
    "runs/a/x",
    "old/run.log",
    "old/result.json",
    ".git/HEAD",
  ];
  const { project, directory, copy } = projectWith([...leftOut, "node_modules/a", ".env", "videos/large", "v10001.py"]);
  truncateSync(path.join(project, "videos/large"), 65 * 1024 * 1024);
  await copy.make();
  const entries = readdirSync(directory).map((name) => [name, lstatSync(path.join(directory, name)).isSymbolicLink()]);
  assert.deepEqual(Object.fromEntries(entries), { ".env": true, node_modules: true, "v10001.py": false, videos: true });
  await copy.remove();
  assert.deepEqual(entriesOf(directory), []);
  assert.deepEqual(entriesOf(path.join(project, "node_modules")), ["a"]);
});

test("claimRunDirectory deletes files left by earlier replicas, and keeps the user's files", () => {
  const { directory } = projectWith([]);
  for (const name of ["notes.txt", "store.json"]) writeFileSync(path.join(directory, name), "");
  recordLeftovers(directory, { names: readdirSync(directory), before: ["notes.txt"] });
  claimRunDirectory(directory);
  releaseDirectory(directory);
  assert.deepEqual(entriesOf(directory), [".replica-files", "notes.txt"]);
});

function projectWith(files: readonly string[]) {
  const project = temporaryDirectory();
  for (const name of files) {
    mkdirSync(path.dirname(path.join(project, name)), { recursive: true });
    writeFileSync(path.join(project, name), name);
  }
  const directory = path.join(project, "runs", "simple-1-1");
  mkdirSync(directory, { recursive: true });
  return { project, directory, copy: new ProjectCopy({ project, directory, replicas: ["0000", "0001"] }) };
}

function entriesOf(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).toSorted();
}
