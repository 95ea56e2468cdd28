// The pages performance and reliability show their results, and each result belongs to the code of its part.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { outdatedFiles, type Page } from "../../scripts/evidence/blocks.ts";
import { checkOut, hasUncommittedCode, resolveCommit } from "../../scripts/evidence/checkout.ts";
import { measureOutdated, type SittingPlan } from "../../scripts/evidence/measure.ts";
import { digestCode, matchFiles } from "../../scripts/evidence/measured-code.ts";
import type { Part } from "../../scripts/evidence/part.ts";
import { PERFORMANCE_PAGE } from "../../scripts/evidence/performance-blocks.ts";
import { PERFORMANCE_PARTS } from "../../scripts/evidence/performance-parts.ts";
import { RELIABILITY_PAGE } from "../../scripts/evidence/reliability-blocks.ts";
import { RELIABILITY_PARTS, type ReliabilityResults } from "../../scripts/evidence/reliability-parts.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

type Results = Record<"one" | "two", number>;

const PAGE: Page<Results> = {
  name: "page",
  isTimed: false,
  blocks: [
    { name: "one", needs: ["one"], write: ({ one }) => [`$1 is ${one}`] },
    { name: "sum", needs: ["one", "two"], write: ({ one, two }) => [`sum ${one + two}`] },
  ],
};

function put(root: string, file: string, text: string): void {
  mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  writeFileSync(path.join(root, file), text);
}

function block(name: string, text: string): string {
  return `<!-- begin: ${name} -->\n\n${text}\n\n<!-- end -->\n`;
}

test("the pages and the README show their results", () => {
  assert.deepEqual([...outdatedFiles(ROOT, PERFORMANCE_PAGE).keys()], [], "run npm run performance -- --write");
  assert.deepEqual([...outdatedFiles(ROOT, RELIABILITY_PAGE).keys()], [], "run npm run reliability -- --write");
});

test("a block keeps its text until all its parts are measured, and the page says which are missing", () => {
  const root = temporaryDirectory();
  const written = (results: object): string => {
    const origin = { commit: "0123456789", machine: "a machine" };
    const origins = Object.fromEntries(Object.keys(results).map((part) => [part, origin]));
    put(root, "docs/evidence/page/results.json", JSON.stringify({ origins, results }));
    return outdatedFiles(root, PAGE).get("docs/evidence/page.md") ?? "";
  };
  put(root, "docs/evidence/page.md", `${block("commit", "old")}${block("one", "old")}prose\n${block("sum", "old")}`);
  assert.equal(outdatedFiles(root, PAGE).size, 0);
  assert.equal(written({}), "");
  assert.match(written({ one: 1 }), /commit 0123456, on a machine.*Not measured yet: two\./s);
  assert.ok(written({ one: 1 }).endsWith(`${block("one", "$1 is 1")}prose\n${block("sum", "old")}`));

  const whole = written({ one: 1, two: 2 });
  assert.doesNotMatch(whole, /old|yet/);
  put(root, "docs/evidence/page.md", whole);
  assert.equal(outdatedFiles(root, PAGE).size, 0);
  put(root, "docs/evidence/page.md", whole.replace("sum 3", "sum 4"));
  assert.equal(outdatedFiles(root, PAGE).get("docs/evidence/page.md"), whole);
  put(root, "docs/evidence/page.md", whole.replace("is 1\n\n<!-- end -->", "is 1"));
  assert.throws(() => outdatedFiles(root, PAGE), /docs\/evidence\/page\.md lacks the markers of the block one/);
});

test("the files that the parts list exist", () => {
  const parts = [...Object.values(PERFORMANCE_PARTS), ...Object.values(RELIABILITY_PARTS)];
  matchFiles(ROOT, [...new Set(parts.flatMap(({ code }) => code.files))]);
  assert.throws(() => matchFiles(ROOT, ["src/moved.ts"]), /no file matches src\/moved\.ts/);
});

test("a digest changes with the code that a part loads, and with nothing else", async () => {
  const root = temporaryDirectory();
  const lock = (own: string, zod: string) =>
    JSON.stringify({ packages: { "": { version: own }, "node_modules/zod": { version: zod } } });
  put(root, "package-lock.json", lock("1", "1"));
  put(root, "launcher", "# Starts it.\nnode main.ts\n");
  put(root, "main.ts", 'import "./a.ts"; import("./lazy.ts"); import("./src/lab/full/index.ts");');
  for (const file of ["a.ts", "lazy.ts", "src/lab/full/index.ts"]) put(root, file, "export const a = { b: 'c' };");
  const code = { files: ["main.ts", "launcher"], settings: "" };
  const changesDigest = async (file: string, text: string): Promise<boolean> => {
    const before = await digestCode(root, code);
    put(root, file, text);
    return (await digestCode(root, code)) !== before;
  };
  assert.equal(await changesDigest("a.ts", '/** A. */\nexport const a: object = {\n  // B.\n  b: "c",\n};'), false);
  assert.equal(await changesDigest("launcher", "# Starts\n# it.\nnode main.ts\n"), false);
  assert.equal(await changesDigest("unrelated.ts", "run();"), false);
  assert.equal(await changesDigest("src/lab/full/index.ts", "run();"), false);
  assert.equal(await changesDigest("package-lock.json", lock("2", "1")), false);
  assert.equal(await changesDigest("package-lock.json", lock("2", "2")), true);
  assert.equal(await changesDigest("a.ts", "export const a = { b: 'd' };"), true);
  assert.equal(await changesDigest("lazy.ts", "run();"), true);
  assert.equal(await changesDigest("launcher", "node --jitless main.ts\n"), true);
  assert.notEqual(await digestCode(root, { ...code, settings: "--twice" }), await digestCode(root, code));
});

