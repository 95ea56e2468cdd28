// The campaign report: one JSON file, written periodically and at the end, and read back to resume. The types here define its format.
import { existsSync, renameSync, statSync, writeFileSync } from "node:fs";
import { messageOf } from "../../base/index.ts";
import { type ConfigDistribution, distributionsOf } from "../../course/distribution/index.ts";
import { readTextFile } from "../../platform/input/index.ts";
import type { CampaignState } from "./campaign.ts";
import type { Job } from "./job.ts";
import type { Provenance } from "./provenance.ts";
import { type SeedRange, SeedSet } from "./seed-ranges.ts";
import type { Totals } from "./tally.ts";

/** The whole report. `version` grows when a field changes its meaning or goes; new fields alone do not change it. */
export interface CampaignReport {
  readonly format: "keelson-simulation-report";
  readonly version: 1;
  /** Whether no seed failed. */
  readonly passed: boolean;
  /** Whether it ended before all seeds had run, other than because its time was up. */
  readonly interrupted: boolean;
  /** The command line of the latest part. */
  readonly command: string;
  readonly provenance: Provenance;
  /** When the campaign began, in ISO 8601; a resumed one keeps it. */
  readonly startedAt: string;
  /** Wall time, summed over all parts of a resumed campaign. */
  readonly wallMs: number;
  /** What was run with every seed. */
  readonly job: ReportedJob;
  /** The seeds that ran, as ranges without gaps. */
  readonly seeds: readonly SeedRange[];
  readonly totals: Totals;
  /** The key is part of the format. */
  readonly figures: CampaignRates;
  /** One per config of a course job. */
  readonly distributions?: readonly ConfigDistribution[];
}

/** A job without the contents of its configs. */
export interface ReportedJob {
  readonly kind: Job["kind"];
  readonly replicas?: number;
  readonly twice: boolean;
  readonly configs?: readonly string[];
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

/** A report file that is unreadable, or belongs to another campaign. */
export class ReportError extends Error {
  override readonly name = "ReportError";
}

/** Makes the report of a campaign. */
export function reportOf(
  state: CampaignState,
  origin: Pick<CampaignReport, "command" | "provenance" | "startedAt" | "job">,
): CampaignReport {
  const { totals, wallMs, done, isInterrupted, samples } = state;
  return {
    format: "keelson-simulation-report",
    version: 1,
    passed: totals.failing === 0,
    interrupted: isInterrupted,
    ...origin,
    wallMs: Math.round(wallMs),
    seeds: done.ranges,
    totals,
    figures: ratesOf(totals, wallMs),
    ...(samples.length > 0 && { distributions: distributionsOf(samples) }),
  };
}

/** The rates of a campaign that took `wallMs`. */
export function ratesOf({ virtualMs, busyMs, events, runs }: Totals, wallMs: number): CampaignRates {
  const per = (amount: number, of: number) => (of === 0 ? 0 : amount / of);
  return {
    virtualHours: virtualMs / 3_600_000,
    timesRealTime: per(virtualMs, wallMs),
    timesRealTimePerCore: per(virtualMs, busyMs),
    eventsPerSecond: per(events, wallMs / 1000),
    runsPerSecond: per(runs, wallMs / 1000),
  };
}

/** A job as reports show it. */
export function reportedJob(job: Job): ReportedJob {
  const { kind, twice } = job;
  if (kind === "course") return { kind, twice, configs: job.configs.map(({ path }) => path) };
  return { kind, twice, ...(job.replicas !== undefined && { replicas: job.replicas }) };
}

/** Writes a report atomically: a reader finds either the old or the new one, complete. */
export function writeReport(file: string, report: CampaignReport): void {
  const unfinished = `${file}.part`;
  writeFileSync(unfinished, `${JSON.stringify(report, null, 2)}\n`);
  renameSync(unfinished, file);
}

/** Reads the report to resume from; undefined if there is none yet. Throws ReportError if its job, commit or Node version differs. */
export function readEarlier(
  file: string,
  wanted: Pick<CampaignReport, "job" | "provenance">,
): CampaignReport | undefined {
  if (!existsSync(file) || statSync(file).size === 0) return undefined;
  const report = parseReport(file);
  const { job, provenance } = report;
  if (JSON.stringify(job) !== JSON.stringify(wanted.job)) {
    throw new ReportError(`--resume: ${file} is of another campaign (${JSON.stringify(job)}); give another --report`);
  }
  if (job.kind === "course")
    throw new ReportError("--resume: a campaign of configs is short and starts anew; leave it out");
  const [then, now] = [codeOf(provenance), codeOf(wanted.provenance)];
  if (then !== now) throw new ReportError(`--resume: ${file} is of ${then}, this is ${now}; give another --report`);
  return report;
}

/** The state to resume an earlier report from. */
export function stateOf({ totals, seeds, wallMs }: CampaignReport): CampaignState {
  return { totals, done: new SeedSet(seeds), wallMs, isInterrupted: true, samples: [] };
}

function codeOf({ version, commit, node }: Provenance): string {
  return `keelson ${version}${commit === undefined ? "" : ` at commit ${commit}`} on Node ${node}`;
}

/** Reads a report; throws ReportError when the file holds none. */
export function parseReport(file: string): CampaignReport {
  let parsed: unknown;
  try {
    parsed = JSON.parse(readTextFile(file));
  } catch (error) {
    throw new ReportError(`cannot read ${file}: ${messageOf(error)}`);
  }
  if (isReport(parsed)) return withAnswered(parsed);
  throw new ReportError(`${file} is no report of a campaign, version 1`);
}

/** Earlier reports count the answers only in their coverage. */
function withAnswered(report: CampaignReport): CampaignReport {
  const answered = report.totals.answered ?? report.totals.coverage["operations answered"];
  return answered === undefined ? report : { ...report, totals: { ...report.totals, answered } };
}

/** The file is this program's own; its format and version vouch for the rest. */
function isReport(value: unknown): value is CampaignReport {
  if (typeof value !== "object" || value === null || !("format" in value) || !("version" in value)) return false;
  return value.format === "keelson-simulation-report" && value.version === 1;
}
