// docs/reliability.md is computed from reports: parts add up to the whole, and the page shows what its reports hold.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { campaignsOf, campaignTable } from "../../scripts/reliability-table.ts";
import type { CampaignReport } from "../../src/lab/campaign/report.ts";
import { NO_TOTALS, Tally } from "../../src/lab/campaign/tally.ts";

/** The report of a campaign over `from` .. `to`, with made-up runs; seed 13 violates a rule. */
function report({ from, to, commit = "0123456789ab" }: { from: number; to: number; commit?: string }): CampaignReport {
  const tally = new Tally({ counters: ["elections won", "torn tails cut off"] });
  for (let seed = from; seed <= to; seed++) {
    const sound = {
      virtualMs: 36_000 + seed,
      safetyMs: 20_000 + seed,
      events: 100,
      operations: 200 + seed,
      coverage: { "elections won": 2, [`seed ${seed % 2}`]: 1 },
      traceHash: `${seed}`,
      recovery: { probeAfterMs: seed * 10, convergedAfterMs: seed * 20 },
    };
    const failure = { oracle: "ghost", rule: "R0", detail: "made up" };
    tally.add({ seed: `${seed}`, config: 0 }, { report: seed === 13 ? { ...sound, failure } : sound, busyMs: 50 });
  }
  return {
    format: "keelson-simulation-report",
    version: 1,
    passed: tally.totals.failing === 0,
    interrupted: false,
    command: `keelson simulate --seeds ${from}..${to}`,
    provenance: { version: "1.2.3", commit, node: "v24.0.0", platform: "linux x64", cores: 2 },
    startedAt: "2026-01-01T00:00:00.000Z",
    wallMs: (to - from + 1) * 25,
    job: { kind: "cluster", twice: false },
    seeds: [{ from, to }],
    totals: tally.totals,
    figures: { virtualHours: 0, timesRealTime: 0, timesRealTimePerCore: 0, eventsPerSecond: 0, runsPerSecond: 0 },
  };
}

function campaigns(reports: readonly CampaignReport[]): readonly CampaignReport[] {
  return campaignsOf(reports.map((one, at) => ({ file: `${at}.json`, report: one })));
}

test("the parts of a campaign add up to what it would have been in one", () => {
  const [parts, none] = campaigns([report({ from: 5, to: 20 }), report({ from: 1, to: 4 })]);
  const [whole] = campaigns([report({ from: 1, to: 20 })]);
  assert.equal(none, undefined);
  assert.deepEqual(parts?.totals, whole?.totals);
  assert.deepEqual(parts?.seeds, [{ from: 1, to: 20 }]);
  assert.equal(parts?.wallMs, whole?.wallMs);
  assert.notDeepEqual(whole?.totals, NO_TOTALS);
});

test("a seed is never counted twice, and different code is never added up", () => {
  assert.throws(
    () => campaigns([report({ from: 1, to: 9 }), report({ from: 9, to: 10 })]),
    /0\.json and 1\.json both have seeds 9;/,
  );
  assert.equal(campaigns([report({ from: 1, to: 9 }), report({ from: 1, to: 9, commit: "other" })]).length, 2);
});

test("the table has each campaign's seeds and violations, and the situations that it never reached", () => {
  const [, , sound, failed] = campaignTable(
    campaigns([report({ from: 1, to: 12 }), report({ from: 13, to: 14, commit: "abcdef012345+" })]),
  ).split("\n");
  assert.equal(sound, "| `--seeds 1..12` | 0 | 0 | 2,478 | never reached: torn tails cut off | 0123456 |");
  assert.equal(failed, "| `--seeds 13..14` | 1 | 0 | 427 | never reached: torn tails cut off | abcdef0+ |");
});

test("docs/reliability.md shows what docs/reliability/ holds", () => {
  const script = fileURLToPath(new URL("../../scripts/reliability.ts", import.meta.url));
  const { status, stderr } = spawnSync(process.execPath, [script, "--check"], { encoding: "utf8" });
  assert.equal(status, 0, stderr);
});
