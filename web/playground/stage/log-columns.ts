// Lays out the log columns. The newest entries are shown in full, while older entries and internal (housekeeping)
// entries are collapsed into narrow columns. No entry is omitted.
import type { Headline, PhrasePart } from "../../../src/lab/explain/index.ts";
import type { TracedReplica, TraceEntry } from "../../../src/lab/trace/index.ts";
import { textOfEntry } from "../../shared/log-entry.ts";

/** A column of the logs: one entry, or several that are folded. */
export interface LogColumn {
  readonly from: number;
  readonly to: number;
  readonly isFolded: boolean;
  /** In px. */
  readonly width: number;
}

/** Entries narrower than this can't be read. Long texts get more room, up to a limit. */
const ENTRY_WIDTH = 66;
const ENTRY_WIDTH_MAX = 118;
const CHARACTER_WIDTH = 7.3;
const ENTRY_PADDING = 14;
const FOLD_WIDTH = 30;
const GAP = 5;

/** Whether the database wrote this entry for itself, to publish a member or to agree on a version. */
export function isHousekeeping({ kind, text = "" }: Pick<TraceEntry, "kind" | "text">): boolean {
  return kind === undefined && /^(member-publish|begin-history|bootstrap|lease-checkpoint)/.test(text);
}

/** Rewords a headline about a housekeeping entry in terms that a visitor understands. */
export function withoutHousekeeping({ title, detail }: Headline): Headline {
  const isInternal = (part: PhrasePart) =>
    typeof part === "object" && "code" in part && isHousekeeping({ text: part.code });
  const shown = title.map((part) => (isInternal(part) ? "an internal database entry" : part));
  return detail === undefined || detail.some(isInternal) ? { title: shown } : { title: shown, detail };
}

/** The columns that fit into `width` px, from old to new. */
export function columnsFor(views: readonly TracedReplica[], width: number): readonly LogColumn[] {
  const all = allColumns(views);
  const from = all[0]?.from ?? 0;
  const columns: LogColumn[] = [];
  let remainingWidth = width;
  for (const column of all.toReversed()) {
    if (remainingWidth < column.width + (column.from === from ? 0 : GAP + FOLD_WIDTH)) {
      const next = columns.at(-1)?.isFolded ? columns.pop() : undefined;
      columns.push(folded({ from, to: (next ?? column).to }));
      break;
    }
    columns.push(column);
    remainingWidth -= column.width + GAP;
  }
  return columns.reverse();
}

/** Returns the columns for an unlimited width. Consecutive internal entries share one column. */
function allColumns(views: readonly TracedReplica[]): readonly LogColumn[] {
  const entries = views.flatMap(({ log }) => log?.entries ?? []);
  const widths = new Map<number, number>();
  for (const entry of entries) {
    if (isHousekeeping(entry)) continue;
    const needed = Math.ceil(textOfEntry(entry).length * CHARACTER_WIDTH + ENTRY_PADDING);
    const fitting = Math.min(ENTRY_WIDTH_MAX, Math.max(widths.get(entry.index) ?? ENTRY_WIDTH, needed));
    widths.set(entry.index, fitting);
  }
  const columns: LogColumn[] = [];
  for (const index of [...new Set(entries.map((entry) => entry.index))].sort((one, other) => one - other)) {
    const width = widths.get(index);
    if (width === undefined) {
      const previous = columns.at(-1)?.isFolded ? columns.pop() : undefined;
      columns.push(folded({ from: previous?.from ?? index, to: index }));
    } else {
      columns.push({ from: index, to: index, isFolded: false, width });
    }
  }
  return columns;
}

function folded(indexes: Pick<LogColumn, "from" | "to">): LogColumn {
  return { ...indexes, isFolded: true, width: FOLD_WIDTH };
}

/** Formats a column's index range, such as "2–8" or "9". */
export function formatIndexRange({ from, to }: LogColumn): string {
  return from === to ? `${from}` : `${from}–${to}`;
}
