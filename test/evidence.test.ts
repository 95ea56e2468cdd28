// The pages performance and reliability show their results, and results belong to one version of the code.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { outdatedFiles, type Page } from "../scripts/evidence/blocks.ts";
import { headOf, whyNotCodeOf } from "../scripts/evidence/measured-code.ts";
import { PERFORMANCE_PAGE } from "../scripts/evidence/performance-blocks.ts";
import { RELIABILITY_PAGE } from "../scripts/evidence/reliability-blocks.ts";
import type { ReliabilityResults } from "../scripts/evidence/reliability-parts.ts";
import { ROOT } from "./support/repository.ts";
import { temporaryDirectory } from "./support/temporary-directory.ts";

const PAGE: Page<{ one: number; two: number }> = {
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
    put(root, "docs/page/results.json", JSON.stringify({ commit: "0123456789", machine: "a machine", results }));
    return outdatedFiles(root, PAGE).get("docs/page.md") ?? "";
  };
  put(root, "docs/page.md", `${block("commit", "old")}${block("one", "old")}prose\n${block("sum", "old")}`);
  assert.equal(outdatedFiles(root, PAGE).size, 0);
  assert.equal(written({}), "");
  assert.match(written({ one: 1 }), /commit 0123456, on a machine.*at this commit yet: two\./s);
  assert.ok(written({ one: 1 }).endsWith(`${block("one", "$1 is 1")}prose\n${block("sum", "old")}`));

  const whole = written({ one: 1, two: 2 });
  assert.doesNotMatch(whole, /old|yet/);
  put(root, "docs/page.md", whole);
  assert.equal(outdatedFiles(root, PAGE).size, 0);
  put(root, "docs/page.md", whole.replace("sum 3", "sum 4"));
  assert.equal(outdatedFiles(root, PAGE).get("docs/page.md"), whole);
  put(root, "docs/page.md", whole.replace("is 1\n\n<!-- end -->", "is 1"));
  assert.throws(() => outdatedFiles(root, PAGE), /docs\/page\.md lacks the markers of the block one/);
});

test("a commit of results, pages and tests is the same code; any other change is refused", () => {
  const root = temporaryDirectory();
  const env = { PATH: process.env["PATH"] }; // without the user's configuration
  const git = (...words: string[]) => execFileSync("git", words, { cwd: root, env, stdio: "pipe" });
  const commit = (): void => {
    git("add", ".");
    git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message", "change");
  };
  git("init");
  put(root, "src/a.ts", "1");
  commit();
  const measured = headOf(root);
  put(root, "docs/page/unfinished/1.json", "{}");
  put(root, "test/server/a.test.ts", "");
  commit();
  put(root, "README.md", "figures");
  assert.equal(whyNotCodeOf(root, measured), undefined);
  assert.match(whyNotCodeOf(root, "1".repeat(40)) ?? "", /commit 1111111, which this clone lacks/);
  put(root, "src/a.ts", "2");
  put(root, "bench/new.ts", "");
  assert.match(whyNotCodeOf(root, measured) ?? "", /uncommitted changes \(src\/a\.ts, bench\/new\.ts\)/);
  commit();
  assert.match(whyNotCodeOf(root, measured) ?? "", /whose code differs \(bench\/new\.ts, src\/a\.ts\)/);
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
