// `keelson course steps --protocol maelstrom` as a user types it, on real processes.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { isCompleted, type StepResult } from "../../../src/course/steps/index.ts";
import { Recording, story } from "../../../src/lab/explain/index.ts";
import { ROOT } from "../../support/repository.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { parseXml } from "../report/strict-xml.ts";
import { COURSE_WORD } from "./course-words.ts";

const NODE = `python3 ${JSON.stringify(path.join(ROOT, "test/course/replicas/maelstrom.py"))}`;
/** Flags, paths and the fields of file formats, which are the same for every protocol. */
const SYNTAX = /--replica|replica-output|replicas\/|"(?:replicas?|config)":|:"ok"|name="redirect"|^# .*/gm;
const REPORTS = ["json", "junit", "gradescope"].map((format) => `--report=${format}=${format}`);

/** Runs steps on the test node, and asserts that the output, logs and traces contain no course terminology. */
async function steps(names: readonly string[], choice = "") {
  const cwd = temporaryDirectory();
  const flags = ["--protocol=maelstrom", "--seed=1", ...REPORTS, "--replica", `${NODE} ${choice}`];
  const outcome = await runKeelson(["course", "steps", ...names, ...flags], { cwd, timeoutMs: 900_000 });
  assert.equal(outcome.stderr, "");
  const read = (...file: readonly string[]) => readFileSync(path.join(cwd, ...file), "utf8");
  const report: { passed: boolean; steps: StepResult[] } = JSON.parse(read("json"));
  const judged = report.steps.filter(isCompleted);
  const files = judged.flatMap(({ attempt }) =>
    ["run.log", "trace.jsonl"].map((file) => read(attempt.directory, file)),
  );
  for (const text of [outcome.stdout, read("junit"), read("gradescope"), ...files])
    assert.equal(COURSE_WORD.exec(text.replace(SYNTAX, ""))?.[0], undefined, text);
  return { ...outcome, text: outcome.stdout.replace(/\s+/g, " "), read, report, judged };
}

describe("keelson course steps --protocol maelstrom", { concurrency: 2, timeout: 1_200_000 }, () => {
  test("a correct node fails no step", async () => {
    const { status, stdout, judged } = await steps([]);
    assert.equal(status, 0, stdout);
    // A busy machine may keep a race from being staged.
    assert.ok(judged.filter(({ verdict }) => verdict === "passed").length > judged.length / 2, stdout);
  });

  test("an inapplicable step counts as neither passed nor failed in every report format", async () => {
    const { status, text, report, read } = await steps(["init", "held-requests"]);
    assert.match(
      text,
      /n\/a held-requests not applicable: Maelstrom's clients.* 1 of 1 step passed, 1 not applicable\.\s*$/,
    );
    assert.deepEqual([status, report.passed, report.steps[1]?.verdict], [0, true, "not-applicable"]);
    assert.equal(parseXml(read("junit")).children[0]?.children[1]?.children[0]?.name, "skipped");
    const { score, max_score, status: mark } = JSON.parse(read("gradescope")).tests[1];
    assert.deepEqual([score, max_score, mark], [0, 0, undefined]);
  });

  test("a run in which no step is applicable doesn't pass", async () => {
    const { status, report } = await steps(["held-requests"]);
    assert.deepEqual([status, report.passed], [1, false]);
  });

  test("a node that logs to stdout fails the init step", async () => {
    const { status, text } = await steps(["init"], "logs-to-stdout");
    assert.match(
      text,
      /FAILED init .* the line `follower in term 0`\. Print your log to stderr.* --protocol maelstrom/,
    );
    assert.equal(status, 1);
  });

  for (const [mistake, name] of [
    ["early-answer no-proxy", "minority-waits"],
    ["no-log-check", "shorter-log"],
    ["local-reads", "read-old-leader"],
  ] as const) {
    test(`${mistake} fails ${name}, with a trace that shows terms, votes, appends and operations`, async () => {
      const { stdout, judged, read } = await steps([name], mistake);
      const [result] = judged;
      assert.ok(result !== undefined);
      assert.equal(result.verdict, "failed", stdout);
      const recording = new Recording();
      for (const line of read(result.attempt.directory, "trace.jsonl").trimEnd().split("\n"))
        recording.add(JSON.parse(line));
      recording.complete();
      const meanings = recording.peers.map(({ kind, isYes, term = 0 }) => term > 0 && `${kind} ${isYes}`);
      for (const meaning of ["vote undefined", "vote true", "append undefined", "append true"])
        assert.ok(meanings.includes(meaning), meaning);
      assert.ok(recording.peers.some(({ puts }) => puts.some(({ invoked, ok }) => invoked.name === "write" && ok)));
      if (name === "shorter-log") assert.ok(story(recording)?.order);
      // The viewer must find the events behind a proof that is worded for Maelstrom.
      if (name === "minority-waits")
        assert.ok(
          story(recording)?.steps.some((step) => step.name === "Too early"),
          stdout,
        );
    });
  }

  test("--protocol maelstrom requires a node command", async () => {
    const { status, stderr } = await runKeelson(["course", "steps", "--protocol=maelstrom"], {
      cwd: temporaryDirectory(),
    });
    assert.match(stderr, /needs your node's command/);
    assert.equal(status, 2);
  });
});
