// The campaign report: one JSON file, written periodically and at the end, and read back to resume or merge. The types
// here define its format.
import {
  checkedReport,
  digestOf,
  hasContent,
  type Origin,
  type Provenance,
  ReportError,
  type ReportFile,
  readReportFile,
  requireResumable,
  type Shard,
} from "../shards/index.ts";
import type { CampaignState } from "./campaign.ts";
import { type ConfigDistribution, distributionsOf } from "./distribution.ts";
import { type Job, systemOfKind, type Task } from "./job.ts";
import { REPORT_FIELDS } from "./report-schema.ts";
import type { RunSample } from "./sample.ts";
import { formatSeedRange, type SeedRange, SeedSet } from "./seed-ranges.ts";
import type { Totals } from "./tally.ts";

export const CAMPAIGN_FORMAT = { format: "keelson-simulation-report", version: 1 } as const;

/** The whole report. Increment `version` when a field is removed or changes its meaning, but not for new fields. */
export interface CampaignReport {
  readonly format: "keelson-simulation-report";
  readonly version: 1;
  /** Whether no seed failed. */
  readonly passed: boolean;
  /** Whether the campaign stopped before all seeds had run, for a reason other than its time limit. */
  readonly interrupted: boolean;
  /** The command line that last wrote this report. */
  readonly command: string;
  readonly provenance: Provenance;
  /** The start time in ISO 8601. Resuming does not change it. */
  readonly startedAt: string;
  /** Wall time, summed over all parts of a resumed or merged campaign. */
  readonly wallMs: number;
  /** The settings that all seeds ran with. */
  readonly job: ReportedJob;
  /** The seeds that ran, as ranges without gaps. */
  readonly seeds: readonly SeedRange[];
  readonly totals: Totals;
  /** The throughput rates. The field name is part of the file format. */
  readonly figures: CampaignRates;
  /** One per config of a course job. */
  readonly distributions?: readonly ConfigDistribution[];
  /** Present if the report covers one shard. */
  readonly shard?: ReportedShard;
}

/** Identifies a shard and its campaign, and holds the additional data needed for resuming and merging. */
export interface ReportedShard extends Shard {
  /** The seeds of all shards. */
  readonly seeds: SeedRange;
  /** The time after which a run fails as hung. */
  readonly limitSeconds: number;
  /** Present for a course job, as in CampaignState. */
  readonly samples?: readonly RunSample[];
  readonly partlyDone?: readonly Task[];
}

/** A job without the contents of its configs. */
export interface ReportedJob {
  readonly kind: Job["kind"];
  readonly replicas?: number;
  readonly twice: boolean;
  /** The paths of a course job's configs. */
  readonly configs?: readonly string[];
  /** The name of each config, and a digest of its settings. Absent in release 0.1. */
  readonly configContents?: readonly { readonly name: string; readonly digest: string }[];
}

/** Rates that follow from the totals. */
export interface CampaignRates {
  readonly virtualHours: number;
  /** Virtual time per wall time of all workers together, and of one worker while it is busy. */
  readonly timesRealTime: number;
  readonly timesRealTimePerCore: number;
  readonly eventsPerSecond: number;
  readonly runsPerSecond: number;
}

/** Makes the report of a campaign. */
export function buildCampaignReport(
  state: CampaignState,
  { shard, ...origin }: Pick<CampaignReport, "command" | "provenance" | "startedAt" | "job" | "shard">,
): CampaignReport {
  const { totals, wallMs, done, partlyDone, isInterrupted } = state;
  // Runs finish in any order; the report lists configs in the requested order.
  const names = origin.job.configContents?.map(({ name }) => name) ?? [];
  const samples = state.samples.toSorted((one, other) => names.indexOf(one.config) - names.indexOf(other.config));
  return {
    ...CAMPAIGN_FORMAT,
    passed: totals.failing === 0,
    interrupted: isInterrupted,
    ...origin,
    wallMs: Math.round(wallMs),
    seeds: done.ranges,
    totals,
    figures: ratesOf(totals, wallMs),
    ...(samples.length > 0 && { distributions: distributionsOf(samples) }),
    ...(shard && { shard: origin.job.kind === "course" ? { ...shard, samples, partlyDone } : shard }),
  };
}

