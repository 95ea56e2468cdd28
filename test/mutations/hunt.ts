// Searches for injected bugs with ordinary random seeds, and computes detection statistics.
import { inParallel } from "../support/in-parallel.ts";
import { plantedBugs } from "./catalogue/index.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { type BlockResult, runBlock } from "./seed-block.ts";

/** The result of one block of seeds for one bug. A bug's blocks are disjoint, and each has `ceiling` seeds. */
export interface Hunt {
  readonly bug: string;
  readonly block: number;
  readonly result: BlockResult;
}

/** Runs `blocks` blocks of each bug on `jobs` workers, and reports each result as it arrives. */
export async function huntAll(
  bugs: readonly PlantedBug[],
  { blocks, jobs, firstSeed }: { readonly blocks: number; readonly jobs: number; readonly firstSeed: number },
  tell: (hunt: Hunt) => void,
): Promise<void> {
  const tasks = Array.from({ length: blocks }, (_, block) => bugs.map((bug) => ({ bug, block }))).flat();
  await inParallel(jobs, tasks, async ({ bug, block }) => {
    const from = firstSeed + block * bug.ceiling;
    const result = await runBlock(bug, { from, count: bug.ceiling });
    tell({ bug: bug.name, block, result });
  });
}

/** The combined result of all blocks of one bug. */
export interface Verdict {
  readonly bug: PlantedBug;
  readonly blocks: number;
  readonly blocksFound: number;
  /** The median number of seeds needed. A block that did not detect the bug counts as Infinity. */
  readonly medianSeeds: number;
  readonly mostSeeds: number;
  /** The oracles that detected the bug, with their counts, the most frequent first. */
  readonly oracles: readonly (readonly [string, number])[];
  readonly rules: readonly (readonly [string, number])[];
}

/** Combines the results by bug, in catalogue order. */
export function verdictsOf(hunts: readonly Hunt[]): Verdict[] {
  return plantedBugs.flatMap((bug) => {
    const results = hunts.filter((hunt) => hunt.bug === bug.name).map(({ result }) => result);
    return results.length === 0 ? [] : [verdictOf(bug, results)];
  });
}

function verdictOf(bug: PlantedBug, results: readonly BlockResult[]): Verdict {
  const needed = results.map(({ found, seeds }) => (found === undefined ? Number.POSITIVE_INFINITY : seeds));
  const finds = results.flatMap(({ found }) => (found === undefined ? [] : [found]));
  return {
    bug,
    blocks: results.length,
    blocksFound: finds.length,
    medianSeeds: medianOf(needed),
    mostSeeds: Math.max(...needed),
    oracles: tally(finds.map(({ oracle }) => oracle)),
    rules: tally(finds.map(({ rule }) => rule)),
  };
}

function medianOf(values: readonly number[]): number {
  const ascending = [...values].sort((a, b) => a - b);
  return ascending[ascending.length >> 1] ?? Number.NaN;
}

function tally(words: readonly string[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts].sort(([, one], [, other]) => other - one);
}
