// The installed package can be imported, and its program runs a cluster. test/package.test.ts goes into depth.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { freePortPairs } from "../support/cluster/ports.ts";
import { entries, env, exportedNames, installPackage, program, run, workshop } from "../support/installed-package.ts";
import { RunningProgram } from "../support/run-program.ts";

installPackage();

test("every export can be imported and exports something", () => {
  assert.ok(entries.length > 0);
  for (const entry of entries) assert.notEqual(exportedNames(entry).length, 0, entry);
});

test("the installed program runs a cluster in an empty directory", { timeout: 120_000 }, async () => {
  const directory = path.join(workshop, "empty");
  mkdirSync(directory);
  const ports = await freePortPairs(3);
  const dev = new RunningProgram(program, ["dev", `--ports=${ports.join(",")}`], {
    cwd: directory,
    env,
    inheritsEnv: false,
  });
  try {
    await dev.prints("ready, ");
    const endpoints = `--endpoints=127.0.0.1:${ports[0]}`;
    assert.equal(run(program, ["put", endpoints, "greeting", "hello"], directory), "OK\n");
    assert.equal(run(program, ["get", endpoints, "greeting"], directory), "greeting\nhello\n");
  } finally {
    await dev.stop("SIGINT");
  }
});
