// Computes the distribution of a course config's results over many seeds.
import { type Interval, quantile, wilsonInterval } from "../../base/index.ts";
import { MEASURES, type Measure, type RunSample, type Tier } from "./sample.ts";

/** The distribution of one measure over all runs of a config. Quantiles use the nearest-rank method. */
export interface MeasureDistribution {
  readonly measure: Measure;
  /** The number of runs that have a value for this measure. */
  readonly count: number;
  readonly min: number;
  readonly p10: number;
  readonly median: number;
  readonly p90: number;
  readonly max: number;
  /** A seed with the highest value: all measures are better when lower. */
  readonly worstSeed: string;
  /** How many runs reached each tier; absent where the config has no thresholds. */
  readonly tiers?: Readonly<Record<Tier, number>>;
}

/** A run that did not pass. */
export interface FailedSample {
  readonly seed: string;
  readonly reason: string;
}

/** All runs of one config. */
export interface ConfigDistribution {
  readonly config: string;
  readonly runs: number;
  readonly passes: number;
  /** The 95 % confidence interval of the pass rate. */
  readonly passRate: Interval;
  /**
   * The number of passing runs with tier "full" or better in every graded measure. "bonus" is not required, because
   * some of its thresholds are unreachable.
   */
  readonly fullScores: number;
  /** The measures that have a value in at least one run. */
  readonly measures: readonly MeasureDistribution[];
  readonly failed: readonly FailedSample[];
}

/** The distributions by config, in order of first appearance; runs may come in any order. */
export function distributionsOf(samples: readonly RunSample[]): readonly ConfigDistribution[] {
  const byConfig = Map.groupBy(samples, ({ config }) => config);
  return [...byConfig].map(([config, runs]) => distributionOf(config, runs.toSorted(bySeed)));
}

function distributionOf(config: string, runs: readonly RunSample[]): ConfigDistribution {
  const passing = runs.filter(({ passed }) => passed);
  return {
    config,
    runs: runs.length,
    passes: passing.length,
    passRate: wilsonInterval({ successes: passing.length, trials: runs.length }),
    fullScores: passing.filter(({ tiers }) => Object.values(tiers).every(isFull)).length,
    measures: MEASURES.flatMap((measure) => measureDistribution(measure, runs)),
    failed: runs.filter(({ passed }) => !passed).map(({ seed, reason }) => ({ seed, reason: reason ?? "failed" })),
  };
}

function measureDistribution(measure: Measure, runs: readonly RunSample[]): readonly MeasureDistribution[] {
  const measured = runs.flatMap(({ seed, values }) => {
    const value = values[measure];
    return value === undefined ? [] : { seed, value };
  });
  const values = measured.map(({ value }) => value);
  const max = quantile(values, 1);
  if (max === undefined) return [];
  const quantileAt = (share: number) => quantile(values, share) ?? max;
  const tiers = tierCounts(measure, runs);
  return [
    {
      measure,
      count: values.length,
      min: quantileAt(0),
      p10: quantileAt(0.1),
      median: quantileAt(0.5),
      p90: quantileAt(0.9),
      max,
      worstSeed: measured.find(({ value }) => value === max)?.seed ?? "",
      ...(tiers && { tiers }),
    },
  ];
}

function tierCounts(measure: Measure, runs: readonly RunSample[]): Readonly<Record<Tier, number>> | undefined {
  const reached = runs.flatMap(({ tiers }) => tiers[measure] ?? []);
  if (reached.length === 0) return undefined;
  const count = (tier: Tier) => reached.filter((one) => one === tier).length;
  return { bonus: count("bonus"), full: count("full"), partial: count("partial"), none: count("none") };
}

function isFull(tier: Tier): boolean {
  return tier === "bonus" || tier === "full";
}

function bySeed(one: RunSample, other: RunSample): number {
  return Number(one.seed) - Number(other.seed);
}
