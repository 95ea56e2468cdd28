// Tests the layout and numbers of the terminal reports, using fixed results.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { FAILED, PASSED, STATISTICS } from "../../../test/course/report/results.ts";
import type { RunResult, RunVerdict, Score } from "../runner/result/result.ts";
import { formatRun, formatSummary, summarize, wilsonInterval } from "./index.ts";

const SEED = Number(process.env["KEELSON_SEED"] ?? 20260718);

test("formatRun prints statistics, scores, checks, verdicts and the replay command", () => {
  assert.equal(
    formatRun(FAILED, { colors: false }),
    `crash-3  seed 43  FAILED  37.0 s  ./3700kvstore
┌─────────────────────────────────────┬─────────────────────┐
│ statistics                          │                     │
├─────────────────────────────────────┼─────────────────────┤
│ leaders seen                        │ 0002 0001           │
│ replicas died / killed / restarted  │ 0 / 1 / 0           │
│ messages sent                       │ 1972                │
│ messages dropped / blocked          │ 3 / 0               │
│ bytes between replicas              │ 123456              │
│ messages by type                    │ 1000 append         │
│                                     │ 960 append-response │
│                                     │ 12 vote             │
│ lost: random / partition / dst down │ 1 / 2 / 3           │
│ messages duplicated / reordered     │ 0 / 0               │
│ client gets / puts                  │ 80 / 320            │
│ gets skipped (no prior put)         │ 1                   │
│ incorrect messages (wrong gets)     │ 0 (0)               │
│ duplicate responses                 │ 12                  │
│ unanswered gets / puts              │ 0 / 1               │
│ failed gets / puts                  │ 0 / 0               │
│ redirects                           │ 4                   │
│ hop latency ms: mean / median / p99 │ 2.50 / 1.82 / 24.20 │
│ end-to-end ms: mean / median / p99  │ 3.50 / 1.90 / 124   │
└─────────────────────────────────────┴─────────────────────┘
┌────────────┬───────┬──────┬─────────────┬────────────┬───────────────┐
│ score      │ value │ tier │ bonus below │ full below │ partial below │
├────────────┼───────┼──────┼─────────────┼────────────┼───────────────┤
│ messages   │ 2501  │ full │ 2000        │ 4000       │ 5000          │
│ failures   │ 0     │ full │ 0           │ 2          │ 5             │
│ duplicates │ 12    │ none │ 0           │ 2          │ 10            │
│ hop ms     │ 1.82  │ full │ 0.2         │ 5          │ 50            │
└────────────┴───────┴──────┴─────────────┴────────────┴───────────────┘
┌───────────────────┬────────┬─────────────────────────────────────────────┐
│ check             │        │ detail                                      │
├───────────────────┼────────┼─────────────────────────────────────────────┤
│ incorrect answers │ ok     │ 0 of at most 0                              │
│ linearizable      │ FAILED │ key "K": get("K") -> "stale" by 0015 cannot │
│                   │        │ be placed                                   │
│                   │        │ second line                                 │
│ replicas died     │ FAILED │ 1 of at most 0                              │
└───────────────────┴────────┴─────────────────────────────────────────────┘
failure 0003 at 5.123 s: exit status 1 (2 times)
warning at 0.000 s: unused setting
what failed:
- 0003 exited with status 1.
- A get returned a stale value.
why:
1. 0003 crashed at 5.1 s: KeyError
   Guess: a missing key
2. 2 of 2 unanswered puts went to 0003
see: keelson course log runs/43 --from 4.6 --to 5.2 --replica 0003
logs: runs/43
again: keelson course configs/crash-3.json --seed 43`,
  );
});

test("formatSummary prints one row per config, the failed seeds and deduplicated warnings", () => {
  const simple: RunResult = { ...PASSED, config: "simple-1" };
  assert.equal(
    formatSummary([PASSED, simple, FAILED], { colors: false }),
    `┌──────────┬────────┬───────────┬─────────────┬──────────┬────────────┬───────────┬────────┐
│ config   │ passed │ 95 % CI   │ messages    │ failures │ duplicates │ hop ms    │ e2e ms │
├──────────┼────────┼───────────┼─────────────┼──────────┼────────────┼───────────┼────────┤
│ crash-3  │ 1/2    │ 9..91 %   │ 2236.5 full │ 0 full   │ 12 none    │ 1.82 full │ 1.90   │
│ simple-1 │ 1/1    │ 21..100 % │ 1972 bonus  │ 0 full   │ 12 none    │ 1.82 full │ 1.90   │
└──────────┴────────┴───────────┴─────────────┴──────────┴────────────┴───────────┴────────┘
2 of 3 runs passed. The table shows mean counts, median latencies and the worst tiers.
failed crash-3 seed 43
  - 0003 exited with status 1.
  - A get returned a stale value.
  why: 0003 crashed at 5.1 s: KeyError
       Guess: a missing key
  again: keelson course configs/crash-3.json --seed 43
warning crash-3 in 1 of 2 runs, first seed 43: unused setting`,
  );
});

