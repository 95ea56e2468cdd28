// Tests that shard reports merge into the report of an unsharded run, for any seeds, shard count and order, and that
// incompatible reports are rejected.
import "../../support/seeded-properties.ts";
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import * as fc from "fast-check";
import { Prng } from "../../../src/base/index.ts";
import { loadConfigs } from "../../../src/cli/course/course-configs.ts";
import { formatCampaign } from "../../../src/cli/lab/simulate/summary.ts";
import {
  asCampaignReport,
  buildCampaignReport,
  Campaign,
  type CampaignReport,
  type CampaignState,
  type Job,
  mergeReports,
  reportedJob,
  resumeStateOf,
  SEED_MAX,
  type SeedRange,
  seedsOfShard,
} from "../../../src/lab/campaign/index.ts";
import { SeedSet } from "../../../src/lab/campaign/seed-ranges.ts";
import { Tally } from "../../../src/lab/campaign/tally.ts";
import { type Provenance, readReportFile, type Shard } from "../../../src/lab/shards/index.ts";
import { ROOT } from "../../support/repository.ts";
import { fakeRun } from "./fake-runs.ts";
import { reportWithoutMachines, summaryWithoutMachines } from "./without-machines.ts";

const CORE: Job = { kind: "cluster", twice: false };
const CONFIGS: Job = { kind: "course", configs: loadConfigs(["simple-2", "crash-1", "simple-1"]), twice: false };
const JOBS: readonly Job[] = [CORE, { kind: "members", twice: true, replicas: 3 }, CONFIGS];
const PROVENANCE: Provenance = { version: "1.0.0", build: "aaaa", node: "v24.0.0", platform: "linux x64", cores: 2 };

interface Plan {
  readonly job: Job;
  readonly seeds: SeedRange;
  readonly shard?: Shard;
}

/** The report as another process would read it. */
function written(state: CampaignState, { job, seeds, shard }: Plan): CampaignReport {
  const report = buildCampaignReport(state, {
    command: "",
    provenance: PROVENANCE,
    job: reportedJob(job),
    startedAt: "2026-01-01T00:00:00.000Z",
    ...(shard && { shard: { ...shard, seeds, limitSeconds: 300 } }),
  });
  return asCampaignReport({ file: "", report: JSON.parse(JSON.stringify(report)) }).report;
}

function seedsOf({ seeds, shard }: Plan): SeedRange {
  return shard === undefined ? seeds : seedsOfShard(seeds, shard);
}

/** The report of a seed batch whose runs finish in a random order. */
function tallied(plan: Plan, order = new Prng(1)): CampaignReport {
  const { job } = plan;
  const { from, to } = seedsOf(plan);
  const paths = job.kind === "course" ? job.configs.map((loaded) => loaded.path) : [undefined];
  const seeds = Array.from({ length: to - from + 1 }, (_, at) => String(from + at));
  const tally = new Tally({ counters: ["never reached"] });
  for (const task of order.shuffle(seeds.flatMap((seed) => paths.map((_, config) => ({ seed, config }))))) {
    const config = paths[task.config];
    tally.add(task, { report: fakeRun(job, task), busyMs: order.float(), ...(config !== undefined && { config }) });
  }
  const done = new SeedSet(from > to ? [] : [{ from, to }]);
  const { totals, samples } = tally;
  return written({ totals, samples, done, partlyDone: [], wallMs: 1_000, isInterrupted: false }, plan);
}

/** Runs a seed batch in a worker process. With `isCut`, it stops at its first failure, as if it had been killed. */
async function executed(
  plan: Plan,
  { earlier, isCut = false }: { earlier?: CampaignReport; isCut?: boolean } = {},
): Promise<CampaignReport> {
  const campaign = new Campaign({
    job: plan.job,
    seeds: seedsOf(plan),
    jobs: 1,
    taskLimitMs: 60_000,
    stopOnFailure: isCut,
    ...(earlier && { earlier: resumeStateOf(earlier) }),
    onFailure: () => {},
    program: path.join(import.meta.dirname, "fake-worker.ts"),
  });
  return written(await campaign.run(), plan);
}

function shardsOf(plan: Plan, count: number): Plan[] {
  return Array.from({ length: count }, (_, at) => ({ ...plan, shard: { index: at + 1, count } }));
}

