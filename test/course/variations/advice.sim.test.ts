// What the steps and the diagnosis tell students about their mistakes: the fix must be named, and nothing false.
import assert from "node:assert/strict";
import { test } from "node:test";
import { explanationLines } from "../../../src/course/report/step-text.ts";
import { parseConfig, runEventOf, runVirtually } from "../../../src/course/runner/index.ts";
import { diagnose, Recording } from "../../../src/lab/explain/index.ts";
import { configText } from "../runs.ts";
import { runStep, stepNamed } from "../steps/virtual-steps.ts";
import { MISTAKES } from "./mistakes.ts";
import { variationOf } from "./virtual-example.ts";

type Case<Where> = readonly [mistake: keyof typeof MISTAKES, where: Where, says: RegExp, omits?: RegExp];

const STEP_CASES: readonly Case<string>[] = [
  ["vote-needs-both", "older-log", /If a voter requires both/, /another cause|would not explain/],
  ["requests-reset-timer", "minority-loses", /a client's request resets the election timer/, /three of five/],
  ["candidate-never-retries", "shorter-log", /must fire on followers and candidates/, /lastLogTerm/],
  ["appends-blindly", "late-append", /Skip each entry that you already have/, /Don't truncate/],
  ["heartbeat-clears-vote", "late-vote", /Clear votedFor whenever the term increases/],
  ["yields-to-equal-term", "elect", /remain a candidate/],
  ["vote-request-lacks-log", "re-elect", /send your real last index and term/],
  ["leader-adopts-term", "step-down", /adopt that term and become a follower/],
  ["reply-counts-one", "minority-waits", /acknowledged that specific entry/],
  ["overwrite-fails", "store", /A later put to the same key replaces the value/],
  ["request-starts-election", "no-leader", /Queue the requests/],
  ["no-return-after-redirect", "re-elect", /Fix the invalid message first/, /votedFor/],
  ["one-heartbeat", "heartbeat", /several times per election timeout/],
];

const CRASH = { events: [{ type: "kill_leader", time: 3 }] };
const THREE_CRASHES = { events: [1, 3, 5].map((time) => ({ type: "kill_non_leader", time })) };

const RUN_CASES: readonly Case<object>[] = [
  ["requests-reset-timer", CRASH, /a client's request resets the election timer/, /without a timeout|redirects don't/],
  ["vote-request-lacks-log", CRASH, /vote requests understate the candidate's log/],
  ["overwrite-fails", { shared_keys: 2 }, /a put of an existing key/, /while no leader is known|redirects don't/],
  ["term-stays", CRASH, /keeps its term/, /started no election/],
  // The log must not fit into one append.
  [
    "previous-term-is-current",
    { ...CRASH, requests: 300, max_packets: 20_000 },
    /prevLogIndex and prevLogTerm don't describe/,
  ],
  ["followers-respond", {}, /A follower applies entries without responding/],
  ["waits-for-heartbeat", {}, /waits for a timer or a heartbeat/],
  ["majority-of-living", THREE_CRASHES, /only a minority has confirmed/],
];

for (const [mistake, name, says, omits] of STEP_CASES) {
  test(`${mistake}: the step ${name} names the fix`, () => {
    const step = stepNamed(name);
    const { verdict, decidingAttempt } = runStep(step, () => variationOf(MISTAKES[mistake]), { seed: 1 });
    const attempt = { ...decidingAttempt, directory: "runs", durationMs: 0 };
    const lines = explanationLines({ ...step, verdict, attempt, otherAttempts: [], replay: "again" }, []);
    assertAdvice(lines.join(" "), says, omits);
  });
}

for (const [mistake, settings, says, omits] of RUN_CASES) {
  test(`${mistake}: the diagnosis of a run names the mistake`, () => {
    const benchmarks = { failures: [0, 1, 2], duplicates: [0, 2, 5], median_latency: [0.001, 0.04, 0.1] };
    const workload = { replicas: 5, start_wait: 4, lifetime: 10, requests: 80, mix: 0.3, tests: { benchmarks } };
    const parsed = parseConfig(configText({ ...workload, max_packets: 5_000, ...settings }), { file: "test.json" });
    assert.ok(parsed.ok, JSON.stringify(parsed));
    const { config } = parsed;
    const recording = new Recording({ skipsRetries: true });
    recording.add(runEventOf(config, { seed: "1", producer: "test" }));
    // With a faster network, redirect loops would dominate the running time.
    const hop = { base: 5, jitter: 1 };
    runVirtually({
      config,
      seed: "1",
      ...variationOf(MISTAKES[mistake]),
      hop,
      observe: (event) => recording.add(event),
    });
    assertAdvice(
      diagnose(recording)
        .causes.map(({ text }) => text)
        .join(" "),
      says,
      omits,
    );
  });
}

function assertAdvice(text: string, says: RegExp, omits: RegExp | undefined): void {
  const unwrapped = text.replaceAll(/\s+/g, " ");
  assert.match(unwrapped, says);
  if (omits !== undefined) assert.doesNotMatch(unwrapped, omits);
}
