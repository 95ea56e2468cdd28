// The formatting of numbers and tiers in tables.

import type { Paint, Style } from "../../platform/terminal/index.ts";
import type { Metric, Tier } from "../runner/result/result.ts";

/** The placeholder for a missing value. */
export const NO_VALUE = "-";

/** A count, or a mean of counts with at most one decimal. */
export function formatCount(value: number | undefined): string {
  if (value === undefined) return NO_VALUE;
  return Number.isInteger(value) ? String(value) : value.toFixed(1);
}

/** Formats milliseconds with 3 decimals below 1 ms, 2 below 100 ms, and otherwise none. */
export function formatMs(value: number | undefined): string {
  if (value === undefined) return NO_VALUE;
  const decimals = value < 1 ? 3 : value < 100 ? 2 : 0;
  return value.toFixed(decimals);
}

/** Formats a metric's value for display. Converts latencies from seconds to ms. */
export function formatMetric(metric: Metric, value: number | undefined): string {
  return metric === "median_latency" ? formatMs(value === undefined ? undefined : value * 1000) : formatCount(value);
}

/** Formats a threshold in the same unit as formatMetric, without trailing zeros. */
export function formatThreshold(metric: Metric, value: number): string {
  return metric === "median_latency" ? String(Number((value * 1000).toPrecision(6))) : String(value);
}

/** The table heading of each metric, including its unit. */
export const METRIC_NAMES: Readonly<Record<Metric, string>> = {
  total_msgs: "messages",
  failures: "failures",
  duplicates: "duplicates",
  median_latency: "hop ms",
};

const TIER_STYLES: Readonly<Record<Tier, Style>> = { bonus: "good", full: "good", partial: "fair", none: "bad" };

/** Returns the tier's name in its display colour. */
export function paintTier(tier: Tier, paint: Paint): string {
  return paint(TIER_STYLES[tier], tier);
}

/** Formats a fraction as a whole percentage, without the percent sign. */
export function formatShare(share: number): string {
  return `${Math.round(share * 100)}`;
}