function merged(reports: readonly CampaignReport[]): CampaignReport {
  return mergeReports(reports.map((report, at) => ({ file: `${"abcdefgh"[at]}.json`, report })));
}

function assertSame(actual: CampaignReport, single: CampaignReport): void {
  assert.equal(reportWithoutMachines(actual), reportWithoutMachines(single));
  const summary = (report: CampaignReport) =>
    summaryWithoutMachines(formatCampaign(report, { colors: false, program: "keelson" }));
  assert.equal(summary(actual), summary(single));
}

function plans(sizeMax: number): fc.Arbitrary<Plan> {
  const from = fc.oneof(fc.nat(120), fc.constant(SEED_MAX - sizeMax));
  return fc
    .tuple(fc.constantFrom(...JOBS), from, fc.nat(sizeMax - 1))
    .map(([job, first, more]) => ({ job, seeds: { from: first, to: first + more } }));
}

test("any number of shards, run and merged in any order, give the report and summary of a single run", async () => {
  const property = fc.property(plans(40), fc.integer({ min: 1, max: 50 }), fc.nat(), (plan, count, seed) => {
    const order = new Prng(seed);
    const shards = shardsOf(plan, count).map((shard) => tallied(shard, order));
    assertSame(merged(order.shuffle(shards)), tallied(plan, order));
  });
  await fc.assert(property, { numRuns: 100 });
});

test("interrupted and resumed shards merge exactly, even if interrupted between the configs of one seed", async () => {
  const property = fc.property(plans(12), fc.integer({ min: 1, max: 3 }), async (plan, count) => {
    const resumed = async (shard: Plan) => executed(shard, { earlier: await executed(shard, { isCut: true }) });
    assertSame(merged(await Promise.all(shardsOf(plan, count).map(resumed))), await executed(plan));
  });
  const plan = { job: CONFIGS, seeds: { from: 1, to: 4 } };
  const cut = await executed({ ...plan, shard: { index: 1, count: 1 } }, { isCut: true });
  assert.notDeepEqual(cut.shard?.partlyDone, [], "the example is cut within a seed");
  await fc.assert(property, { numRuns: 3, examples: [[plan, 1]] });
});

test("a merged report keeps the 1,000 failures with the lowest seeds", () => {
  const plan = { job: CORE, seeds: { from: 1, to: 2_200 } };
  const whole = merged(
    shardsOf(plan, 3)
      .map((shard) => tallied(shard))
      .reverse(),
  );
  const seeds = Array.from({ length: 2_200 }, (_, at) => String(at + 1));
  const failing = seeds.filter((seed) => fakeRun(CORE, { seed, config: 0 }).failure !== undefined);
  assert.ok(failing.length > 1_000);
  assert.equal(whole.totals.failing, failing.length);
  assert.deepEqual(
    whole.totals.failures.map(({ seed }) => seed),
    failing.slice(0, 1_000),
  );
  assertSame(whole, tallied(plan));
});

const PLAN: Plan = { job: CORE, seeds: { from: 1, to: 9 } };
const third = (index: number, plan = PLAN) => tallied({ ...plan, shard: { index, count: 3 } });
const [A, B, C] = [third(1), third(2), third(3)];
const on = (provenance: Partial<Provenance>) => ({ ...C, provenance: { ...PROVENANCE, ...provenance } });
const unsharded = (from: number, to: number, job: Job = CORE) => tallied({ job, seeds: { from, to } });

test("a merged report sums the durations, keeps the earliest start and lists every platform", () => {
  const other = { ...on({ platform: "darwin arm64", cores: 8 }), wallMs: 500, startedAt: "2025-12-31T00:00:00.000Z" };
  const { wallMs, startedAt, provenance, figures } = merged([A, other, B]);
  assert.deepEqual([wallMs, startedAt, figures.runsPerSecond], [2_500, other.startedAt, 9 / 2.5]);
  assert.deepEqual(provenance, { ...PROVENANCE, platform: "darwin arm64, linux x64", cores: 8 });
});

test("reports of adjacent seed ranges merge without --shard", () => {
  assertSame(merged([unsharded(5, 9), unsharded(1, 4)]), unsharded(1, 9));
});

