// The confidence interval of a proportion.

/** The bounds of a 95% confidence interval for a proportion, each from 0 to 1. */
export interface Interval {
  readonly low: number;
  readonly high: number;
}

/**
 * Returns the 95% Wilson score interval for `successes` out of `trials`, or [0, 1] if there were no trials. Unlike the
 * normal approximation, it remains useful for extreme results such as 10 out of 10.
 */
export function wilsonInterval({ successes, trials }: { successes: number; trials: number }): Interval {
  if (trials === 0) return { low: 0, high: 1 };
  const z = 1.959963984540054;
  const share = successes / trials;
  const center = share + (z * z) / (2 * trials);
  const spread = z * Math.sqrt((share * (1 - share)) / trials + (z * z) / (4 * trials * trials));
  const scale = 1 + (z * z) / trials;
  return { low: Math.max(0, (center - spread) / scale), high: Math.min(1, (center + spread) / scale) };
}
