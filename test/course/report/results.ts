// Fixed results of two course runs, for the tests of the reports.
import type { RunResult, Score, Statistics, Tier } from "../../../src/course/runner/result/result.ts";

export const STATISTICS: Statistics = {
  leaders: ["0002", "0001"],
  died: 0,
  killed: 1,
  totalMessages: 1972,
  droppedMessages: 3,
  blockedMessages: 0,
  gets: 80,
  puts: 320,
  getsNotGenerated: 1,
  incorrect: 0,
  incorrectGets: 0,
  duplicates: 12,
  redirects: 4,
  getFailures: 0,
  putFailures: 0,
  unansweredGets: 0,
  unansweredPuts: 1,
  hopLatency: { count: 399, mean: 2.5, median: 1.82, p99: 24.2, max: 120 },
  endToEndLatency: { count: 399, mean: 3.5, median: 1.9, p99: 124.2, max: 320 },
  messagesLost: { byChance: 1, byPartition: 2, toDead: 3 },
  messagesDuplicated: 0,
  messagesReordered: 0,
  messagesByType: { append: 1000, "append-response": 960, vote: 12 },
  bytesBetweenReplicas: 123456,
  restarted: 0,
};

export function scores(messages: number, tier: Tier, duplicates: Tier = "none"): readonly Score[] {
  return [
    { metric: "total_msgs", value: messages, thresholds: { bonus: 2000, full: 4000, partial: 5000 }, tier },
    { metric: "failures", value: 0, thresholds: { bonus: 0, full: 2, partial: 5 }, tier: "full" },
    { metric: "duplicates", value: 12, thresholds: { bonus: 0, full: 2, partial: 10 }, tier: duplicates },
    {
      metric: "median_latency",
      value: 0.00182,
      thresholds: { bonus: 0.0002, full: 0.005, partial: 0.05 },
      tier: "full",
    },
  ];
}

export const PASSED: RunResult = {
  config: "crash-3",
  configPath: "configs/crash-3.json",
  seed: "42",
  replica: "./3700kvstore",
  passed: true,
  checks: [
    { name: "incorrect answers", passed: true, detail: "0 of at most 0" },
    { name: "linearizable", passed: true, detail: "400 operations on 123 keys" },
  ],
  scores: scores(1972, "bonus"),
  verdicts: [],
  statistics: STATISTICS,
  operations: [{ client: "0015", type: "put", key: "K", value: "V", invokedAt: 1, outcome: "unanswered", attempts: 1 }],
  durationMs: 37_012.3,
  replay: "keelson course configs/crash-3.json --seed 42",
};

export const FAILED: RunResult = {
  ...PASSED,
  seed: "43",
  passed: false,
  checks: [
    { name: "incorrect answers", passed: true, detail: "0 of at most 0" },
    {
      name: "linearizable",
      passed: false,
      detail: 'key "K": get("K") -> "stale" by 0015 cannot be placed\nsecond line',
    },
    { name: "replicas died", passed: false, detail: "1 of at most 0" },
  ],
  scores: scores(2501, "full"),
  verdicts: [
    { severity: "failure", code: "died", replica: "0003", at: 5123.4, text: "exit status 1", times: 2 },
    { severity: "warning", code: "nothing-to-kill", at: 0, text: "unused setting", times: 1 },
  ],
  directory: "runs/43",
  failures: ["0003 exited with status 1.", "A get returned a stale value."],
  causes: [
    {
      text: "0003 crashed at 5.1 s: KeyError\nGuess: a missing key",
      command: "keelson course log runs/43 --from 4.6 --to 5.2 --replica 0003",
    },
    { text: "2 of 2 unanswered puts went to 0003" },
  ],
  replay: "keelson course configs/crash-3.json --seed 43",
};
