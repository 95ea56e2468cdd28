// Tests step verdicts: retries, the client's consistency check, and the contents of reports and traces.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { explanationLines, formatTotals, STEP_REPORT_FORMATS } from "../../../src/course/report/index.ts";
import { runEventOf } from "../../../src/course/runner/index.ts";
import { assume, failAsStuck, type Outcome } from "../../../src/course/steps/attempt.ts";
import { type CompletedStep, STEPS, type Step, type StepResult } from "../../../src/course/steps/index.ts";
import { awaitHellos } from "../../../src/course/steps/staging/start.ts";
import { decideVerdict } from "../../../src/course/steps/step-verdict.ts";
import { StepWorld } from "../../../src/course/steps/step-world.ts";
import { MISTAKES, type MistakeKind, mistakeOf } from "../../../src/lab/explain/course/mistakes.ts";
import { plainText, Recording, story } from "../../../src/lab/explain/index.ts";
import { parseXml } from "../report/strict-xml.ts";
import { planted, type Replicas, runStep, STEP_OF, stepNamed } from "./virtual-steps.ts";

const page = (name: string) => readFileSync(new URL(`../../../docs/${name}.md`, import.meta.url), "utf8");
const scripted = (run: Step["run"]): Step => ({ ...stepNamed("store"), run });

function resultOf(step: Step, replicas: Replicas): CompletedStep {
  const { verdict, decidingAttempt, attempts } = runStep(step, replicas, { seed: 1 });
  const files = { directory: "runs/x", durationMs: 1000 };
  const otherAttempts = attempts.filter((one) => one !== decidingAttempt).map((one) => ({ ...one, ...files }));
  return { ...step, verdict, attempt: { ...decidingAttempt, ...files }, otherAttempts, replay: "keelson course steps" };
}

const explained = (result: CompletedStep) => explanationLines(result, []).join(" ").replace(/\s+/g, " ");

const unconfirmed = scripted(function* (cluster) {
  yield* awaitHellos(cluster);
  assume(false, "Nothing happened.");
});

for (const [outcomes, verdict] of [
  ["wrong", "failed"],
  ["exited", "failed"],
  ["stuck", undefined],
  ["stuck passed", "passed"],
  ["stuck not-staged stuck", "failed"],
  ["not-staged not-staged not-staged not-staged", undefined],
  ["not-staged not-staged not-staged not-staged stuck", "not-staged"],
] as const) {
  test(`the step verdict after the outcomes "${outcomes}" is ${verdict ?? "undecided"}`, () => {
    const record = { reachedTest: true, staged: [], notes: [] };
    const attempts = outcomes.split(" ").map((outcome) => ({ ...record, outcome: outcome as Outcome }));
    assert.equal(decideVerdict(attempts)?.verdict, verdict);
  });
}

for (const [gapMs, outcome, endsAfterMs] of [
  [10, "stuck", 1000],
  [500, "not-staged", 10_000],
] as const) {
  test(`a step timeout of 1 s with a runner tick every ${gapMs} ms has the outcome ${outcome}`, () => {
    const step = scripted(function* (cluster) {
      yield* cluster.sleep(1000);
      failAsStuck("No progress.");
    });
    const world = new StepWorld(step, { seed: "1" });
    let now = 0;
    for (world.advance(now); Number.isFinite(world.nextDeadline()); world.advance(now)) now += gapMs;
    assert.deepEqual([world.attempt().outcome, now], [outcome, endsAfterMs]);
    assert.equal(world.attempt().observed?.startsWith("The machine was busy"), outcome === "not-staged");
  });
}

test("a stuck attempt counts as not staged if the runner failed to send a message", () => {
  const step = scripted(function* (cluster) {
    yield* cluster.sleep(0);
    failAsStuck("No progress.");
  });
  const world = new StepWorld(step, { seed: "1" });
  world.addVerdict({ severity: "warning", code: "send-failed", replica: "0001", at: 0, text: "missed a message" });
  world.advance(0);
  const { outcome, observed } = world.attempt();
  assert.deepEqual([outcome, observed], ["not-staged", "The runner itself failed to send a message. No progress."]);
});

test("a stuck attempt counts as not staged if a leader may have gone undetected", () => {
  const step = scripted(function* (cluster) {
    yield* cluster.sleep(0);
    failAsStuck("No leader.");
  });
  const world = new StepWorld(step, { seed: "1", caveat: () => "The messages are unreadable." });
  world.advance(0);
  const { outcome, observed } = world.attempt();
  assert.deepEqual([outcome, observed], ["not-staged", "The messages are unreadable. No leader."]);
});

