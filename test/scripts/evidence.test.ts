// The pages performance and reliability show their results, and each result belongs to a release.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { outdatedFiles, type Page, readMeasurement } from "../../scripts/evidence/blocks.ts";
import { describeStatus, measureParts, type SittingPlan, unfinishedCommit } from "../../scripts/evidence/measure.ts";
import type { Part } from "../../scripts/evidence/part.ts";
import { PERFORMANCE_PAGE } from "../../scripts/evidence/performance-blocks.ts";
import { RELIABILITY_PAGE } from "../../scripts/evidence/reliability-blocks.ts";
import type { ReliabilityResults } from "../../scripts/evidence/reliability-parts.ts";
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
    const origin = { release: "1.0.0", commit: "0123456789", machine: "a machine" };
    const origins = Object.fromEntries(Object.keys(results).map((part) => [part, origin]));
    put(root, "docs/evidence/page/results.json", JSON.stringify({ origins, results }));
    return outdatedFiles(root, PAGE).get("docs/evidence/page.md") ?? "";
  };
  put(root, "docs/evidence/page.md", `${block("commit", "old")}${block("one", "old")}prose\n${block("sum", "old")}`);
  assert.equal(outdatedFiles(root, PAGE).size, 0);
  assert.equal(written({}), "");
  assert.match(written({ one: 1 }), /release 1\.0\.0 at commit 0123456, on a machine.*Not measured yet: two\./s);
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

/** A page in a new directory, with parts that note their calls. */
function measuredPage(t: TestContext) {
  t.mock.method(console, "log", () => {});
  t.mock.method(console, "error", () => {});
  const pagesRoot = temporaryDirectory();
  put(pagesRoot, "docs/evidence/page.md", ["commit", "one", "sum"].map((name) => block(name, "old")).join(""));
  const calls: string[] = [];
  const pausing = new Set<string>();
  const part = (name: string): Part<number> => ({
    minutes: 3,
    takesSeeds: true,
    async measure({ unfinished, seeds = 1 }) {
      calls.push(readdirSync(unfinished).length === 0 ? name : `${name} resumed`);
      put(unfinished, "1.json", "");
      return pausing.has(name) ? undefined : seeds;
    },
  });
  const selection = {
    page: PAGE,
    parts: { one: part("one"), two: part("two") },
    names: ["one", "two"] as const,
    pagesRoot,
  };
  /** Resolves with the calls of the sitting. */
  const sit = async (commit: string, changes: Partial<SittingPlan<Results>> = {}): Promise<string[]> => {
    const hasPassed = await measureParts<Results>({
      ...selection,
      commit,
      release: "1.0.0",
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
  const text = () =>
    readFileSync(path.join(pagesRoot, "docs/evidence/page.md"), "utf8").replaceAll(process.versions.node, "N");
  return { selection, pausing, sit, text };
}

test("a release measures each part once, and a single part again on request", async (t) => {
  const { selection, sit, text } = measuredPage(t);
  assert.equal(describeStatus(selection), "still to measure: one (3 min), two (3 min)");
  assert.deepEqual(await sit("a"), ["one", "two"]);
  assert.match(text(), /^Measured for release 1\.0\.0 at commit a, on Node N\. /m);
  assert.deepEqual(await sit("b"), []);
  assert.deepEqual(await sit("c", { names: ["two"], restart: true }), ["two"]);
  assert.deepEqual(await sit("d", { names: ["two"], seeds: 7 }), ["two"]);
  assert.deepEqual(await sit("e", { names: ["two"], seeds: 7 }), []);
  assert.equal(describeStatus(selection), "measured for release 1.0.0: one, two");
  assert.match(text(), /^These figures are of release 1\.0\.0\. They were measured at several commits/m);
  assert.ok(text().includes(block("one", "$1 is 1\n\nMeasured for release 1.0.0 at commit a, on Node N.")));
  const origins = "Measured for release 1.0.0 at commit a, on Node N (`one`); at commit d, on Node N (`two`).";
  assert.ok(text().includes(block("sum", `sum 8\n\n${origins}`)));
});

test("the next release measures every part, and meanwhile the page names the release of each", async (t) => {
  const { pausing, sit, text } = measuredPage(t);
  await sit("a");
  pausing.add("two");
  assert.deepEqual(await sit("b", { release: "2.0.0" }), ["one", "two"]);
  assert.match(text(), /of release 2\.0\.0 and release 1\.0\.0\./);
  assert.match(text(), /release 2\.0\.0 at commit b, on Node N \(`one`\)\. Measured for release 1\.0\.0 at commit a/);
  pausing.clear();
  assert.deepEqual(await sit("b", { release: "2.0.0" }), ["two resumed"]);
  assert.doesNotMatch(text(), /1\.0\.0/);
});

test("an interrupted measurement continues at its commit, and keeps its progress only there", async (t) => {
  const { selection, pausing, sit } = measuredPage(t);
  await sit("a");
  assert.equal(unfinishedCommit(selection), undefined);
  assert.deepEqual(await sit("b", { restart: true, interrupted: AbortSignal.abort() }), []);
  assert.equal(unfinishedCommit(selection), "b");
  assert.equal(describeStatus(selection), "still to measure at commit b: one (3 min), two (3 min)");
  pausing.add("one").add("two");
  assert.deepEqual(await sit("b"), ["one", "two"]);
  assert.deepEqual(await sit("b"), ["one resumed", "two resumed"]);
  assert.deepEqual(await sit("b", { names: ["one"], restart: true }), ["one"]);
  assert.deepEqual(await sit("c", { names: ["one"] }), ["one"]);
  assert.throws(() => unfinishedCommit(selection), /unfinished at different commits/);
  pausing.clear();
  assert.deepEqual(await sit("c"), ["one resumed", "two"]);
  assert.equal(existsSync(path.join(selection.pagesRoot, "docs/evidence/page/unfinished")), false);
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

test("the tables count the runs with an exclusion, or give a lower bound if the results don't", () => {
  const results = readMeasurement(ROOT, RELIABILITY_PAGE).results as ReliabilityResults;
  const tablesOf = (coverage: Record<string, number>): string => {
    const join = { ...results.join, flags: "join", totals: { ...results.join.totals, failing: 0, coverage } };
    const blocks = RELIABILITY_PAGE.blocks.filter(({ name }) => name === "campaigns" || name === "exclusions");
    return blocks.flatMap(({ write }) => write({ ...results, join })).join("\n");
  };
  const each = { crashes: 99, "excluded: fire": 3, "excluded: flood": 5 };
  assert.match(
    tablesOf(each),
    /`join` \| 0 \| at least 5 \|.*\| flood \| 5 \|\n\| fire \| 3 \|.*up to 8,.*didn't count/s,
  );
  const counted = tablesOf({ ...each, "runs with an exclusion": 6 });
  assert.match(counted, /`join` \| 0 \| 6 \|/);
  assert.doesNotMatch(counted, /didn't count/);
});
