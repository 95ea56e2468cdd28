// Sets of seeds, stored as ranges.
import { type Shard, shardRange } from "../shards/index.ts";

/** Seeds `from` .. `to`, both included. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

/** The largest seed. Seeds are counted with doubles and written as decimals, and must stay exact in both. */
export const SEED_MAX = 999_999_999_999;

/** Formats a range as "1..500", or as "7" if it has one seed. */
export function formatSeedRange({ from, to }: SeedRange): string {
  return from === to ? `${from}` : `${from}..${to}`;
}

/** Returns a shard's part of the seed range. An empty part has `to` equal to `from - 1`. */
export function seedsOfShard({ from, to }: SeedRange, shard: Shard): SeedRange {
  const { start, end } = shardRange(shard, to - from + 1);
  return { from: from + start, to: from + end - 1 };
}

/** A set of seeds, stored as ranges so that millions of mostly consecutive seeds take little memory. */
export class SeedSet {
  /** Sorted in ascending order, with a gap of at least one seed between ranges. */
  readonly #ranges: SeedRange[] = [];

  constructor(ranges: Iterable<SeedRange> = []) {
    for (const range of ranges) this.#insert(range);
  }

  get ranges(): readonly SeedRange[] {
    return this.#ranges;
  }

  get size(): number {
    return this.#ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0);
  }

  /** How many seeds of `range` are in the set. */
  countIn(range: SeedRange): number {
    const common = this.#ranges.map(({ from, to }) => Math.min(to, range.to) - Math.max(from, range.from) + 1);
    return common.reduce((sum, count) => sum + Math.max(0, count), 0);
  }

  has(seed: number): boolean {
    return this.#ranges.some(({ from, to }) => from <= seed && seed <= to);
  }

  add(seed: number): void {
    if (!this.has(seed)) this.#insert({ from: seed, to: seed });
  }

  /** Formats the set as "1..500, 502". */
  toString(): string {
    return this.#ranges.map(formatSeedRange).join(", ");
  }

  /** Inserts a range, and merges it with adjacent and overlapping ones. */
  #insert({ from, to }: SeedRange): void {
    const first = this.#ranges.findIndex((range) => range.to >= from - 1);
    const at = first === -1 ? this.#ranges.length : first;
    const beyond = this.#ranges.findIndex((range) => range.from > to + 1);
    const end = beyond === -1 ? this.#ranges.length : beyond;
    const touched = this.#ranges.slice(at, end);
    const joined = {
      from: Math.min(from, ...touched.map((range) => range.from)),
      to: Math.max(to, ...touched.map((range) => range.to)),
    };
    this.#ranges.splice(at, touched.length, joined);
  }
}
