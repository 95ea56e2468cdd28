// Tests the machine-readable reports by formatting fixed results and parsing the output.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { FAILED, PASSED, scores } from "../../../test/course/report/results.ts";
import { legal, parseXml } from "../../../test/course/report/strict-xml.ts";
import { REPORT_FORMATS } from "./index.ts";
import { escapeXml } from "./junit.ts";

const SEED = Number(process.env["KEELSON_SEED"] ?? 20260718);

test("the JSON report has a version, a summary and all runs, but no client operations", () => {
  const report = JSON.parse(REPORT_FORMATS.json([PASSED, FAILED]));
  assert.equal(report.format, "keelson-course-report");
  assert.equal(report.version, 1);
  assert.equal(report.passed, false);
  assert.equal(report.summary[0].passes, 1);
  const { operations: _, ...run } = FAILED;
  assert.deepEqual(report.runs[1], run);
});

test("the Gradescope report awards points by tier, and none for a run that fails correctness", () => {
  const report = JSON.parse(REPORT_FORMATS.gradescope([PASSED, { ...FAILED, scores: scores(1000, "bonus") }]));
  const points = report.tests.map((graded: { name: string; score: number; max_score: number; status: string }) => [
    graded.name,
    graded.score,
    graded.max_score,
    graded.status,
  ]);
  assert.deepEqual(points, [
    ["crash-3: correctness", 2, 4, "passed"],
    ["crash-3: messages", 0.625, 1, "passed"],
    ["crash-3: failures", 0.5, 1, "passed"],
    ["crash-3: duplicates", 0, 1, "failed"],
    ["crash-3: hop ms", 0.5, 1, "passed"],
  ]);
  assert.equal(report.execution_time, 74);
  assert.match(
    report.tests[0].output,
    /^seed 42: passed\nseed 43: failed, linearizable: .* \(and 1 more\)\n {2}- 0003 .*\n {2}- A get .*\n {2}why: 0003 crashed .*\n/,
  );
  assert.match(report.tests[1].output, /seed 43: 1000 \(bonus, but correctness failed\)$/);
});

test("the JUnit report has a suite per config, a case per check and metric, and correct totals", () => {
  const root = parseXml(REPORT_FORMATS.junit([PASSED, FAILED, { ...PASSED, config: "simple-1" }]));
  assert.deepEqual(root.attributes, {
    name: "keelson course",
    tests: "19",
    failures: "2",
    errors: "0",
    skipped: "3",
    time: "111.037",
  });
  assert.deepEqual(
    root.children.map(({ name, attributes, children }) => [
      name,
      attributes["name"],
      attributes["tests"],
      children.length,
    ]),
    [
      ["testsuite", "crash-3", "13", 13],
      ["testsuite", "simple-1", "6", 6],
    ],
  );
  const cases = root.children.flatMap(({ children }) => children);
  const failure = cases.find(({ attributes }) => attributes["name"] === "linearizable (seed 43)")?.children[0];
  assert.equal(failure?.name, "failure");
  assert.equal(failure?.attributes["message"], 'key "K": get("K") -> "stale" by 0015 cannot be placed');
  assert.match(
    failure?.text ?? "",
    /second line\n- 0003 .*\n- A get .*\nwhy: 0003 crashed .*\n {5}Guess: .*\nwhy: .*\nagain: keelson course configs\/crash-3\.json --seed 43$/,
  );
  const skipped = cases.filter(({ children }) => children.some(({ name }) => name === "skipped"));
  assert.deepEqual(
    skipped.map(({ attributes }) => attributes["name"]),
    ["duplicates (seed 42)", "duplicates (seed 43)", "duplicates (seed 42)"],
  );
});

test("the JUnit report is well-formed for arbitrary config names, seeds and check details", async () => {
  const text = fc.string({ unit: "binary", maxLength: 20 });
  await fc.assert(
    fc.property(text, text, text, (config, seed, detail) => {
      const checks = [{ name: `<&>"'`, passed: false, detail }];
      const root = parseXml(REPORT_FORMATS.junit([{ ...FAILED, config, seed, checks }]));
      const [suite] = root.children;
      assert.equal(suite?.attributes["name"], legal(config));
      assert.equal(suite?.children[0]?.attributes["name"], `<&>"' (seed ${legal(seed)})`);
      assert.ok(suite?.children[0]?.children[0]?.text.startsWith(legal(detail)));
    }),
    { seed: SEED },
  );
});

test("escapeXml escapes markup and replaces invalid characters with U+FFFD", () => {
  assert.equal(escapeXml("a\u0000\u001b\ufffe\ud800b\t\n\u{1f600}"), "a\ufffd\ufffd\ufffd\ufffdb\t\n\u{1f600}");
  assert.equal(escapeXml(`<a b="c">&'`), "&lt;a b=&quot;c&quot;&gt;&amp;&apos;");
});
