import assert from "node:assert/strict";
import { test } from "node:test";
import { type CourseConfig, parseConfig } from "../config/config.ts";
import { scoreRun } from "../result/scoring.ts";
import { Counts, summarizeLatencies } from "./statistics.ts";
import { TimedQueue } from "./timed-queue.ts";

test("the median of an even number of latencies is the mean of the middle two", () => {
  assert.equal(summarizeLatencies([4, 1, 3, 2]).median, 2.5);
  assert.equal(summarizeLatencies([3, 1, 2]).median, 2);
  assert.equal(summarizeLatencies([]).median, undefined);
});

test("the p99 latency is the smallest value that 99 % of samples do not exceed", () => {
  const times = Array.from({ length: 200 }, (_, at) => at + 1);
  assert.equal(summarizeLatencies(times).p99, 198);
  assert.equal(summarizeLatencies([7]).p99, 7);
});

test("scoreRun awards a tier only for values strictly below its threshold", () => {
  const tierAt = (count: number) => {
    const counts = new Counts();
    counts.totalMessages = count;
    return tiersOf(counts).total_msgs;
  };
  assert.deepEqual([9, 10, 19, 20, 29, 30].map(tierAt), ["bonus", "full", "full", "partial", "partial", "none"]);
});

test("scoreRun never awards the bonus tier if its threshold is 0", () => {
  assert.equal(tiersOf(countsOfSomeMessages()).duplicates, "full");
});

test("a run without messages between replicas earns no tier", () => {
  assert.deepEqual(new Set(Object.values(tiersOf(new Counts()))), new Set(["none"]));
});

test("the failures metric counts fail responses and unanswered requests, but not redirects", () => {
  const counts = new Counts();
  counts.getFailures = 1;
  counts.putFailures = 2;
  counts.redirects = 50;
  const statistics = counts.summarize({ unansweredGets: 3, unansweredPuts: 4 });
  assert.equal(scoreRun(config(), statistics).find(({ metric }) => metric === "failures")?.value, 10);
});

test("median_latency is the per-hop median in seconds, and earns no tier without responses", () => {
  const counts = countsOfSomeMessages();
  assert.equal(tiersOf(counts).median_latency, "none");
  counts.hopLatenciesMs.push(0.3);
  assert.equal(tiersOf(counts).median_latency, "bonus");
});

test("TimedQueue returns items by due time, and in insertion order for equal times", () => {
  const queue = new TimedQueue<string>();
  for (const [due, item] of [
    [3, "d"],
    [1, "a"],
    [2, "b"],
    [2, "c"],
  ] as const)
    queue.add({ due, item });
  assert.equal(queue.nextDue(), 1);
  assert.deepEqual(
    [1, 1, 2, 2, 2, 3].map((now) => queue.takeDue(now)?.item),
    ["a", undefined, "b", "c", undefined, "d"],
  );
  assert.equal(queue.nextDue(), Number.POSITIVE_INFINITY);
});

function countsOfSomeMessages(): Counts {
  const counts = new Counts();
  counts.totalMessages = 1;
  return counts;
}

function tiersOf(counts: Counts): Record<string, string> {
  const scores = scoreRun(config(), counts.summarize({ unansweredGets: 0, unansweredPuts: 0 }));
  return Object.fromEntries(scores.map(({ metric, tier }) => [metric, tier]));
}

function config(): CourseConfig {
  const benchmarks = {
    total_msgs: [10, 20, 30],
    failures: [0, 1, 2],
    duplicates: [0, 2, 5],
    median_latency: [0.0004, 0.002, 0.05],
  };
  const text = JSON.stringify({ lifetime: 30, replicas: 5, requests: 1, tests: { benchmarks } });
  const parsed = parseConfig(text, { file: "test.json" });
  assert.ok(parsed.ok);
  return parsed.config;
}
