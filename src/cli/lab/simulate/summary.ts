// Formats the report of a batch of seeds for the terminal.

import { shellWords } from "../../../base/index.ts";
import { formatDistributions } from "../../../course/distribution/index.ts";
import {
  type CampaignReport,
  type FailedSeed,
  formatSeedRange,
  type Histogram,
  quantileOfHistogram,
  type ReportedJob,
} from "../../../lab/campaign/index.ts";
import { formatShard } from "../../../lab/shards/index.ts";
import { unwantedSituations } from "../../../lab/simulator/index.ts";
import { type Paint, paintFor } from "../../../platform/terminal/index.ts";
import { counterLabel } from "./counter-labels.ts";
import { formatElapsed } from "./progress.ts";
import { ruleMeaningLines } from "./rule-meaning.ts";

/** More failing seeds than this are only counted. */
const FAILURES_SHOWN = 20;

/** The style of a summary, and the program's name in its commands. */
export interface SummaryOptions {
  readonly colors: boolean;
  readonly program: string;
}

/** Adds the job's settings that a replay command needs. */
export interface FailureOptions extends SummaryOptions {
  readonly job: Pick<ReportedJob, "kind" | "replicas" | "twice">;
}

/** Formats a batch's report as text, without a final newline. */
export function formatCampaign(report: CampaignReport, summaryOptions: SummaryOptions): string {
  const paint = paintFor(summaryOptions);
  const { distributions, job } = report;
  const options = { ...summaryOptions, job };
  if (distributions === undefined) {
    return [
      headline(report, paint),
      ...statisticsLines(report),
      ...coverageLines(report, paint),
      ...failureLines(report, options),
      // The counters can fill more than a screen. The headline stays first, because scripts read it there.
      `result: ${verdict(report, paint)}`,
    ].join("\n");
  }
  const replay = (config: string, seed: string) => {
    const path = job.configs?.[job.configContents?.findIndex(({ name }) => name === config) ?? -1];
    return replayCommand(options, { seed, config: path ?? config });
  };
  const simulatorFailures = report.totals.failures.filter(({ oracle }) => oracle !== "checks");
  return [
    formatDistributions(distributions, { ...options, replay }),
    "",
    headline(report, paint),
    "Latencies are in virtual time: each hop to or from the simulator takes 0.1 to 0.12 ms, and computation takes no time.",
    ...simulatorFailures.map((failed) => formatFailure(failed, options)),
  ].join("\n");
}

/** The command that runs one seed of a job again. */
function replayCommand(
  { program, job }: Pick<FailureOptions, "program" | "job">,
  { seed, config }: { readonly seed: string; readonly config?: string | undefined },
): string {
  const replicas = job.kind !== "course" && job.replicas !== undefined ? ["--replicas", String(job.replicas)] : [];
  const system = job.kind === "cluster" || job.kind === "course" ? [] : ["--system", job.kind];
  const words = [
    "simulate",
    ...(config === undefined ? [] : ["--config", config]),
    "--seed",
    seed,
    ...system,
    ...replicas,
  ];
  return `${program} ${shellWords([...words, ...(job.twice ? ["--twice"] : [])])}`;
}

/** Formats a failing seed: the rule, the detail, the meaning of the rule, and the commands that replay the seed. */
export function formatFailure(failed: FailedSeed, { colors, program, job }: FailureOptions): string {
  const { seed, config, oracle, rule, detail, at } = failed;
  const paint = paintFor({ colors });
  const when = at === undefined ? "" : ` at ${(at / 1000).toFixed(3)} s of virtual time`;
  const where = config === undefined ? "" : ` of ${config}`;
  return [
    `${paint("bad", "failed")} seed ${seed}${where}: ${oracle}: ${rule}${when}`,
    ...detail.split("\n").map((line) => `  ${line}`),
    ...ruleMeaningLines(rule),
    `  again:  ${replayCommand({ program, job }, { seed, config })}`,
    `  look:   ${replayCommand({ program, job: { ...job, twice: false } }, { seed, config })} --view`,
  ].join("\n");
}

function headline(report: CampaignReport, paint: Paint): string {
  const { seeds, wallMs, provenance, shard } = report;
  const seedsText = seeds.length === 0 ? "no seeds" : `seeds ${seeds.slice(0, 5).map(formatSeedRange).join(", ")}`;
  const build = provenance.commit ?? `keelson ${provenance.version}`;
  const shardPrefix = shard === undefined ? "" : `shard ${formatShard(shard)}, `;
  return `${shardPrefix}${seedsText}: ${verdict(report, paint)}, in ${formatElapsed(wallMs)} (${build}, Node ${provenance.node})`;
}

