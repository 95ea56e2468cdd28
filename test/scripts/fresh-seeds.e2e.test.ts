// `npm run seeds`, as a nightly job runs it.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { parseReport } from "../../src/lab/campaign/report.ts";
import type { Patch } from "../mutations/planted-bug.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** An injected bug that fails every seed of every system. */
const NO_LEADER: Patch = {
  file: "src/raft/roles.ts",
  find: "export function becomeLeader(raft: Raft): void {",
  replace: 'export function becomeLeader(raft: Raft): void { throw new Error("planted");',
};

async function runSeeds(words: string, env: NodeJS.ProcessEnv = {}) {
  const cwd = temporaryDirectory();
  const PATH = [path.dirname(process.execPath), process.env["PATH"]].join(path.delimiter);
  const program = [path.join(ROOT, "scripts/seeds.ts"), "--jobs", "1", ...words.split(" ")];
  const outcome = await runProgram(process.execPath, program, { cwd, input: "", env: { PATH, ...env } });
  return { ...outcome, cwd };
}

test("npm run seeds starts at a random seed, and on failure prints a replay command and keeps the report", async () => {
  const passed = await runSeeds("core --minutes 0.005");
  assert.equal(passed.status, 0, passed.stdout + passed.stderr);
  const first = /^core: [1-9]\d* seeds from (\d+) on, none failed$/m.exec(passed.stdout)?.[1];
  assert.ok(first !== undefined, passed.stdout);

  const failed = await runSeeds("core members --minutes 0.01", {
    NODE_OPTIONS: `--import=${import.meta.resolve("../mutations/preload-patches.ts")}`,
    KEELSON_PATCHES: JSON.stringify([NO_LEADER]),
  });
  assert.equal(failed.status, 1, failed.stdout + failed.stderr);
  const [, seed, report = ""] = /^members: \d+ seeds from (\d+) on, \d+ FAILED; see (.*)$/m.exec(failed.stdout) ?? [];
  assert.match(failed.stdout, new RegExp(`again: +bin/keelson simulate --seed ${seed} --system members$`, "m"));
  assert.equal(parseReport(path.join(failed.cwd, report)).totals.failures[0]?.seed, seed);
  assert.equal(readdirSync(path.join(failed.cwd, "runs/seeds")).length, 2);
  assert.notEqual(/^core: \d+ seeds from (\d+) on, \d+ FAILED/m.exec(failed.stdout)?.[1] ?? first, first);
});

test("npm run seeds runs all systems by default, and fails if a system ran no seed", async () => {
  const { status, stdout } = await runSeeds("--minutes 1e-12");
  assert.equal(status, 1, stdout);
  assert.deepEqual(stdout.match(/^\w+(?=: NO SEED RAN)/gm), ["core", "members", "full", "join"]);
});

test("npm run seeds rejects an unknown system or missing --minutes with one line and status 2", async () => {
  for (const [words, reason] of [
    ["raft --minutes 1", /^seeds: no system is named raft; choose from core, members, full, join\n$/],
    ["core", /^seeds: --minutes is missing; .*\n$/],
  ] as const) {
    const { status, stderr } = await runSeeds(words);
    assert.equal(status, 2);
    assert.match(stderr, reason);
  }
});
