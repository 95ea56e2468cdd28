// The running totals of a campaign. Apart from failures and samples, their size doesn't grow with the number of seeds.
//
// Runs finish in any order, and can be split into shards in any way. `addTotals`, which combines both runs and shards,
// is therefore associative and commutative: counts are integers, the digest is a sum, and only the failures of the
// lowest seeds are kept. Only `busyMs` is subject to rounding.
import { createHash } from "node:crypto";
import { ownValue } from "../../base/index.ts";
import { addHistograms, addTime, type Histogram } from "./histogram.ts";
import type { SeedFailure, Task, TaskReport } from "./job.ts";
import type { RunSample } from "./sample.ts";

/** A seed that failed. */
export interface FailedSeed extends SeedFailure {
  readonly seed: string;
  /** The config's path in a course campaign. */
  readonly config?: string;
}

/** The totals so far, as plain JSON. A resumed campaign starts from the totals in its report. */
export interface Totals {
  readonly runs: number;
  readonly failing: number;
  /** The failures of the lowest seeds, at most 1,000, by seed and config. */
  readonly failures: readonly FailedSeed[];
  /** The coverage counters, including those that are zero. */
  readonly coverage: Readonly<Record<string, number>>;
  readonly virtualMs: number;
  /**
   * The minimum fault injection time, operation count and response count of any passing run. Absent until a run passes.
   */
  readonly leastSafetyMs?: number;
  readonly leastOperations?: number;
  readonly leastAnswered?: number;
  readonly events: number;
  /** As in TaskReport. */
  readonly operations: number;
  readonly answered?: number;
  /** Wall time that workers spent on runs, summed over all of them. */
  readonly busyMs: number;
  /** The virtual ms from the end of the faults to the first committed write, and to convergence of all replicas. */
  readonly firstWrite: Histogram;
  readonly converged: Histogram;
  /**
   * The sum of hashes of all traces modulo 2^64, as 16 hex digits. Equal for equal seeds and behaviour, in any order.
   */
  readonly traceDigest: string;
}

const FAILURES_KEPT = 1_000;

/** No runs yet. */
export const NO_TOTALS: Totals = {
  runs: 0,
  failing: 0,
  failures: [],
  coverage: {},
  virtualMs: 0,
  events: 0,
  operations: 0,
  busyMs: 0,
  firstWrite: {},
  converged: {},
  traceDigest: "0000000000000000",
};

/** Adds up the reports of a campaign. */
export class Tally {
  readonly samples: RunSample[] = [];
  #totals: Totals;

  /** `counters` are reported even if they stay zero. `earlier` has the totals that a resumed campaign starts from. */
  constructor({ counters = [], earlier = NO_TOTALS }: { counters?: readonly string[]; earlier?: Totals }) {
    const coverage = Object.fromEntries(counters.map((name) => [name, 0]));
    this.#totals = addTotals({ ...NO_TOTALS, coverage }, earlier);
  }

  get totals(): Totals {
    return this.#totals;
  }

  /** Adds one run, and returns its failure, if any. `config` is the config's path in a course job. */
  add(
    { seed }: Task,
    { report, busyMs, config }: { readonly report: TaskReport; readonly busyMs: number; readonly config?: string },
  ): FailedSeed | undefined {
    const { failure, coverage, safetyMs, events, operations, answered, recovery, sample } = report;
    const failed = failure && { seed, ...(config !== undefined && { config }), ...failure };
    this.#totals = addTotals(this.#totals, {
      runs: 1,
      failing: failed === undefined ? 0 : 1,
      failures: failed === undefined ? [] : [failed],
      coverage,
      // Whole ms: a sum of fractions would depend on the order.
      virtualMs: Math.round(report.virtualMs),
      ...(failed === undefined && { leastSafetyMs: safetyMs, leastOperations: operations }),
      ...(failed === undefined && answered !== undefined && { leastAnswered: answered }),
      events,
      operations,
      ...(answered !== undefined && { answered }),
      busyMs,
      firstWrite: recovery === undefined ? {} : addTime({}, recovery.probeAfterMs),
      converged: recovery === undefined ? {} : addTime({}, recovery.convergedAfterMs),
      traceDigest: hex(hashOf(`${config ?? ""} ${seed} ${report.traceHash}`)),
    });
    if (sample !== undefined) this.samples.push(sample);
    return failed;
  }
}

/** The sums of two campaigns over different seeds. */
export function addTotals(one: Totals, other: Totals): Totals {
  const names = [...new Set([...Object.keys(one.coverage), ...Object.keys(other.coverage)])];
  const digest = BigInt(`0x${one.traceDigest}`) + BigInt(`0x${other.traceDigest}`);
  return {
    runs: one.runs + other.runs,
    failing: one.failing + other.failing,
    failures: [...one.failures, ...other.failures].sort(bySeedAndConfig).slice(0, FAILURES_KEPT),
    coverage: Object.fromEntries(
      names.map((name) => [name, (ownValue(one.coverage, name) ?? 0) + (ownValue(other.coverage, name) ?? 0)]),
    ),
    virtualMs: one.virtualMs + other.virtualMs,
    ...minimumField("leastSafetyMs", one, other),
    ...minimumField("leastOperations", one, other),
    ...minimumField("leastAnswered", one, other),
    events: one.events + other.events,
    operations: one.operations + other.operations,
    ...sumOfAnswers(one, other),
    busyMs: one.busyMs + other.busyMs,
    firstWrite: addHistograms(one.firstWrite, other.firstWrite),
    converged: addHistograms(one.converged, other.converged),
    traceDigest: hex(BigInt.asUintN(64, digest)),
  };
}

function bySeedAndConfig(one: FailedSeed, other: FailedSeed): number {
  const [config, otherConfig] = [one.config ?? "", other.config ?? ""];
  return Number(one.seed) - Number(other.seed) || Number(config > otherConfig) - Number(config < otherConfig);
}

function sumOfAnswers(...parts: readonly Pick<Totals, "answered">[]): Partial<Totals> {
  const counts = parts.map(({ answered }) => answered).filter((answered) => answered !== undefined);
  return counts.length === 0 ? {} : { answered: counts.reduce((sum, answered) => sum + answered) };
}

function minimumField(
  name: "leastSafetyMs" | "leastOperations" | "leastAnswered",
  one: Totals,
  other: Totals,
): Partial<Totals> {
  const values = [one[name], other[name]].filter((value) => value !== undefined);
  return values.length === 0 ? {} : { [name]: Math.min(...values) };
}

function hex(digest: bigint): string {
  return digest.toString(16).padStart(16, "0");
}

function hashOf(text: string): bigint {
  return createHash("sha256").update(text).digest().readBigUInt64BE();
}
