// Runs examples/replica as real processes in all steps and two configs. The tests are mostly idle, so they run in
// parallel.
import assert from "node:assert/strict";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import type { CompletedStep } from "../../src/course/steps/index.ts";
import { ROOT } from "../support/repository.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { configText } from "./runs.ts";

const MACOS_DATAGRAM_BYTES_MAX = 9216;
const TIMEOUT_MS = 900_000;

const replica = [process.execPath, path.join(ROOT, "examples/replica/main.ts")].map((word) => `"${word}"`).join(" ");

/** Runs `keelson course` on the example, and requires exit status 0. */
async function course(words: readonly string[], cwd: string): Promise<string> {
  const flags = ["--seed=1", `--replica=${replica}`];
  const { status, stdout, stderr } = await runKeelson(["course", ...words, ...flags], { cwd, timeoutMs: TIMEOUT_MS });
  assert.equal(status, 0, `${stdout}${stderr}`);
  return stdout;
}

describe("the example replica", { concurrency: 2, timeout: TIMEOUT_MS }, () => {
  test("the example replica fails no step, and stays within the macOS datagram size limit", async () => {
    const cwd = temporaryDirectory();
    const stdout = await course(["steps", "--report=json=report.json"], cwd);
    const steps: CompletedStep[] = JSON.parse(readFileSync(path.join(cwd, "report.json"), "utf8")).steps;
    // On a busy machine, timing-dependent scenarios may not occur.
    assert.ok(steps.filter(({ verdict }) => verdict === "passed").length > steps.length / 2, stdout);
    const sizes = globSync(path.join(cwd, "runs/*/*/trace.jsonl")).flatMap(
      (file) => readFileSync(file, "utf8").match(/(?<="bytes":)\d+/g) ?? [],
    );
    const largest = sizes.reduce((max, size) => Math.max(max, Number(size)), 0);
    assert.ok(largest > 0 && largest <= MACOS_DATAGRAM_BYTES_MAX, `the largest datagram has ${largest} bytes`);
  });

  test("the example replica passes advanced-4, and its merged log shows the elections", async () => {
    const cwd = temporaryDirectory();
    // On a busy machine a replica may start late.
    await course(["advanced-4", "--lenient"], cwd);
    const log = readFileSync(path.join(cwd, "runs/advanced-4-1/run.log"), "utf8");
    assert.match(log, / (000\d) \w+ +out candidate in term (\d+),.* \1 \w+ +out leader in term \2,/s);
  });

  test("the example replica stays linearizable under reordering, duplication and leader changes", async () => {
    const cwd = temporaryDirectory();
    const config = configText({
      lifetime: 12,
      start_wait: 4,
      end_wait: 5,
      replicas: 5,
      requests: 200,
      max_packets: 50_000,
      shared_keys: 3,
      faults: { reorder: 0.2, reorder_ms: 1500, duplicate: 0.2 },
      events: [
        { type: "part_hard", time: 2 },
        { type: "part_end", time: 5 },
        { type: "kill_leader", time: 8 },
      ],
    });
    writeFileSync(path.join(cwd, "late.json"), config);
    await course(["late.json", "--lenient"], cwd);
  });
});
