import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { COURSE_WORD } from "../../../../test/course/steps/course-words.ts";
import { STEPS } from "../catalogue/index.ts";
import { stepsFor } from "../protocols.ts";
import { reword } from "./words.ts";

const steps = stepsFor({ protocol: "maelstrom" });

/** The sources of all sentences that the steps print or trace. */
const SOURCES = ["*.ts", "catalogue/*.ts", "staging/*.ts", "../report/step-*.ts"];
/** Texts that cannot occur with Maelstrom, whose responses are never translated to redirects. */
const UNREACHABLE = ["a redirect to N"];
const COMMENT_OR_STRING =
  /\/\/.*|\/\*[\s\S]*?\*\/|"((?:\\.|[^"\\\n])*)"|'((?:\\.|[^'\\\n])*)'|`((?:\$\{[^}]*\}|[^`])*)`/g;

for (const [course, maelstrom] of [
  ["Five replicas said hello.", "Five nodes answered init."],
  ["A follower gets the entries, and answers gets.", "A follower gets the entries, and answers reads."],
  [
    "It could get at most two votes. A get the leader holds waits.",
    "It could get at most two votes. A read the leader holds waits.",
  ],
  [
    "Put the term into it. A client wrote a key that was never put.",
    "Put the term into it. A client wrote a key that was never written.",
  ],
  ['A put got no "ok": 3 got "fail".', "A write got no ok: 3 got an error."],
  ['n1 answered a get with "700000001".', "n1 answered a read with 700000001."],
  ['n1 answered a get with "700001".', "n1 answered a read with 700001."],
  ["Keep a log. The grader is laxer. Apply puts.", "Keep a log. Apply writes."],
  ["The replica printed `put hello`.", "The node printed `put hello`."],
  [
    "A replica exited; its last output: bad config. Cannot put.",
    "A node exited; its last output: bad config. Cannot put.",
  ],
] as const) {
  test(`reword translates to Maelstrom's terminology: ${maelstrom}`, () => {
    assert.equal(reword(course), maelstrom);
    assert.equal(reword(maelstrom), maelstrom);
  });
}

test("Maelstrom step texts contain no course terminology (fix in the glossary or in protocol.ts)", () => {
  for (const { name, summary, rule, advice, stricter, notApplicable } of steps) {
    assert.equal(stricter, undefined);
    for (const text of notApplicable === undefined ? [name, summary, rule, advice] : [summary, notApplicable]) {
      assert.doesNotMatch(text, COURSE_WORD);
      assert.notEqual(text, "", name);
    }
  }
});

test("reword removes course terminology from every string in the steps' source files", () => {
  const ofSteps = STEPS.flatMap(({ summary, rule, advice, stricter }) => [summary, rule, advice, stricter]).join("\n");
  const cwd = path.dirname(import.meta.dirname);
  const sentences = globSync(SOURCES, { cwd })
    .filter((file) => !file.endsWith(".test.ts"))
    .flatMap((file) => [...readFileSync(path.join(cwd, file), "utf8").matchAll(COMMENT_OR_STRING)])
    .map(([, double, single, template]) => (double ?? single ?? template ?? "").replace(/\$\{[^}]*\}/g, "N"))
    .map((text) => text.replace(/\\(["'])/g, "$1"))
    .filter((text) => text.includes(" ") && !ofSteps.includes(text) && !UNREACHABLE.includes(text));
  assert.ok(sentences.length > 100);
  assert.deepEqual(
    sentences.map(reword).filter((text) => COURSE_WORD.test(text)),
    [],
  );
});
