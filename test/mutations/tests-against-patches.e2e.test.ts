// Tests `assertCatches`, which must accept only a test that passes without the patch and fails with it.
import assert from "node:assert/strict";
import { realpathSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { assertCatches } from "./tests-against-patches.ts";

const root = path.resolve(import.meta.dirname, "../..");
const directory = realpathSync(temporaryDirectory());
const source = write("sum.mts", "export const sum = (a: number, b: number) => a + b;");
const file = write(
  "sum.test.mjs",
  `import assert from "node:assert/strict";
  import { describe, test } from "node:test";
  import { sum } from "./sum.mts";
  describe("sum", () => test("of 1 and 2 (> 0)", () => assert.equal(sum(1, 2), 3)));
  test("adds zero", () => assert.equal(sum(1, 0), 1));
  test("is wrong", () => assert.equal(sum(1, 2), 4));
  test("is skipped", { skip: true }, () => {});
  if (process.env.KEELSON_PATCHES === "[]") test("waits", () => {});
  else test("waits", { timeout: 1 }, () => new Promise(() => setInterval(() => {}, 1000)));
  test("has a twin", () => assert.equal(sum(1, 2), 3));
  test("has a twin", () => {});`,
);
const CATCHING = "sum > of 1 and 2 (> 0)";

function write(name: string, text: string): string {
  writeFileSync(path.join(directory, name), text);
  return path.relative(root, path.join(directory, name));
}

function prove(name: string, replace = "a - b"): Promise<void> {
  return assertCatches({ patches: [{ file: source, find: "a + b", replace }], test: { file, name } });
}

test("assertCatches accepts a test that passes without the patch and fails with it", () => prove(CATCHING));

test("assertCatches ignores the failure of another test in the same file", async () => {
  await assert.rejects(prove("adds zero"), /"adds zero" must fail with the patch, but passed$/);
});

test("assertCatches rejects a test that always fails, is skipped, is missing or is ambiguous", async () => {
  await assert.rejects(prove("is wrong"), /must pass without the patch, but failed: AssertionError/);
  await assert.rejects(prove("is skipped"), /must pass without the patch, but was skipped/);
  await assert.rejects(prove("was renamed"), /but did not run: the file has no such test/);
  await assert.rejects(prove("has a twin"), /but is ambiguous: 2 tests have this name/);
});

test("assertCatches rejects a patch with a syntax error or an undefined name", async () => {
  await assert.rejects(prove(CATCHING, "a +"), /must fail with the patch, but did not run: .*SyntaxError/s);
  await assert.rejects(prove(CATCHING, "a + c"), /must fail with the patch, but broke: ReferenceError/);
});

test("assertCatches rejects a test that times out or whose process is killed", async () => {
  await assert.rejects(prove("waits", "a - b"), /must fail with the patch, but broke: test timed out/);
  await assert.rejects(prove(CATCHING, "process.kill(process.pid, 9)"), /but did not end: its process got SIGKILL/);
});
