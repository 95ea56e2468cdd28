// The filter of `keelson course log`.

import type { ColumnEntry } from "./entries.ts";

/** The entries to show. An undefined field matches everything. */
export interface LogSelection {
  readonly replicas?: readonly string[] | undefined;
  readonly types?: readonly string[] | undefined;
  /** In seconds since the run began, both included. */
  readonly fromSeconds?: number | undefined;
  readonly toSeconds?: number | undefined;
}

/** Filters the entries and their cells. Banners concern all replicas, so they pass any filter by replica. */
export function filterEntries(entries: readonly ColumnEntry[], selection: LogSelection): readonly ColumnEntry[] {
  const { replicas, types, fromSeconds = -Infinity, toSeconds = Infinity } = selection;
  return entries.flatMap((entry) => {
    const seconds = entry.at / 1000;
    if (seconds < fromSeconds || seconds > toSeconds) return [];
    if (types !== undefined && !types.includes(entry.type)) return [];
    const cells =
      replicas === undefined ? entry.cells : entry.cells.filter(({ replica }) => replicas.includes(replica));
    return cells.length === 0 && entry.banner === undefined ? [] : [{ ...entry, cells }];
  });
}
