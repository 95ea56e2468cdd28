// Recorded and resumed test runs, with the real runner in a small repository whose tests can be made to fail.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { getPriority } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** The quick files a and b share a process. */
const FILES = { a: "src/cli/a.test.ts", b: "src/cli/b.test.ts", c: "test/c.e2e.test.ts", d: "test/d.sim.test.ts" };

/** Each test logs its name, and then evaluates the variable of that name. */
const testSource = (name: string) => `import fs from "node:fs";
  import os from "node:os";
  import { test } from "node:test";
  test("${name}", (t) => {
    fs.appendFileSync("test-output/ran", "${name}");
    return eval(process.env.${name} ?? "");
  });`;

function createRepository() {
  const root = temporaryDirectory();
  const write = (file: string, text: string) => {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), text);
  };
  for (const name of ["scripts", ".gitignore", "package.json"])
    cpSync(path.join(ROOT, name), path.join(root, name), { recursive: true });
  for (const [name, file] of Object.entries(FILES)) write(file, testSource(name));
  write("test/durations.json", "{}");
  const commit = "git init && git add . && git -c user.name=test -c user.email=test@example.com commit -m a";
  execFileSync("sh", ["-c", commit], { cwd: root, stdio: "pipe" });

  const node = (words: string[], env = {}) =>
    runProgram(process.execPath, words, {
      cwd: root,
      env: { NODE_TEST_CONTEXT: undefined, KEELSON_SHORT_RUN: undefined, CI: "true", ...env },
    });
  const run = async (flag: string, env = {}) => {
    write("test-output/ran", "");
    const { status, stdout } = await node(["scripts/run-tests.ts", flag, ".test.ts"], env);
    const ran = [...readFileSync(path.join(root, "test-output/ran"), "utf8")].sort().join("");
    return { outcome: { status, ran }, stdout };
  };
  return { root, write, node, run };
}

const FAIL = "throw new Error()";

test("a resumed run repeats only the failed processes, and every later run names the failed files", async () => {
  const { root, run } = createRepository();
  const first = await run("--record", { a: FAIL, c: FAIL });
  assert.deepEqual(first.outcome, { status: 1, ran: "abcd" });
  assert.match(first.stdout, /have not passed.*\n {2}src\/cli\/a\.test\.ts .*: failed\n {2}test\/c\.e2e.*: failed\n$/);
  assert.equal(execFileSync("git", ["status", "--porcelain"], { cwd: root, encoding: "utf8" }), "");

  assert.deepEqual((await run("--resume", { c: FAIL })).outcome, { status: 1, ran: "abc" });
  for (const [flag, ran] of [
    ["--resume", "c"],
    ["--resume", ""],
    ["--record", "abcd"],
  ] as const) {
    const { outcome, stdout } = await run(flag);
    assert.deepEqual(outcome, { status: 0, ran });
    assert.match(
      stdout,
      /another try.*\n {2}\S+a\.test.*: failed, then passed.*\n {2}\S+c\.e2e.*: failed, then failed, then passed.*\n$/,
    );
  }
});

test("a failed test does not hide a late exception of another file in its process", async () => {
  const { run } = createRepository();
  const a = `void setTimeout(() => { ${FAIL} }, 50)`;
  await run("--record", { a, b: FAIL });
  assert.deepEqual((await run("--resume", { a })).outcome, { status: 1, ran: "ab" });
});

test("a file that passed and then failed is repeated, and a run without flags reuses nothing", async () => {
  const { run } = createRepository();
  await run("--record");
  await run("--record", { d: FAIL });
  assert.deepEqual((await run("--resume")).outcome, { status: 0, ran: "d" });
  assert.deepEqual((await run("--slowest=0")).outcome, { status: 0, ran: "abcd" });
});

test("a result counts only for the same files and the same variables", async () => {
  const { root, write, run } = createRepository();
  await run("--record");
  assert.equal((await run("--resume", { KEELSON_SEED: "1" })).outcome.ran, "abcd");
  write(FILES.c, `${testSource("c")}\n`);
  assert.equal((await run("--resume")).outcome.ran, "abcd");
  write("src/untracked.ts", "");
  assert.equal((await run("--resume")).outcome.ran, "abcd");
  rmSync(path.join(root, "src/untracked.ts"));
  assert.equal((await run("--resume")).outcome.ran, "");
});

for (const { fault, env, repeated } of [
  { fault: "skipped a test that CI requires", env: { b: "t.skip()" }, repeated: /^b$/ },
  { fault: "was cut short by another file in its process", env: { a: "process.exit(0)" }, repeated: /^ab$/ },
  { fault: "was running when the runner was killed", env: { c: "process.kill(process.ppid, 9)" }, repeated: /^cd*$/ },
  { fault: "ran while the working tree changed", env: { c: "fs.writeFileSync('edit', '')" }, repeated: /^cd?$/ },
]) {
  test(`a file that ${fault} is repeated and named`, async () => {
    const { root, run } = createRepository();
    assert.notEqual((await run("--record", env)).outcome.status, 0);
    rmSync(path.join(root, "edit"), { force: true });
    const { outcome, stdout } = await run("--resume");
    assert.equal(outcome.status, 0, stdout);
    assert.match(outcome.ran, repeated);
    assert.match(stdout, /needed another try/);
  });
}

test("only the sim tier runs at a low priority", async () => {
  const hasPriority = (priority: number) => `t.assert.equal(os.getPriority(), ${priority})`;
  const env = { c: hasPriority(getPriority()), d: hasPriority(Math.max(getPriority(), 5)) };
  const { outcome, stdout } = await createRepository().run("--slowest=0", env);
  assert.deepEqual(outcome, { status: 0, ran: "abcd" }, stdout);
});

test("saving the durations replaces those of the files that passed, and keeps the others", async () => {
  const { root, write, node, run } = createRepository();
  write("test/durations.json", JSON.stringify({ [FILES.c]: 11, [FILES.d]: 12, "test/deleted.e2e.test.ts": 13 }));
  // The runner's clock runs ahead by a minute between any two readings.
  const fastClock = "let ms = 0; if (!process.env.NODE_TEST_CONTEXT) performance.now = () => (ms += 60_000);";
  await run("--record", { d: FAIL, NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(fastClock)}` });
  assert.match((await node(["scripts/save-durations.ts"])).stdout, /^1 of 2 files/);
  const { [FILES.c]: measured, ...kept } = JSON.parse(readFileSync(path.join(root, "test/durations.json"), "utf8"));
  assert.ok(measured >= 60);
  assert.deepEqual(kept, { [FILES.d]: 12 });
});
