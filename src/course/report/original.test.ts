// Tests compatibility with the course simulator's output, whose labels and order scripts rely on.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FAILED, PASSED, scores } from "../../../test/course/report/results.ts";
import { parseConfig } from "../runner/index.ts";
import { formatOriginalHeading, formatOriginalLine, formatOriginalRow, formatOriginalRun } from "./original.ts";

const plain = { colors: false };

test("./run prints a passed run's statistics, checks and tiers like the original simulator", () => {
  assert.equal(
    formatOriginalRun({ ...PASSED, scores: scores(1972, "bonus") }, plain),
    `
# Simulation Finished

## Useful Information and Statistics
Leaders: 0002 0001
Replicas that died/were killed: 0/1
Total messages sent: 1972
Total messages dropped: 3
Total messages blocked by full sockets: 0
Total client get()/put() requests: 0/1
Total duplicate responses: 12
Total unanswered get()/put() requests: 0/1
Total redirects: 4
Total get()/put() failures: 0/0
Total get() with incorrect response: 0
Mean/Median query latency: 0.0025sec/0.00182sec

## Correctness Checks
All correctness tests passed

## Performance Tests
## <test metric>: <your score> <benchmark score>, <test result>
Total Messages Between Replicas: 1972 < 2000, Bonus!
Total Failures and Unanswered Requests: 0 < 2, Full credit
Duplicate Responses to Clients: 12 >= 10, No credit
Median Response Latency to Clients: 0.00182 < 0.005, Full credit`,
  );
});

test("./run prints a failed run's errors, diagnosis and log command", () => {
  const text = formatOriginalRun(FAILED, plain);
  const end = text.slice(text.indexOf("## Correctness Checks"));
  assert.equal(
    end,
    `## Correctness Checks
Error: linearizable (key "K": get("K") -> "stale" by 0015 cannot be placed)
Error: >0 replicas died unexpectedly (1 of at most 0)

## Correctness Checks Failed, Skipping Performance Tests

## Diagnosis
what failed:
- 0003 exited with status 1.
- A get returned a stale value.
why:
1. 0003 crashed at 5.1 s: KeyError
   Guess: a missing key
2. 2 of 2 unanswered puts went to 0003
see: keelson course log runs/43 --from 4.6 --to 5.2 --replica 0003`,
  );
});

for (const [name, words] of [
  ["simple-1", "No drops, no failures, 80% read"],
  ["crash-4", "No drops, 2 leader failures, 20% read"],
  ["advanced-1", "10% drops, 2 hard partitions and 1 leader failure, 20% read"],
] as const) {
  test(`./run all prints a description and result row for ${name}`, () => {
    const text = readFileSync(new URL(`../../../configs/${name}.json`, import.meta.url), "utf8");
    const parsed = parseConfig(text, { file: name });
    assert.ok(parsed.ok);
    const last = formatOriginalRow(PASSED, { ...plain, config: parsed.config })
      .split("\n")
      .at(-1);
    assert.equal(last, `\t${words.padEnd(60)}\t[PASS]\tPerformance Tiers: 0 1 3 1`);
    assert.match(formatOriginalHeading(name), /^(Basic|Crash failure|Advanced) tests:$/);
    const failed = formatOriginalRow(FAILED, { ...plain, config: parsed.config })
      .split("\n")
      .at(-1);
    assert.equal(failed, `\t${words.padEnd(60)}\t[FAIL]`);
  });
}

test("./run prefixes each log line with its source and escapes control characters", () => {
  const printed = { type: "replica-output", at: 1234.5678, replica: "0002", stream: "stdout", text: "a\rb" } as const;
  assert.equal(formatOriginalLine(printed), "[1.2346  Replica 0002]: a\\x0db");
  assert.equal(formatOriginalLine({ type: "kill", at: 2000, replica: "0001" }), "[2.0000  Simulator]: kill 0001");
  const groups = [["0000", "0001"], ["0002"]];
  assert.equal(
    formatOriginalLine({ type: "partition", at: 0, groups }),
    "[0.0000  Simulator]: partition 0000 0001 | 0002",
  );
  assert.equal(formatOriginalLine({ type: "heal", at: 0 }), "[0.0000  Simulator]: heal");
  assert.equal(
    formatOriginalLine({ type: "deliver", at: 0, id: 1, from: "0000", to: "0001", message: "x" }),
    undefined,
  );
});