/** The rates of a campaign that took `wallMs`. */
function ratesOf({ virtualMs, busyMs, events, runs }: Totals, wallMs: number): CampaignRates {
  const ratio = (amount: number, divisor: number) => (divisor === 0 ? 0 : amount / divisor);
  return {
    virtualHours: virtualMs / 3_600_000,
    timesRealTime: ratio(virtualMs, wallMs),
    timesRealTimePerCore: ratio(virtualMs, busyMs),
    eventsPerSecond: ratio(events, wallMs / 1000),
    runsPerSecond: ratio(runs, wallMs / 1000),
  };
}

/** Converts a job to the form that reports store. */
export function reportedJob(job: Job): ReportedJob {
  const { kind, twice } = job;
  if (kind !== "course") return { kind, twice, ...(job.replicas !== undefined && { replicas: job.replicas }) };
  const configContents = job.configs.map(({ config }) => ({
    name: config.name,
    digest: digestOf([JSON.stringify(config)]),
  }));
  return { kind, twice, configs: job.configs.map(({ path }) => path), configContents };
}

/** The code and settings that determine a report's results. */
export function originOf({ provenance, job, shard }: Pick<CampaignReport, "provenance" | "job" | "shard">): Origin {
  const { kind, twice, replicas, configs, configContents = [] } = job;
  const settings = {
    ...(configs && { "--config": configs.join(" ") }),
    "--system": kind === "course" ? kind : systemOfKind(kind),
    "--twice": twice ? "on" : "off",
    ...(replicas !== undefined && { "--replicas": String(replicas) }),
    ...Object.fromEntries(configContents.map(({ name, digest }) => [`the digest of config ${name}`, digest])),
    ...(shard && { "--seeds": formatSeedRange(shard.seeds), "--limit": String(shard.limitSeconds) }),
  };
  return { provenance, settings, shard };
}

/**
 * Reads the report to resume from; undefined if there is none yet. Throws ReportError if its code, settings or shard
 * differ.
 */
export function readReportToResume(
  file: string,
  wanted: Pick<CampaignReport, "job" | "provenance" | "shard">,
): CampaignReport | undefined {
  if (!hasContent(file)) return undefined;
  const report = parseReport(file);
  requireResumable({ file, ...originOf(report) }, originOf(wanted));
  if (report.job.kind === "course" && report.shard === undefined)
    throw new ReportError("--resume: only a shard's report stores per-run results; start again with --shard 1/1");
  return report;
}

/** Throws ReportError if `file` holds an interrupted campaign, whose results a new report would discard. */
export function requireNoUnfinishedCampaign(file: string): void {
  if (!hasContent(file)) return;
  let report: CampaignReport;
  try {
    report = parseReport(file);
  } catch (error) {
    // A damaged report cannot be resumed.
    if (error instanceof ReportError) return;
    throw error;
  }
  const hasStoppedAsAsked = !report.passed && report.command.split(" ").includes("--stop-on-failure");
  if (!report.interrupted || hasStoppedAsAsked) return;
  const advice = "continue it with keelson simulate --resume, or delete the file";
  throw new ReportError(`--report ${file}: this would replace the report of an unfinished batch; ${advice}`);
}

/** The state to resume an earlier report from. */
export function resumeStateOf({ totals, seeds, wallMs, shard }: CampaignReport): CampaignState {
  const { samples = [], partlyDone = [] } = shard ?? {};
  return { totals, done: new SeedSet(seeds), partlyDone, wallMs, isInterrupted: true, samples };
}

/** Reads a campaign report. Throws ReportError if the file is not a valid report. */
export function parseReport(file: string): CampaignReport {
  return asCampaignReport(readReportFile(file)).report;
}

/** Checks that a file holds a campaign report. Throws ReportError. */
export function asCampaignReport(read: ReportFile): ReportFile<CampaignReport> {
  const { file, report } = checkedReport<CampaignReport>(read, { ...CAMPAIGN_FORMAT, fields: REPORT_FIELDS });
  return { file, report: report.provenance.build === undefined ? withAnswered(report) : report };
}

/** Fills in `totals.answered` for older reports, which store that number only as a coverage counter. */
function withAnswered(report: CampaignReport): CampaignReport {
  const answered = report.totals.answered ?? report.totals.coverage["operations answered"];
  return answered === undefined ? report : { ...report, totals: { ...report.totals, answered } };
}