test("a sitting measures only changed parts, resumes only the same code, and names each commit", async (t) => {
  t.mock.method(console, "log", () => {});
  t.mock.method(console, "error", () => {});
  const root = temporaryDirectory();
  put(root, "package-lock.json", '{ "packages": {} }');
  put(root, "docs/evidence/page.md", ["commit", "one", "sum"].map((name) => block(name, "old")).join(""));
  put(root, "one.ts", "run(1);");
  put(root, "two.ts", "run(1);");
  const calls: string[] = [];
  let pauses = false;
  const part = (name: string): Part<number> => ({
    minutes: 0,
    code: { files: [`${name}.ts`], settings: "" },
    takesSeeds: true,
    async measure({ unfinished, seeds = 1 }) {
      calls.push(readdirSync(unfinished).length === 0 ? name : `${name} resumed`);
      put(unfinished, "1.json", "");
      return pauses ? undefined : seeds;
    },
  });
  const sit = async (commit: string, changes: Partial<SittingPlan<Results>> = {}): Promise<string[]> => {
    const hasPassed = await measureOutdated<Results>({
      page: PAGE,
      parts: { one: part("one"), two: part("two") },
      names: ["one", "two"],
      codeRoot: root,
      commit,
      pagesRoot: root,
      isTrial: false,
      restart: false,
      minutes: 10,
      seeds: undefined,
      jobs: undefined,
      interrupted: new AbortController().signal,
      ...changes,
    });
    assert.ok(hasPassed);
    return calls.splice(0);
  };
  assert.deepEqual(await sit("a"), ["one", "two"]);
  assert.deepEqual(await sit("b"), []);
  put(root, "two.ts", "run(2);");
  assert.deepEqual(await sit("c"), ["two"]);
  assert.deepEqual(await sit("d", { names: ["two"], seeds: 7 }), ["two"]);
  assert.deepEqual(await sit("e", { names: ["two"], seeds: 7 }), []);

  pauses = true;
  assert.deepEqual(await sit("f", { names: ["one"], restart: true }), ["one"]);
  assert.deepEqual(await sit("g"), ["one resumed"]);
  put(root, "one.ts", "run(2);");
  assert.deepEqual(await sit("h"), ["one"]);

  const page = readFileSync(path.join(root, "docs/evidence/page.md"), "utf8").replaceAll(process.versions.node, "N");
  assert.ok(page.includes(block("one", "$1 is 1\n\nMeasured at commit a, on Node N.")));
  assert.ok(page.includes("sum 8\n\nMeasured at commit a, on Node N (`one`); at commit d, on Node N (`two`)."));
});

test("a checkout has the commit and the packages, but neither the edits nor the bundle of the clone", () => {
  const clone = temporaryDirectory();
  const env = { PATH: process.env["PATH"] }; // without the user's configuration
  const git = (...words: string[]) => execFileSync("git", words, { cwd: clone, env, stdio: "pipe" });
  git("init");
  put(clone, "a.ts", "committed");
  git("add", ".");
  git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message", "change");
  assert.equal(hasUncommittedCode(clone), false);
  put(clone, "a.ts", "edited");
  assert.equal(hasUncommittedCode(clone), true);
  put(clone, "node_modules/zod/index.js", "");
  put(clone, "node_modules/.keelson-bundle", "");
  assert.throws(() => resolveCommit(clone, "missing"), /this clone has no commit missing/);

  const checkout = checkOut(clone, resolveCommit(clone, "HEAD"));
  assert.equal(readFileSync(path.join(checkout.root, "a.ts"), "utf8"), "committed");
  assert.deepEqual(readdirSync(path.join(checkout.root, "node_modules")), ["zod"]);
  checkout[Symbol.dispose]();
  assert.equal(existsSync(checkout.root), false);
  assert.equal(existsSync(path.join(clone, "node_modules/zod/index.js")), true);
});

test("a run's figures come from its summary, not from its lines of progress", () => {
  const printed = (stdout: string) => ({ command: "run", stdout, hasFailed: false });
  const torture = printed("faults: 2 kills\noperations: 9\nviolations: 0\n");
  const others = {
    exhaustive: printed("up to 1 timeout; lost messages\n12 states"),
    kills: torture,
    network: torture,
    soak: printed("4 programs, 9 s\nfaults: 2 kills\nwrites: 5\nlocks: 3\nviolations: 0\n"),
  };
  const runs = RELIABILITY_PAGE.blocks.find(({ name }) => name === "runs");
  const tableOf = (stdout: string) =>
    runs?.write({ ...others, differential: { ...printed(stdout), etcd: "3.5" } } as ReliabilityResults).join("") ?? "";
  const summary = "etcd and keelson: 200 sequences, 50 operations, 77 answers compared in 9 s: 0 differences\n";
  assert.match(tableOf(`100 sequences, 33 answers compared\n${summary}`), /\| 77 responses \| 0 \|/);
  assert.throws(() => tableOf(summary + summary), /more than once/);
});
