// Which changes to a project prevent the reuse of its results.
import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { afterEach, test } from "node:test";
import { ROOT } from "../../../../test/support/repository.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { REPORT_FORMATS } from "../../report/index.ts";
import { ProjectFiles } from "./project-files.ts";

/** File contents by name. Undefined deletes a file. */
type Files = Readonly<Record<string, string | undefined>>;

const PROJECT: Files = { "3700kvstore": "start", "lib/raft.py": "code", "timeouts.json": "[1]", "data/state": "old" };

afterEach(() => process.chdir(ROOT));

function write(files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(name), { recursive: true });
    if (text === undefined) rmSync(name);
    else writeFileSync(name, text);
  }
}

/** Returns the file that prevents resuming after one run, and changes before, during and after that run. */
function changedFile(
  { before = {}, during = {}, after = {} }: Partial<Record<"before" | "during" | "after", Files>>,
  { command = "./3700kvstore", filesMax = 100 } = {},
) {
  const open = () => new ProjectFiles({ command, outDirectory: "runs", filesMax });
  const directory = path.join(temporaryDirectory(), "student");
  mkdirSync(directory);
  process.chdir(directory);
  write({ ...PROJECT, ...before });
  const first = open();
  write(during);
  first.runEnded();
  write(after);
  const second = open();
  return second.resume(first.digests) ?? open().resume(second.digests);
}

test("a changed, deleted or added source file is a change to the replica, and so is a changed data file", () => {
  for (const after of [
    { "lib/raft.py": "edit" },
    { "lib/raft.py": undefined },
    { "new.go": "" },
    { "timeouts.json": "[2]" },
  ])
    assert.equal(changedFile({ after }), Object.keys(after)[0]);
});

test("an edit of a source file during a run is a change to the replica", () => {
  assert.equal(changedFile({ during: { "lib/raft.py": "edited" } }), "lib/raft.py");
});

test("the files next to a program in another directory belong to the replica", () => {
  const before = { "../other/kv.py": "import raft", "../other/raft.py": "code" };
  assert.equal(
    changedFile({ before, after: { "../other/raft.py": "edit" } }, { command: "python3 ../other/kv.py" }),
    "../other/raft.py",
  );
});

test("files that runs write, here or on another machine, are not changes to the replica", () => {
  const during = { "data/state": "first run", "out/kv.js": "compiled", binary: "built" };
  const after = { "data/state": "later run", binary: "rebuilt", "dump.txt": "new", "runs/simple-1/raft.py": "copy" };
  assert.equal(changedFile({ during, after }), undefined);
});

test("reports, logs and rewritten files with the same content are not changes to the replica", () => {
  const reports = Object.entries(REPORT_FORMATS).map(([name, format]) => [`shards/${name}`, format([])] as const);
  const before = { ...Object.fromEntries(reports), "grading.log": "1", "captured.txt": "" };
  const after = Object.fromEntries(Object.keys(before).map((name) => [name, "later"]));
  assert.equal(changedFile({ before, after: { ...after, ...PROJECT } }), undefined);
});

test("a project with too many files resumes although other files move its sources across the limit", () => {
  const options = { filesMax: Object.keys(PROJECT).length };
  const before = { "lib/z.py": "code" };
  assert.equal(changedFile({ before, during: { "dump.txt": "new" } }, options), undefined);
  const crowded = { ...before, "dump.txt": "" };
  assert.equal(changedFile({ before: crowded, after: { "dump.txt": undefined } }, options), undefined);
  assert.equal(changedFile({ before, after: { "dump.txt": "new", "lib/raft.py": "edit" } }, options), "lib/raft.py");
});
