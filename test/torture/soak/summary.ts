// Formats the report of a soak test.
import type { SoakOptions, SoakResult } from "./run.ts";

/** Returns the statistics, the violations and the replay command. */
export function summary(result: SoakResult, options: SoakOptions): string {
  const { faults, writes, programs, heap } = result;
  const { product, seconds, seed } = options;
  const mb = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`;
  return [
    `${product}, seed ${seed}, ${options.programs} programs, ${result.seconds.toFixed(0)} s`,
    `faults: ${faults.kills} kills (${faults.leaderKills} times the leader), ${faults.stops} stops, ${faults.partitions} partitions, ${faults.replacements} members replaced, ${faults.defragmentations} defragmentations, ${result.compactions} compactions`,
    `writes: ${writes.acknowledged} acknowledged, ${writes.unknown} of unknown outcome, ${writes.refused} rejected`,
    `reads: ${programs.reads}, and ${programs.failedReads} that failed`,
    `locks: ${programs.locks} acquired, ${programs.lostLocks} of them lost; ${programs.restarts} programs restarted`,
    `watches: ${result.watchers} on all keys (${result.events} events), ${options.programs} on one key; ${programs.rereads} rereads after a compaction`,
    `heap after GC: ${mb(heap.second)} in the second quarter of the run, ${mb(heap.last)} in the last one`,
    `violations: ${result.violations.length}`,
    ...result.violations,
    ...(result.violations.length === 0 ? [] : [`data and logs: ${result.directory}`]),
    `replay (the timing differs): node test/torture/soak/soak.ts --product ${product} --minutes ${(seconds / 60).toFixed(1)} --programs ${options.programs} --seed ${seed}`,
  ].join("\n");
}
