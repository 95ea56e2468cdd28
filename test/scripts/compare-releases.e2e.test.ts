// Checks that `npm run compare-releases` can detect regressions: its operations succeed normally, and it finds a known one.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { ROW_TIMEOUT_MS, workingTreeBuild } from "../releases/compare/builds.ts";
import { problemsIn } from "../releases/compare/outcome.ts";
import { ROWS } from "../releases/compare/rows.ts";
import { skipWithout } from "../releases/releases.ts";
import { withoutVolumes } from "../support/private-volume.ts";
import { runProgram } from "../support/run-program.ts";
import { skipWithoutEtcd35 } from "../support/system-programs.ts";

const build = await workingTreeBuild();
const compareReleases = (...words: string[]) =>
  runProgram(process.execPath, [path.join(import.meta.dirname, "../releases/compare/main.ts"), ...words], {
    timeoutMs: 280_000,
  });

for (const row of ROWS.filter(({ name }) => /\/(normal|healthy|healthy\/idle)$/.test(name))) {
  const skip = !row.isSimulated && (withoutVolumes || skipWithoutEtcd35());
  test(`every operation of ${row.name} succeeds, or is aborted`, { skip, timeout: ROW_TIMEOUT_MS }, async () => {
    const results = await build.run(row, row.operations, 0);
    assert.deepEqual(Object.keys(results), row.operations);
    for (const [operation, result] of Object.entries(results)) {
      if ("notRun" in result) assert.fail(`${operation}: ${result.notRun}`);
      const problems = problemsIn(result.outcomes);
      if (!operation.endsWith("-aborted")) assert.deepEqual(problems, [], operation);
      for (const { kind, subject = kind } of problems)
        assert.match(subject, /cancelled|AbortError|TimeoutError/, operation);
    }
  });
}

test("the command finds a regression of 0.6.0", { skip: withoutVolumes || skipWithout("a7c46200") }, async () => {
  const cell = "members/server/deleted-working-directory/defragmentation";
  const { status, stdout } = await compareReleases("--candidate=0.6.0", "0.5.0", "--fresh", `--only=${cell}`);
  assert.equal(status, 1);
  assert.match(stdout, /uv_cwd/);
  assert.ok(stdout.includes(`repeat: npm run compare-releases -- --candidate 0.6.0 0.5.0 --only ${cell}\n`), stdout);
});

test("an unknown release, and a filter without cells that apply, are errors", async () => {
  for (const word of ["0.0.7", "--only=low-disc", "--only=server/normal/snapshot", "--jobs=0"]) {
    const { status, stderr } = await compareReleases(word);
    assert.equal(status, 2);
    assert.match(stderr, /^compare-releases: [^\n]+\n$/);
  }
});
