// Quantiles of samples and of histograms.

/** Returns the nearest-rank quantile for `share` (0 to 1), or undefined if `values` is empty. */
export function quantile(values: readonly number[], share: number): number | undefined {
  return Float64Array.from(values).sort()[rankOf(share, values.length) - 1];
}

/** `quantile` for a histogram, whose buckets are in ascending order of their values. */
export function histogramQuantile(
  buckets: readonly (readonly [value: number, count: number])[],
  share: number,
): number | undefined {
  const total = buckets.reduce((sum, [, count]) => sum + count, 0);
  let remaining = rankOf(share, total);
  for (const [value, count] of buckets) {
    remaining -= count;
    if (remaining <= 0) return value;
  }
  return undefined;
}

/** Returns the middle value or the mean of the two middle values, or undefined if `values` is empty. */
export function median(values: readonly number[]): number | undefined {
  const sorted = Float64Array.from(values).sort();
  const lower = sorted[Math.ceil(sorted.length / 2) - 1];
  const upper = sorted[Math.floor(sorted.length / 2)];
  return lower === undefined || upper === undefined ? undefined : (lower + upper) / 2;
}

/** Returns the 1-based rank of a quantile. */
function rankOf(share: number, total: number): number {
  return Math.max(1, Math.ceil(share * total));
}
