// Histograms of durations. They give quantiles of millions of runs from a few hundred counts, and can be merged and
// resumed.
import { histogramQuantile, ownValue } from "../../base/index.ts";

/** Counts by the upper bound of their bucket, in ms. Plain JSON. */
export type Histogram = Readonly<Record<string, number>>;

/** The width of a bucket. Quantiles are rounded up to a multiple of it. */
const BUCKET_MS = 50;

/** Returns the histogram with one more duration. */
export function addTime(histogram: Histogram, ms: number): Histogram {
  const bucket = String(Math.ceil(ms / BUCKET_MS) * BUCKET_MS);
  return { ...histogram, [bucket]: (histogram[bucket] ?? 0) + 1 };
}

/** The sum of two histograms. */
export function addHistograms(one: Histogram, other: Histogram): Histogram {
  const sum: Record<string, number> = { ...one };
  for (const [bucket, count] of Object.entries(other)) sum[bucket] = (ownValue(sum, bucket) ?? 0) + count;
  return sum;
}

/** The quantile `share` (0 to 1) in ms; undefined for an empty histogram. */
export function quantileOfHistogram(histogram: Histogram, share: number): number | undefined {
  const buckets = Object.entries(histogram).map(([bound, count]) => [Number(bound), count] as const);
  buckets.sort(([one], [other]) => one - other);
  return histogramQuantile(buckets, share);
}
