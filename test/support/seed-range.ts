// Chooses the seeds of a simulation test: a range that the environment can override, or a search for a condition.

/** The range in KEELSON_SEEDS, such as 1..500. Without that variable, the seeds 1 to `count`. */
export function seedRange(count: number): { readonly firstSeed: number; readonly seeds: number } {
  const { KEELSON_SEEDS: range = `1..${count}` } = process.env;
  const match = /^(\d+)\.\.(\d+)$/.exec(range);
  if (match === null) throw new RangeError(`KEELSON_SEEDS is ${range}; it must be two numbers, for example 1..500`);
  return { firstSeed: Number(match[1]), seeds: Number(match[2]) - Number(match[1]) + 1 };
}

/** KEELSON_SEED, or else each seed of `seedRange`. */
export function chosenSeeds(count: number): string[] {
  const { KEELSON_SEED: seed } = process.env;
  if (seed !== undefined) return [seed];
  const { firstSeed, seeds } = seedRange(count);
  return Array.from({ length: seeds }, (_, at) => `${firstSeed + at}`);
}

/**
 * Tries seeds 1, 2, and so on until `isReached` returns true, and resolves with that seed. Rejects after `seedsMax`
 * seeds, so that a change in the simulator's random choices cannot make a test vacuous. Choose `seedsMax` far above the
 * usual number, because it costs nothing while the test passes.
 */
export async function searchSeeds(
  situation: string,
  seedsMax: number,
  isReached: (seed: number) => boolean | Promise<boolean>,
): Promise<number> {
  for (let seed = 1; seed <= seedsMax; seed++) if (await isReached(seed)) return seed;
  throw new Error(`seeds 1 to ${seedsMax} don't reach this situation: ${situation}`);
}
