// A student's project, started as the course says: `python ./run CONFIG`, with commands whose paths are relative to the
// project.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { configText } from "./runs.ts";

const ROOT = path.join(import.meta.dirname, "../..");

/** A replica that appends its ID to a project file, prints its working directory and exits. */
const REPLICA = `import os, sys
with open("data/started", "a") as file: file.write(sys.argv[2] + "\\n")
sys.exit("started in " + os.path.basename(os.getcwd()))
`;

describe("a student project with a symlink to ./run", { concurrency: true }, () => {
  for (const [name, command] of Object.entries({
    "python3 ./run with a wrapper script": ["python3", "./run"],
    "./run with a module": ["./run", "--replica", "python3 -B -m mymod"], // -B: no bytecode cache in the module
  })) {
    test(`${name}: the replicas start, and write only into the run's directory`, async () => {
      const project = makeProject();
      const stdout = await run(project, [...command, "./short.json"]);
      assert.match(stdout, /Replica 0002\]: started in short-1$/m);
      assert.match(stdout, /^what failed:\n- .*exit status 1.*\nWith --view, /ms);
      const directory = path.join(project, "runs/short-1");
      const started = readFileSync(path.join(directory, "data/started"), "utf8");
      assert.deepEqual(started.trim().split("\n").toSorted(), ["0000", "0001", "0002"]);
      assert.equal(readFileSync(path.join(project, "data/started"), "utf8"), "");
      assert.ok(!readdirSync(directory).includes("mymod"));
    });
  }

  test("./run reports CRLF line endings in a script that a wrapper starts", async () => {
    const project = makeProject();
    writeFileSync(path.join(project, "kv.py"), "#!/usr/bin/env python3\r\n", { mode: 0o755 });
    writeFileSync(path.join(project, "3700kvstore"), '#!/bin/sh\n./kv.py "$@"\n');
    assert.match(await run(project, ["./run", "-s", "short.json"]), /has Windows line endings \(CRLF\)/);
  });

  test("`go run` is compiled once, and its binary gets the remaining arguments", async () => {
    const project = makeProject();
    const go = `#!/bin/sh
echo "$1 $2 $3 $6" >> built
printf '#!/bin/sh\\necho "binary $1 $3"' > "$5" && chmod +x "$5"
`;
    writeFileSync(path.join(project, "go"), go, { mode: 0o755 });
    const stdout = await run(project, ["./run", "-r", "./go run -tags x . --fast", "short.json"]);
    assert.match(stdout, /Replica 0001\]: binary --fast 0001$/m);
    assert.equal(readFileSync(path.join(project, "built"), "utf8"), "build -tags x .\n");
  });
});

test("course run, --report and --shard fail without writing files if no replica is found", async () => {
  const cwd = temporaryDirectory();
  const reports = ["gradescope", "junit", "json"].map((format) => `--report=${format}=out`);
  for (const word of ["run", "--shard=1/2", ...reports]) {
    const words = ["course", word, "simple-1", ...(word === "run" ? [] : ["--seed=1"])];
    const { status, stdout, stderr } = await runKeelson(words, { cwd });
    assert.match(stderr, /^keelson: no replica to test: /);
    assert.deepEqual([status, stdout, readdirSync(cwd)], [2, "", []]);
  }
});

function makeProject(): string {
  const project = path.join(temporaryDirectory(), "my project");
  for (const folder of ["mymod", "data"]) mkdirSync(path.join(project, folder), { recursive: true });
  writeFileSync(path.join(project, "mymod/__main__.py"), REPLICA);
  writeFileSync(path.join(project, "data/started"), "");
  writeFileSync(path.join(project, "3700kvstore"), '#!/bin/sh\npython3 mymod/__main__.py "$@"\n', { mode: 0o755 });
  // The run ends when the last replica has exited, long before the first client request.
  writeFileSync(path.join(project, "short.json"), configText({ seed: 1, start_wait: 60 }));
  symlinkSync(path.join(ROOT, "run"), path.join(project, "run"));
  return project;
}

/** Runs a command, and returns its stdout followed by its stderr. */
function run(cwd: string, [program = "", ...args]: readonly string[]): Promise<string> {
  return new Promise((resolve) => execFile(program, args, { cwd }, (_, stdout, stderr) => resolve(stdout + stderr)));
}
