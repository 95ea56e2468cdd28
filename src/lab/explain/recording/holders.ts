// Which disks hold an entry at a moment.
import type { RunView, TraceNodeId } from "../../trace/index.ts";

/** The replicas whose logs have the entry, on disk as far as the trace tells of disks. */
export function holdersOf(
  { replicas }: RunView,
  { index, term }: { readonly index: number; readonly term: number },
): readonly TraceNodeId[] {
  return Object.entries(replicas)
    .filter(([, { log, durable }]) => {
      const entry = log?.entries[index - log.snapshotIndex - 1];
      return entry?.term === term && (durable?.lastIndex ?? index) >= index;
    })
    .map(([id]) => id);
}
