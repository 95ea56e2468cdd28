// Counters for the operations that the workloads have performed.
import type { Write } from "../../../../src/db/mvcc/index.ts";

export function emptyTotals() {
  return { commits: 0, bytes: 0, defragmentations: 0, kills: 0, killsWhileDefragmenting: 0, killsWhileOpening: 0 };
}

export type Totals = ReturnType<typeof emptyTotals>;

export function countCommit(totals: Totals, writes: readonly Write[]): void {
  totals.commits++;
  for (const { key, value } of writes) totals.bytes += key.length + (value?.length ?? 0);
}

export function addTotals(totals: Totals, added: Totals): void {
  for (const name of Object.keys(totals) as (keyof Totals)[]) totals[name] += added[name];
}
