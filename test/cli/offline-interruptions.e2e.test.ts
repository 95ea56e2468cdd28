// Signals to commands that use no cluster. A proxy cannot pause them, so a patch sends the signal at an exact point.
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { Patch } from "../mutations/planted-bug.ts";
import { ROOT } from "../support/repository.ts";
import { type Outcome, runProgram } from "../support/run-program.ts";
import { startShell } from "./shell.ts";

/** Makes every seed fail at its first election. */
const CRASHING_ELECTION: Patch = {
  file: "src/raft/election.ts",
  find: 'sendAfterPersist(raft, { type: "RequestVote"',
  replace: 'sendAfterPersist(undefined, { type: "RequestVote"',
};

const { client, directory, run } = await startShell();
await client.put("key", "value");
assert.equal((await run(["snapshot", "save", "source.db"])).status, 0);
assert.equal((await run(["snapshot", "restore", "source.db", "--data-dir=stopped"])).status, 0);

function runPatched(words: readonly string[], ...patches: Patch[]): Promise<Outcome> {
  const preload = `--import=${import.meta.resolve("../mutations/preload-patches.ts")}`;
  const env = { KEELSON_PATCHES: JSON.stringify(patches) };
  return runProgram(process.execPath, [preload, path.join(ROOT, "src/cli/main.ts"), ...words], { cwd: directory, env });
}

for (const signal of ["SIGINT", "SIGTERM"]) {
  const signalBefore = (file: string, find: string): Patch => ({
    file,
    find,
    replace: `process.kill(process.pid, "${signal}"); ${find}`,
  });

  test(`${signal} kills a restore, which can then be repeated`, async () => {
    const words = ["snapshot", "restore", "source.db", `--data-dir=${signal}`];
    const killed = await runPatched(words, signalBefore("src/server/backup/restore.ts", "store.forgetCluster();"));
    assert.deepEqual([killed.status, killed.stdout], [null, ""]);
    assert.match((await run(words)).stdout, /^Restored member .*: 1 key/);
  });

  test(`after ${signal}, an offline backup removes its partial file and keeps the previous backup`, async () => {
    const file = path.join(directory, `${signal}.db`);
    const previous = readFileSync(path.join(directory, "source.db"));
    writeFileSync(file, previous);
    const patch = signalBefore("src/backup/snapshot-file.ts", "return new SnapshotFile(");
    const { status, stderr } = await runPatched(["snapshot", "save", file, "--data-dir=stopped"], patch);
    assert.match(stderr, /^Error: interrupted/);
    assert.deepEqual([status, readFileSync(file).equals(previous), existsSync(`${file}.part`)], [1, true, false]);
  });

  test(`after ${signal}, shrink writes its best scenario and exits with 130`, async () => {
    const file = path.join(directory, `${signal}.scenario`);
    const patch = signalBefore("src/cli/lab/commands/shrink.ts", "status.showPeriodically(");
    const words = ["shrink", "--seed=1", "--replicas=3", "-o", file];
    const { status, stderr } = await runPatched(words, patch, CRASHING_ELECTION);
    assert.equal(status, 130, stderr);
    assert.match(readFileSync(file, "utf8"), /Shrunk from seed 1/);
  });
}
