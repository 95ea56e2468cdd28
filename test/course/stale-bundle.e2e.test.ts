// What users see in a clone whose bundle is out of date.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { copyPackages } from "../../scripts/evidence/checkout.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

test("the runner warns once about a stale bundle, until a benchmark has updated it", async () => {
  const clone = temporaryDirectory();
  const files = [
    "3700kvstore",
    "run",
    "bin",
    "src",
    "scripts",
    "bench",
    "test/support",
    "package.json",
    "package-lock.json",
  ];
  for (const file of files) cpSync(path.join(ROOT, file), path.join(clone, file), { recursive: true });
  copyPackages(path.join(ROOT, "node_modules"), path.join(clone, "node_modules"));
  const config = JSON.parse(readFileSync(path.join(ROOT, "configs/simple-1.json"), "utf8"));
  const short = { ...config, lifetime: 1, start_wait: 0.5, end_wait: 0.1, requests: 1, replicas: 2 };
  writeFileSync(path.join(clone, "short.json"), JSON.stringify(short));
  const run = () => runProgram("./run", ["short.json"], { cwd: clone });

  const stale = await run();
  assert.equal(stale.stderr.match(/bundle is out of date; run 'npm run setup'/g)?.length, 1, stale.stderr);
  assert.doesNotMatch(stale.stdout, /npm run setup/);

  const update = 'import("./bench/bundles.ts").then(({ bundlePrograms }) => bundlePrograms())';
  execFileSync(process.execPath, ["-e", update], { cwd: clone });
  assert.doesNotMatch((await run()).stderr, /npm run setup/);
});
