// Checks that the test runner reports success only for tests that really ran. Each case runs it in a child process.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { jobsOf, testFiles } from "../../scripts/test-tiers.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const SOUND = 'test("sound", () => console.log("noise"));';

const oneJob = (files: readonly string[]) => [{ name: files.join(), files, scheduling: "foreground" }];

/** Runs the texts as the files 0.mjs, 1.mjs and so on. */
function runFiles(texts: readonly string[], env = {}, divide = oneJob) {
  const cwd = temporaryDirectory();
  const files = texts.map((text, at) => {
    writeFileSync(path.join(cwd, `${at}.mjs`), `import { after, describe, test } from "node:test";\n${text}`);
    return `${at}.mjs`;
  });
  const main = `import { runTier } from "${import.meta.resolve("../../scripts/test-runner/run-tier.ts")}";
    const jobs = ${JSON.stringify(divide(files))};
    if (!(await runTier(jobs, { tier: "tiny", cwd: process.cwd(), slowest: 0 }))) process.exitCode = 1;`;
  writeFileSync(path.join(cwd, "main.mjs"), main);
  return spawnSync(process.execPath, ["main.mjs"], { cwd, env, encoding: "utf8" });
}

for (const [kind, others] of Object.entries({ "a process of its own": [], "a shared process": [SOUND] })) {
  describe(`test runner: a file in ${kind}`, () => {
    test("the runner prints neither the names nor the output of passing tests", () => {
      const { status, stdout } = runFiles([SOUND, ...others]);
      assert.equal(status, 0);
      assert.match(
        stdout,
        new RegExp(`^tiny tier passed in .*: ${1 + others.length} passed, 0 failed, 0 skipped`, "m"),
      );
      assert.doesNotMatch(stdout, /sound|noise/);
    });

    for (const [fault, text, report] of [
      [
        "a test throws",
        'describe("a", () => test("b", () => { console.log("seed 7"); throw new Error("wrong"); }));',
        /FAILED 0\.mjs: a > b\n {2}Error: wrong.*seed 7.*repeat: \S+ --test 0\.mjs\n/s,
      ],
      ["it can't be loaded", 'throw new Error("unloadable");', /unloadable/],
      ["a hook throws", `${SOUND} after(() => { throw new Error("untidy"); });`, /untidy/],
      ["a timer throws later", 'test("a", () => void setTimeout(() => { throw new Error("stray"); }, 50));', /stray/],
      ["it exits early with status 0", `${SOUND} test("a", () => process.exit(0));`, /exited without a result/],
      ["it is killed", 'test("a", () => process.kill(process.pid, "SIGKILL"));', /SIGKILL/],
      ["it has no test", 'describe("empty", () => {});', /it has no test/],
    ] as const) {
      test(`the runner fails a file if ${fault}`, () => {
        const { status, stdout } = runFiles([text, ...others]);
        assert.match(stdout, report);
        assert.match(stdout, /^tiny tier FAILED/m);
        assert.equal(status, 1);
      });
    }

    test("the runner lists skipped tests, and fails on them in CI", () => {
      const text = `test("a", { skip: "install etcd" }); describe("b", { skip: "install etcd" });
        test("c", (t) => t.skip()); test.todo("d");`;
      const { status, stdout } = runFiles([text, ...others]);
      assert.equal(status, 0);
      assert.match(stdout, /^skipped: install etcd\n {2}0\.mjs: a\n {2}0\.mjs: b\n.* 4 skipped/ms);
      assert.match(stdout, others.length === 0 ? /tier ran no test/ : /tier passed/);
      assert.equal(runFiles([text, ...others], { CI: "true" }).status, 1);
    });
  });
}

test("no other job runs beside an exclusive job", () => {
  const neighbour = `import { existsSync } from "node:fs"; test("after", () => { if (!existsSync("done")) throw 1; });`;
  const exclusive = `import { spawnSync } from "node:child_process"; import { writeFileSync } from "node:fs";
    test("slow", () => { for (const _ of "12345") spawnSync(process.execPath, ["-e", ""]); writeFileSync("done", ""); });`;
  const kinds = ["foreground", "background", "exclusive"];
  const { status, stdout } = runFiles([neighbour, neighbour, exclusive], {}, () =>
    kinds.map((scheduling, at) => ({ name: `${at}.mjs`, files: [`${at}.mjs`], scheduling })),
  );
  assert.match(stdout, /: 3 passed, 0 failed/);
  assert.equal(status, 0);
});

test("every test file is in exactly one job", () => {
  const files = testFiles(ROOT);
  const inJobs = jobsOf(files, { mayShare: true }).flatMap((job) => job.files);
  assert.deepEqual(inJobs.toSorted(), files);
});
