// Divides a campaign (a batch of seeds) into shards, which can run on separate machines.
import * as z from "zod";

/** One of `count` parts of a campaign. Invariant: 1 <= index <= count. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

export const SHARDS_MAX = 100_000;

/** The schema of a shard in a report file. */
export const SHARD = z
  .object({ index: z.int().min(1), count: z.int().min(1).max(SHARDS_MAX) })
  .refine(({ index, count }) => index <= count, "the shard index exceeds the shard count");

/** Formats a shard as, for example, "2/4". */
export function formatShard({ index, count }: Shard): string {
  return `${index}/${count}`;
}

/**
 * Returns the shard's share of `total` items, as the positions from `start` (included) to `end` (excluded). Shares are
 * consecutive and differ by at most one item: 10 items in 4 shards give 3, 3, 2 and 2. With more shards than items, the
 * last shares are empty.
 */
export function shardRange({ index, count }: Shard, total: number): { readonly start: number; readonly end: number } {
  // The simpler `total * index / count` could exceed Number.MAX_SAFE_INTEGER.
  const itemsOfFirst = (shards: number) => shards * Math.floor(total / count) + Math.min(shards, total % count);
  return { start: itemsOfFirst(index - 1), end: itemsOfFirst(index) };
}
