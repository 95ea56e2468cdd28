// The seeds of a test of whole clusters, which the environment can override.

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
