// `keelson course steps` as a student types it, on real processes.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import type { CompletedStep } from "../../../src/course/steps/index.ts";
import { ROOT } from "../../support/repository.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const python = (file: string, ...words: string[]) =>
  ["python3", JSON.stringify(path.join(ROOT, "test/course/replicas", file)), ...words].join(" ");

async function steps(words: readonly string[], cwd = temporaryDirectory()) {
  const flags = ["--seed=1", "--report=json=report.json"];
  const outcome = await runKeelson(["course", "steps", ...words, ...flags], { cwd, timeoutMs: 600_000 });
  assert.equal(outcome.stderr, "");
  const results: CompletedStep[] = JSON.parse(readFileSync(path.join(cwd, "report.json"), "utf8")).steps;
  return { ...outcome, cwd, results, verdicts: results.map(({ verdict }) => verdict) };
}

/** A directory whose 4730kvstore has this Python code. */
function projectWith(code: string): string {
  const project = temporaryDirectory();
  writeFileSync(path.join(project, "4730kvstore"), `#!/usr/bin/env python3\n${code}`, { mode: 0o755 });
  return project;
}

describe("keelson course steps", { concurrency: 2, timeout: 1_200_000 }, () => {
  for (const replica of [
    python("raft.py"),
    python("designs.py", "pre-vote,leases,forwarding,batching,quiet,compressed"),
  ]) {
    test(`a correct replica fails no step: ${path.basename(replica)}`, async () => {
      const { status, stdout, verdicts } = await steps(["--replica", replica]);
      assert.equal(status, 0, stdout);
      // A busy machine may keep a race from being staged.
      assert.ok(verdicts.filter((verdict) => verdict === "passed").length > verdicts.length / 2, stdout);
    });
  }

  test("an empty program fails the first step, and the skipped steps leave no files", async () => {
    const { status, stdout, cwd } = await steps([], projectWith(""));
    assert.match(stdout, /^FAILED +hello .*exit status 0.*Open a UDP\s+socket.*1 failed, 27 not run/ms);
    assert.deepEqual(readdirSync(path.join(cwd, "runs/steps-1")), ["hello"]);
    assert.equal(status, 1);
  });

  test("the replica's working copy of the project excludes the output directory", async () => {
    const project = temporaryDirectory();
    writeFileSync(
      path.join(project, "4730kvstore"),
      "#!/bin/sh\n[ -e runs ] && exit 7\n[ -e 4730kvstore ] && exit 8\n",
      { mode: 0o755 },
    );
    assert.match((await steps(["hello"], project)).stdout, /exit status 8/);
  });

  test("the tutorial's first program passes the first step, and not the second", async () => {
    const tutorial = readFileSync(path.join(ROOT, "docs/course/test-your-replica.md"), "utf8");
    const { stdout, verdicts } = await steps(
      ["elect", "hello"],
      projectWith(/```python\n(.*?)```/s.exec(tutorial)?.[1] ?? ""),
    );
    assert.equal(verdicts[0], "passed");
    assert.notEqual(verdicts[1], "passed");
    assert.match(stdout.replace(/\s+/g, " "), /did not agree on a leader/);
  });

  test("--continue runs the steps after a failure, and the trace explains it", async () => {
    const names = ["minority-waits", "majority-suffices"];
    const { status, verdicts, cwd, results } = await steps([
      ...names,
      "--continue",
      "--replica",
      python("raft.py", "early-answer"),
    ]);
    assert.deepEqual([status, verdicts], [1, ["failed", "failed"]]);
    // The script of majority-suffices sees nothing wrong.
    assert.match(results[1]?.attempt.proof ?? "", /acknowledged a put before a majority had confirmed it/);
    const why = await runKeelson(["trace", "why", results[0]?.attempt.directory ?? ""], { cwd });
    assert.match(why.stdout, /The step minority-waits failed.*could reach only/s);
  });

  test("a replica crash is reported with its source line", async () => {
    const { status, stdout, results } = await steps(["conflict", "--replica", python("raft.py", "rare-exception")]);
    assert.match(results[0]?.attempt.exception ?? stdout, /KeyError.*raft\.py, line \d+, in on_append/);
    assert.equal(status, 1);
  });

  for (const [name, code, exception] of [
    ["a syntax error", "\nconst = ;", /SyntaxError.*main\.mjs, line 2/],
    ["a mistyped import", 'import "./stat.mjs";', /ERR_MODULE_NOT_FOUND.*stat\.mjs/],
    ["a printed exception", "try { null.x; } catch (error) { console.error(error); }", /TypeError.*main\.mjs, line 1/],
  ] as const) {
    test(`the diagnosis of a failed step names ${name}, and shows none of Node's own frames`, async () => {
      const cwd = temporaryDirectory();
      writeFileSync(path.join(cwd, "main.mjs"), code);
      const { results } = await steps(["hello", "--replica", "node main.mjs"], cwd);
      const { stdout } = await runKeelson(["trace", "why", results[0]?.attempt.directory ?? ""], { cwd });
      assert.match(stdout.match(/printed an exception: .*/)?.[0] ?? stdout, exception);
      assert.match(stdout, /First check whether the printed exception/);
      assert.doesNotMatch(stdout, /^ +at .*node:internal/m);
    });
  }

  test("an unknown step name prints a one-line suggestion and exits with status 2", async () => {
    const { status, stderr } = await runKeelson(["course", "steps", "reelect"], { cwd: temporaryDirectory() });
    assert.deepEqual([status, stderr], [2, 'keelson: there is no step "reelect"; did you mean re-elect?\n']);
  });
});
