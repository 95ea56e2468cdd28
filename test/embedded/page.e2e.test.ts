// Runs the examples in docs/use/embedded.md. installed.ts runs the Next.js examples.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { freePorts } from "../support/cluster/ports.ts";
import { RunningProgram, runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { EXAMPLES } from "./page.ts";
import { project } from "./project.ts";

const env = { XDG_CACHE_HOME: project };

test("in the embedded guide's worker example, only one of four workers sends the report", async () => {
  const cwd = temporaryDirectory();
  const file = path.join(project, "worker.mjs");
  const onOneDay = EXAMPLES.worker.replace("new Date()", "new Date(0)");
  writeFileSync(file, `${onOneDay}await db.stop(); process.exit(0);`);
  const workers = await Promise.all([1, 2, 3, 4].map(() => runProgram(process.execPath, [file], { cwd, env })));
  assert.equal(workers.map(({ stdout, stderr }) => stdout + stderr).join(""), "one worker sends the report\n");
});

test("the embedded guide's single-process example works from both the bundle and the sources", async () => {
  writeFileSync(path.join(project, "alone.mts"), EXAMPLES.alone);
  for (const words of [[], ["--import", import.meta.resolve("../testing/package-sources.ts")]]) {
    const { status, stdout, stderr } = await runProgram(process.execPath, [...words, "alone.mts"], {
      cwd: project,
      env,
    });
    assert.deepEqual({ status, stdout }, { status: 0, stdout: "hello\n" }, stderr);
  }
});

test("in the embedded guide's cluster example, three instances run the job once and exit on SIGTERM", async () => {
  const ports = await freePorts(6);
  const onLoopback = EXAMPLES.copy
    .replaceAll(/10\.0\.0\.(\d):2380/g, (_, host) => `127.0.0.1:${ports[host - 1]}`)
    .replace("listen(process.env.PORT)", 'listen(process.env.PORT, "127.0.0.1")');
  writeFileSync(path.join(project, "copy.mts"), `${onLoopback}console.log("done");`);
  await using stack = new AsyncDisposableStack();
  const copies = ["a", "b", "c"].map((NAME, at) => {
    const own = { ...env, NAME, PORT: String(ports[3 + at]), CLUSTER_SECRET: "0123456789abcdef".repeat(4) };
    return stack.use(new RunningProgram(process.execPath, ["copy.mts"], { cwd: project, env: own }));
  });
  await Promise.all(copies.map((copy) => copy.prints("done")));
  assert.equal(copies.filter(({ stdout }) => stdout.includes("one of the three prints this")).length, 1);
  assert.deepEqual(await Promise.all(copies.map((copy) => copy.stop("SIGTERM"))), [0, 0, 0]);
});
