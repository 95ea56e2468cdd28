// Merges the reports of shards, or of campaigns over adjacent seed ranges, into one report.
import { assert } from "../../base/index.ts";
import { mergeError, type Provenance, type ReportFile, requireEveryShard, requireSameOrigin } from "../shards/index.ts";
import { buildCampaignReport, type CampaignReport, originOf } from "./report.ts";
import { formatSeedRange, SeedSet, seedsOfShard } from "./seed-ranges.ts";
import { addTotals } from "./tally.ts";

type Reports = readonly ReportFile<CampaignReport>[];

/**
 * Returns the report of the whole campaign. Throws ReportError unless the parts have the same code and settings, are
 * finished, and contain every seed exactly once.
 */
export function mergeReports(parts: Reports): CampaignReport {
  requireSameOrigin(parts.map(({ file, report }) => ({ file, ...originOf(report) })));
  requireEveryShard(parts.flatMap(progressOfShard));
  const interrupted = parts.find(({ report }) => report.interrupted);
  if (interrupted !== undefined)
    throw mergeError(`unfinished: ${interrupted.file} was interrupted; run it again with --resume`);
  const whole = addReports(parts);
  const [before, after] = whole.seeds;
  if (before === undefined || after === undefined) return whole;
  const missing = formatSeedRange({ from: before.to + 1, to: after.from - 1 });
  throw mergeError(`gap: seeds ${missing} are missing; include their report`);
}

/**
 * The sum of reports of the same job and code, in any order; their seeds may have gaps. Throws ReportError if two share
 * a seed. Wall times add up, as they do in a resumed campaign, so the rates are those of an average machine.
 */
function addReports(parts: Reports): CampaignReport {
  const reports = parts.map(({ report }) => report);
  const [first] = reports;
  assert(first !== undefined, "there is a report");
  if (reports.length === 1 && first.shard === undefined) return first;
  const sum = {
    totals: reports.map(({ totals }) => totals).reduce(addTotals),
    done: disjointUnionOfSeeds(parts),
    partlyDone: [],
    wallMs: reports.reduce((total, { wallMs }) => total + wallMs, 0),
    isInterrupted: false,
    samples: parts.flatMap(requireSamples),
  };
  return buildCampaignReport(sum, {
    command: first.command,
    provenance: reports.map(({ provenance }) => provenance).reduce(mergeProvenance),
    job: first.job,
    startedAt: reports.map(({ startedAt }) => startedAt).sort()[0] ?? first.startedAt,
  });
}

function progressOfShard({ file, report: { shard, seeds, job, totals } }: Reports[number]) {
  if (shard === undefined) return [];
  const share = seedsOfShard(shard.seeds, shard);
  const runsPerSeed = job.configs?.length ?? 1;
  const done = new SeedSet(seeds);
  if (done.countIn(share) !== done.size)
    throw mergeError(`overlap: ${file} has seeds of another shard: ${done}; run it again, without --resume`);
  if (totals.runs !== done.size * runsPerSeed + (shard.partlyDone?.length ?? 0))
    throw mergeError(`${file} is damaged: its ${totals.runs} runs don't match its seeds`);
  return { file, shard, runs: totals.runs, runsDue: (share.to - share.from + 1) * runsPerSeed };
}

function disjointUnionOfSeeds(parts: Reports): SeedSet {
  const ranges = parts.flatMap(({ file, report }) => report.seeds.map((range) => ({ ...range, file })));
  ranges.sort((one, other) => one.from - other.from);
  for (const [at, { from, to, file }] of ranges.entries()) {
    const before = ranges[at - 1];
    if (before === undefined || before.to < from) continue;
    const shared = formatSeedRange({ from, to: Math.min(to, before.to) });
    throw mergeError(`overlap: ${before.file} and ${file} both have seeds ${shared}; include each seed once`);
  }
  return new SeedSet(ranges);
}

/** Returns a course report's per-run samples, which only shards store. Merging recomputes the quantiles from them. */
function requireSamples({ file, report: { job, shard } }: Reports[number]) {
  if (job.kind !== "course") return [];
  if (shard?.samples !== undefined) return shard.samples;
  throw mergeError(`${file} lacks the per-run results that merging needs; run the seeds again with --shard`);
}

function mergeProvenance(one: Provenance, other: Provenance): Provenance {
  const platforms = new Set([one, other].flatMap(({ platform }) => platform.split(", ")));
  return { ...one, platform: [...platforms].sort().join(", "), cores: Math.max(one.cores, other.cores) };
}
