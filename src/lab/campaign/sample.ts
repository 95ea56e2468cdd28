// The sample of a graded run: a few numbers, so that thousands of runs fit into memory and into a shard's report.

/** The four graded metrics and the end-to-end latency, as counts and in ms. */
export const MEASURES = ["messages", "failures", "duplicates", "hop median ms", "end-to-end median ms"] as const;

/** One of the MEASURES. */
export type Measure = (typeof MEASURES)[number];

/** The grade of a measure, as reports store it. */
export type Tier = "bonus" | "full" | "partial" | "none";

/** One run of one config with one seed. Plain JSON. */
export interface RunSample {
  readonly config: string;
  readonly seed: string;
  readonly passed: boolean;
  /** Why it failed, in one line. */
  readonly reason?: string;
  /** A measure is absent if it has no value. For example, there is no latency if no request got a response. */
  readonly values: { readonly [measure in Measure]?: number };
  /** Only measures that the config has thresholds for. */
  readonly tiers: { readonly [measure in Measure]?: Tier };
}