// Each word is a request to one key, sent after the previous one's answer. "ok" and "redirect" answer a put; a number
// answers a get with the value of that put, and "-" with none.
for (const [history, verdict] of [
  ["ok 0", "passed"],
  ["ok -", "failed"],
  ["ok ok 0", "failed"],
  ["ok redirect 0 1", "passed"],
  ["redirect ok 0", "passed"],
  ["ok redirect 1 0", "failed"],
] as const) {
  test(`the step client's verdict on the response history "${history}" is ${verdict}`, () => {
    const words = history.split(" ");
    const step = scripted(function* (cluster) {
      yield* awaitHellos(cluster);
      cluster.beginTest();
      for (const word of words) {
        const request = word.length > 1 ? cluster.client.put("0000", { key: "K" }) : cluster.client.get("0000", "K");
        assert.ok(yield* cluster.until(() => request.answer));
      }
    });
    const judged = runStep(step, answering(words), { seed: 1 });
    assert.equal(judged.verdict, verdict, judged.report);
  });
}

test("a failed step reports the scenario, the observation, the rule, advice, and how the grader differs", () => {
  const text = explained(resultOf(stepNamed("older-log"), planted("paper", "compares-lengths")));
  assert.match(
    text,
    /staged: .*started an election, and won.* saw: .*the older value.* rule: .*§5\.4\.1.* next: Before you vote/,
  );
  assert.match(text, /grader: This step is stricter/);
  assert.doesNotMatch(text, /caution:/);
});

test("a failure during a step's setup omits the step's rule and advice", () => {
  const text = explained(resultOf(stepNamed("older-log"), planted("paper", "ignores-votes")));
  assert.match(text, /did not agree on a leader.*before the scenario could be set up.* caution: .*earlier step/);
  assert.doesNotMatch(text, /rule:|next: (?!An election appears)/);
});

test("no report format counts a step as passed if it was not staged or not run", () => {
  const steps: StepResult[] = [
    resultOf(stepNamed("hello"), planted("paper")),
    resultOf(unconfirmed, planted("paper")),
    resultOf(stepNamed("minority-waits"), planted("paper", "commits-on-minority")),
    { name: "survive", summary: "", verdict: "not-run" },
  ];
  const { json, junit, gradescope } = STEP_REPORT_FORMATS;
  const run = { replica: "kv", seed: "1", steps };
  assert.equal(formatTotals(steps), "1 of 4 steps passed, 1 failed, 1 not staged, 1 not run.");
  assert.equal(JSON.parse(json({ ...run, steps: steps.slice(0, 1) })).passed, true);
  assert.equal(JSON.parse(json({ ...run, steps: steps.slice(0, 2) })).passed, false);
  const cases = parseXml(junit(run)).children[0]?.children.map(({ children }) => children[0]?.name);
  assert.deepEqual(cases, ["system-out", "skipped", "failure", "skipped"]);
  const tests: Record<string, unknown>[] = JSON.parse(gradescope(run)).tests;
  const points = tests.map(({ score, max_score, status }) => `${score}/${max_score} ${status}`);
  assert.deepEqual(points, ["1/1 passed", "0/0 undefined", "0/1 failed", "0/1 failed"]);
});

test("the explanation of a failed step's trace contains the step's actions, observation and advice", () => {
  const step = stepNamed("read-old-leader");
  const recording = new Recording();
  const config = { name: step.name, step: step.name, replicas: 5 };
  recording.add(runEventOf(config, { seed: "1", producer: "test" }));
  const options = { seed: 1, observe: recording.add.bind(recording) };
  const { decidingAttempt } = runStep(step, planted("opaque", "reads-without-majority"), options);
  const told = story(recording);
  assert.ok(told?.toChange);
  assert.deepEqual(
    told.steps.map(({ text }) => plainText(text)),
    [...decidingAttempt.staged, decidingAttempt.observed],
  );
  assert.equal(plainText(told.toChange.text), `${step.rule} ${step.advice}`);
});

test("every step but the first has an injected bug, and the diagnosis names only steps that exist", () => {
  assert.deepEqual(new Set(Object.values(STEP_OF)), new Set(STEPS.slice(1).map(({ name }) => name)));
  for (const kind of Object.keys(MISTAKES))
    mistakeOf(kind as MistakeKind)
      .step?.split(" ")
      .forEach(stepNamed);
});

test("the manual has every step in order, marked if it is stricter than the grader", () => {
  const items = page("course/course-steps").matchAll(/^\| `([\w-]+)`( †)? \|/gm);
  const rows = Array.from(items, ([, name, mark]) => [name, mark !== undefined]);
  assert.deepEqual(
    rows,
    STEPS.map(({ name, stricter }) => [name, stricter !== undefined]),
  );
  for (const { lesson } of STEPS)
    assert.ok(lesson === undefined || page("lab/playground").includes(`| \`${lesson}\` |`));
});

/** Creates replicas that respond to requests according to a scripted history. */
function answering(words: readonly string[]): Replicas {
  return () => ({
    makeReplica: ({ id }) => {
      const outbox: object[] = [{ src: id, dst: "FFFF", leader: "FFFF", type: "hello" }];
      const values: unknown[] = [];
      return {
        start() {},
        tick() {},
        takeMessages: () => outbox.splice(0),
        receive({ src, MID, type, value }) {
          const word = words[values.push(value) - 1];
          const answer = type === "put" ? { type: word } : { type: "ok", value: values[Number(word)] ?? "" };
          outbox.push({ src: id, dst: src, leader: id, MID, ...answer });
        },
      };
    },
  });
}