function verdict({ totals: { runs, failing }, interrupted, job }: CampaignReport, paint: Paint): string {
  const outcome = failing === 0 ? paint("good", "none failed") : paint("bad", `${failing} FAILED`);
  const interruptedText = interrupted ? `${paint("fair", "interrupted")}, ` : "";
  const twice = job.twice ? ", each executed twice" : "";
  return `${interruptedText}${formatCount(runs)} runs${twice}, ${outcome}`;
}

function statisticsLines({ totals, figures, wallMs, job }: CampaignReport): readonly string[] {
  const perHour = wallMs === 0 ? 0 : figures.virtualHours / (wallMs / 3_600_000);
  const digest = `${totals.traceDigest}, identical for these seeds on any machine`;
  return [
    `  virtual time  ${figures.virtualHours.toFixed(2)} h: ${formatCount(perHour)} virtual hours per hour, ${formatCount(figures.timesRealTimePerCore)} times real time per core`,
    `  events        ${formatCount(totals.events)}: ${formatCount(figures.eventsPerSecond)} a second`,
    `  operations    ${operationsText(totals, job)}`,
    ...minimumLines(totals),
    ...recoveryLines(totals),
    `  trace digest  ${digest}`,
    ...(job.twice
      ? [`  determinism   ${formatCount(totals.runs - totals.failing)} pairs of executions with equal traces`]
      : []),
  ];
}

function operationsText({ operations, answered }: CampaignReport["totals"], { kind }: CampaignReport["job"]): string {
  if (answered === undefined)
    return `${formatCount(operations)} ${kind === "full" ? "answered and checked" : "checked"}`;
  const percent = Math.floor((100 * answered) / Math.max(1, operations));
  return `${formatCount(answered)} of ${formatCount(operations)} answered (${percent} %)`;
}

function minimumLines({ leastSafetyMs, leastOperations, leastAnswered }: CampaignReport["totals"]): readonly string[] {
  if (leastSafetyMs === undefined || leastOperations === undefined) return [];
  const load = leastAnswered === undefined ? `${leastOperations} operations` : `${leastAnswered} answers`;
  return [`  each seed     at least ${load}, and ${(leastSafetyMs / 1000).toFixed(1)} s under faults, then healing`];
}

function recoveryLines({ firstWrite, converged }: CampaignReport["totals"]): readonly string[] {
  const formatQuantiles = (histogram: Histogram) => {
    const [median, p99, max] = [0.5, 0.99, 1].map((quantile) =>
      formatCount(quantileOfHistogram(histogram, quantile) ?? 0),
    );
    return `median ${median}, p99 ${p99}, longest ${max} ms`;
  };
  if (quantileOfHistogram(converged, 1) === undefined) return [];
  return [
    `  after healing first write: ${formatQuantiles(firstWrite)}`,
    `                all agree:   ${formatQuantiles(converged)}`,
  ];
}

/** Counters with a group, such as "[auto mode] runs", follow the others. Counters that are zero come last, where they are noticed. */
function coverageLines({ totals }: CampaignReport, paint: Paint): readonly string[] {
  const counters = Object.entries(totals.coverage);
  const line = ([name, times]: readonly [string, number]) =>
    `${formatCount(times).padStart(15)}  ${counterLabel(name)}`;
  const unreached = counters.filter(([name, times]) => times === 0 && !unwantedSituations.some((one) => one === name));
  const reached = counters.filter(([name, times]) => times > 0 && !name.startsWith("["));
  // A run adds such a counter only if it reaches the situation, so their order depends on the seeds.
  const grouped = counters.filter(([name]) => name.startsWith("[")).sort(([one], [other]) => (one < other ? -1 : 1));
  return [
    "reached, in all runs together:",
    ...reached.map(line),
    ...grouped.map(line),
    ...(unreached.length === 0 ? [] : [paint("fair", "never reached, and therefore untested:")]),
    ...unreached.map((counter) => paint("fair", line(counter))),
  ];
}

function failureLines({ totals }: CampaignReport, options: FailureOptions): readonly string[] {
  const shown = totals.failures.slice(0, FAILURES_SHOWN);
  const more = totals.failing - shown.length;
  return [
    ...shown.map((failed) => formatFailure(failed, options)),
    ...(more > 0 ? [`${formatCount(more)} more failed; a report (--report FILE) names the first 1,000`] : []),
  ];
}

function formatCount(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}
