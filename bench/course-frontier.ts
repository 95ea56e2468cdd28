// The course replica's trade-off between messages and latency: variants of its settings over the same configs and seeds, in virtual time.
// Usage: node bench/course-frontier.ts [seeds per config, default 10]
import { readFileSync } from "node:fs";
import { quantile } from "../src/base/index.ts";
import { CourseReplica, courseSettings, type ReplicaSettings } from "../src/course/replica/index.ts";
import { parseConfig, type RunResult, runVirtually } from "../src/course/runner/index.ts";

const configs = ["simple-1", "simple-2", "unreliable-3", "crash-3", "crash-4", "partition-4", "advanced-3"];
const { raft } = courseSettings;
const withRaft = (changes: Partial<ReplicaSettings["raft"]>) => ({ ...courseSettings, raft: { ...raft, ...changes } });
const never = Number.MAX_SAFE_INTEGER;

/** The shipped settings, then each optimization turned off, then other values. */
const variants: readonly (readonly [string, ReplicaSettings])[] = [
  ["as shipped", courseSettings],
  ["appends to all four", withRaft({ replication: "eager" })],
  ["a read index for every get", withRaft({ leaseReads: false })],
  ["no search for a leader", { ...courseSettings, searchTimeoutMs: never }],
  ["short timeouts instead", withRaft({ electionTimeoutTicks: 30, heartbeatTicks: 14 })],
  ["no notice of answers", { ...courseSettings, noticeGapMs: never }],
  ["one notice under loss, too", { ...courseSettings, noticesUnderLoss: 1 }],
  ["a notice of every answer", { ...courseSettings, noticeGapMs: 0 }],
  ["no doubt about old puts", { ...courseSettings, doubtMs: 0 }],
  ["no handing over", { ...courseSettings, handOverMs: never }],
  ["leases of 100 ms", withRaft({ leaseTicks: 10 })],
  ["leases of 500 ms", withRaft({ leaseTicks: 50 })],
  ["resend after 20 ms", withRaft({ resendTicks: 2 })],
  ["resend after 80 ms", withRaft({ resendTicks: 8 })],
];

const seeds = Number(process.argv[2] ?? 10);
if (!Number.isInteger(seeds) || seeds < 1) {
  process.stderr.write(`course-frontier: "${process.argv[2]}" is not a number of seeds (1 or more)\n`);
  process.exit(2);
}
const row = (cells: readonly string[]) => process.stdout.write(`| ${cells.join(" | ")} |\n`);
row(["", ...configs]);
row(["", ...configs].map(() => "---"));
for (const [name, settings] of variants) row([name, ...configs.map((config) => cell(config, settings))]);

/** Messages; latency in ms, median / 99th percentile; duplicates if any; runs that failed if any. */
function cell(config: string, settings: ReplicaSettings): string {
  const results = Array.from({ length: seeds }, (_, at) => run(config, String(at + 1), settings));
  const messages = median(results.map(({ statistics }) => statistics.totalMessages));
  const latency = (of: "median" | "p99") =>
    median(results.map(({ statistics }) => statistics.endToEndLatency[of] ?? Number.NaN));
  const duplicates = mean(results.map(({ statistics }) => statistics.duplicates));
  const wrong = results.filter((result) => !result.passed).length;
  const figures = [`${messages}`, `${latency("median").toFixed(1)} / ${latency("p99").toFixed(0)}`];
  const faults = [...(duplicates > 0 ? [`${duplicates} dup`] : []), ...(wrong > 0 ? [`${wrong} failed`] : [])];
  return [...figures, ...faults].join("; ");
}

function run(config: string, seed: string, settings: ReplicaSettings): RunResult {
  const file = new URL(`../configs/${config}.json`, import.meta.url);
  const parsed = parseConfig(readFileSync(file, "utf8"), { file: file.pathname });
  if (!parsed.ok) throw new Error(parsed.problems.join("\n"));
  const { tickMs } = settings.raft;
  return runVirtually({
    config: parsed.config,
    seed,
    tickMs,
    makeReplica: (options) => new CourseReplica({ ...options, settings }),
  });
}

/** Always a value that a run had. */
function median(values: readonly number[]): number {
  return quantile(values, 0.5) ?? Number.NaN;
}

function mean(values: readonly number[]): number {
  return Number((values.reduce((sum, value) => sum + value, 0) / values.length).toFixed(2));
}