const EDITED: Job = {
  ...CONFIGS,
  configs: CONFIGS.configs.map((one) => ({ ...one, config: { ...one.config, mix: 0.01 } })),
};

for (const [reports, message] of [
  [[A, C], /gap: shard 2\/3 is missing/],
  [[B], /gap: shards 1\/3, 3\/3 are missing/],
  [[tallied({ ...PLAN, shard: { index: 1, count: 99 } })], /gap: shards 2\/99, .*9\/99 and 90 more are missing/],
  [[unsharded(1, 3), unsharded(6, 9)], /gap: seeds 4\.\.5 are missing/],
  [[A, B, C, B], /overlap: b\.json and d\.json are both shard 2\/3/],
  [[A, B, { ...C, seeds: B.seeds }], /overlap: c\.json has seeds of another shard: 4\.\.6/],
  [[unsharded(1, 5), unsharded(4, 9)], /overlap: a\.json and b\.json both have seeds 4\.\.5/],
  [
    [A, B, { ...C, seeds: [{ from: 7, to: 8 }], totals: unsharded(7, 8).totals }],
    /unfinished: c\.json has 2 of the 3 runs of shard 3\/3/,
  ],
  [[{ ...unsharded(1, 4), interrupted: true }, unsharded(5, 9)], /unfinished: a\.json was interrupted/],
  [[A, B, { ...C, totals: unsharded(7, 8).totals }], /c\.json is damaged: its 2 runs don't match its seeds/],
  [
    [A, B, on({ version: "1.0.1" })],
    /mixed versions: a\.json is from keelson 1\.0\.0 .* c\.json is from keelson 1\.0\.1/,
  ],
  [[A, B, on({ build: "bbbb" })], /mixed versions: .*\(build aaaa\).*\(build bbbb\)/],
  [[A, B, on({ commit: "cccc" })], /mixed versions: .*\(commit cccc, build aaaa\)/],
  [[A, B, on({ node: "v26.0.0" })], /mixed versions: .*Node v26/],
  [
    [A, tallied({ ...PLAN, shard: { index: 2, count: 2 } })],
    /mixed settings: the number of shards is 3 in a\.json, but 2 in b\.json/,
  ],
  [[A, B, unsharded(7, 9)], /mixed settings: the number of shards is 3 in a\.json, but not set in c\.json/],
  [
    [A, B, third(3, { ...PLAN, seeds: { from: 1, to: 8 } })],
    /mixed settings: --seeds is 1\.\.9 in a\.json, but 1\.\.8/,
  ],
  [[A, B, third(3, { ...PLAN, job: { ...CORE, twice: true } })], /mixed settings: --twice is off in a\.json, but on/],
  [
    [A, B, third(3, { ...PLAN, job: { ...CORE, replicas: 5 } })],
    /mixed settings: --replicas is not set in a\.json, but 5/,
  ],
  [
    [A, B, third(3, { ...PLAN, job: { ...CORE, kind: "full" } })],
    /mixed settings: --system is core in a\.json, but full/,
  ],
  [
    [A, B, { ...C, shard: { index: 3, count: 3, seeds: PLAN.seeds, limitSeconds: 9 } }],
    /mixed settings: --limit is 300/,
  ],
  [
    [third(1, { ...PLAN, job: CONFIGS }), third(2, { ...PLAN, job: EDITED })],
    /mixed settings: the digest of config simple-2/,
  ],
  [[unsharded(1, 2, CONFIGS), unsharded(3, 4, CONFIGS)], /a\.json lacks the per-run results/],
] as const) {
  test(`merge rejects reports with the error: ${message.source.replaceAll("\\", "")}`, () => {
    assert.throws(() => merged(reports), { name: "ReportError", message });
  });
}

test("simulation reports from earlier releases can be read and merged", () => {
  const files = globSync(path.join(ROOT, "test/fixtures/releases/*/campaign-report.json"));
  assert.equal(files.length, 2);
  for (const file of files) {
    const part = asCampaignReport(readReportFile(file));
    assert.match(
      formatCampaign(mergeReports([part]), { colors: false, program: "keelson" }),
      /^seeds 1\.\.[\d,]+: [\d,]+ runs, .*none failed/,
    );
  }
});