test("formatSummary aligns the columns of configs that have different metrics", () => {
  const unscored: RunResult = { ...PASSED, config: "own", scores: PASSED.scores.slice(1, 2) };
  const rows = formatSummary([unscored, PASSED], { colors: false }).split("\n");
  assert.deepEqual(cellsOf(rows[3]), ["own", "1/1", "21..100 %", "-", "0 full", "-", "-", "1.90"]);
  assert.deepEqual(cellsOf(rows[4]), [
    "crash-3",
    "1/1",
    "21..100 %",
    "1972 bonus",
    "0 full",
    "12 none",
    "1.82 full",
    "1.90",
  ]);
});

function cellsOf(row = ""): string[] {
  return row
    .split("│")
    .slice(1, -1)
    .map((cell) => cell.trim());
}

test("formatRun fits 80 columns despite long or unprintable replica output", () => {
  const hostile: RunResult = {
    ...FAILED,
    checks: [{ name: "linearizable", passed: false, detail: `${"x".repeat(300)} \u001b[2J` }],
    statistics: { ...STATISTICS, messagesByType: { ["\u001b[31m".repeat(30)]: 1, a: 2, b: 3, c: 4, d: 5, e: 6, f: 7 } },
  };
  const text = formatRun(hostile, { colors: false });
  assert.ok(text.split("\n").every((line) => line.length <= 80));
  assert.ok(!text.includes("\u001b"));
  assert.match(text, /1 other types/);
});

test("formatRun uses colours only when they are enabled", () => {
  const colored = formatRun(FAILED, { colors: true });
  assert.ok(colored.includes("\u001b[31mFAILED\u001b[0m"));
  assert.equal(colored.replaceAll(/.\[\d+m/g, ""), formatRun(FAILED, { colors: false }));
});

test("formatRun prints a dash for a missing measurement", () => {
  const nothing = { count: 0, mean: undefined, median: undefined, p99: undefined, max: undefined };
  const scored: Score = { ...(PASSED.scores[3] as Score), value: undefined, tier: "none" };
  const silent: RunResult = {
    ...PASSED,
    scores: [scored],
    statistics: { ...STATISTICS, leaders: [], hopLatency: nothing, endToEndLatency: nothing, messagesByType: {} },
  };
  const text = formatRun(silent, { colors: false });
  assert.match(text, /leaders seen +│ - /);
  assert.match(text, /hop latency ms: mean \/ median \/ p99 │ - \/ - \/ - /);
  assert.match(text, /hop ms │ - +│ none/);
  assert.equal(summarize([silent])[0]?.metrics[0]?.value, undefined);
});

test("formatSummary merges duplicate-response warnings across runs", () => {
  const duplicate = (replica: string): RunVerdict => ({
    severity: "warning",
    code: "duplicate-answer",
    replica,
    at: 1,
    text: "sent a duplicate answer",
    times: 3,
  });
  const runs = [
    { ...PASSED, seed: "1" },
    { ...PASSED, seed: "2", verdicts: [duplicate("0003"), duplicate("0004")] },
    { ...PASSED, seed: "3", verdicts: [duplicate("0001")] },
  ];
  const warnings = formatSummary(runs, { colors: false })
    .split("\n")
    .filter((line) => line.startsWith("warning"));
  assert.deepEqual(warnings, ["warning crash-3 in 2 of 3 runs, first seed 2: 0003 sent a duplicate answer"]);
});

test("wilsonInterval matches published values", () => {
  const rounded = (successes: number, trials: number): readonly number[] => {
    const { low, high } = wilsonInterval({ successes, trials });
    return [low, high].map((share) => Math.round(share * 1000) / 1000);
  };
  assert.deepEqual(rounded(10, 10), [0.722, 1]);
  assert.deepEqual(rounded(0, 10), [0, 0.278]);
  assert.deepEqual(rounded(81, 263), [0.255, 0.366]);
  assert.deepEqual(rounded(0, 0), [0, 1]);
});

test("wilsonInterval contains the observed rate and narrows with more trials", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 1000 }), fc.double({ min: 0, max: 1, noNaN: true }), (trials, share) => {
      const successes = Math.round(trials * share);
      const few = wilsonInterval({ successes, trials });
      const many = wilsonInterval({ successes: successes * 10, trials: trials * 10 });
      assert.ok(0 <= few.low && few.low <= successes / trials + 1e-9);
      assert.ok(successes / trials - 1e-9 <= few.high && few.high <= 1);
      assert.ok(many.high - many.low < few.high - few.low);
    }),
    { seed: SEED },
  );
});

test("a summary has the mean of counts, the median of latencies, the worst tier and the failed seeds", () => {
  const runs = [1, 2, 9].map((factor, index) => ({
    ...PASSED,
    seed: String(index),
    scores: [
      { ...(PASSED.scores[0] as Score), value: factor * 100 },
      { ...(PASSED.scores[3] as Score), value: factor / 1000 },
    ],
  }));
  const [summary] = summarize([...runs, { ...FAILED, scores: [] }]);
  assert.deepEqual(
    summary?.metrics.map(({ value, worstTier }) => [value, worstTier]),
    [
      [400, "bonus"],
      [0.002, "full"],
    ],
  );
  assert.equal(summary?.runs, 4);
  assert.deepEqual(
    summary?.failed.map(({ seed, replay }) => [seed, replay]),
    [["43", FAILED.replay]],
  );
});
