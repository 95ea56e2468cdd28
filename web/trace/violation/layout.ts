// The horizontal layout of a history. The axis shows the order of events, not their durations: each operation is at
// least as wide as its label, and idle periods take no space.
import type { PicturedOperation, ViolationPicture } from "../../../src/lab/checker/index.ts";

/** All lengths are in characters. */
export interface HistoryLayout {
  readonly width: number;
  /** The x coordinates of the columns. */
  readonly columns: readonly number[];
  /** The linearization point of each operation in the legal order, from left to right. */
  readonly points: ReadonlyMap<PicturedOperation, number>;
}

/** A longer label keeps this many characters at each end. Its end has the result, or the checksum of a long value. */
const LABEL_END = 16;
/** The gap between columns, and between an operation's label and its end. */
const GAP = 2;
/** The room for the last column's time label. */
const MARGIN = 12;

/** `width` is that of the operation's bar, once it is known. */
export function labelOf(description: string, width = 0): string {
  if (description.length <= Math.max(width - GAP, 2 * LABEL_END + 1)) return description;
  return `${description.slice(0, LABEL_END)}…${description.slice(-LABEL_END)}`;
}

export function layoutOf({ operations, times }: Pick<ViolationPicture, "operations" | "times">): HistoryLayout {
  const endingAt = Map.groupBy(operations, ({ to = times.length }) => to);
  const columns: number[] = [];
  // The extra column is for operations that never return.
  for (let column = 0; column <= times.length; column++) {
    const ends = (endingAt.get(column) ?? []).map(({ from, description }) => {
      return (columns[from] ?? 0) + labelOf(description).length + GAP;
    });
    const gap = column < times.length ? GAP : MARGIN;
    columns.push(Math.max(0, (columns[column - 1] ?? -gap) + gap, ...ends));
  }
  return { width: columns.at(-1) ?? 0, columns, points: linearizationPoints(operations, columns) };
}

function linearizationPoints(
  operations: readonly PicturedOperation[],
  columns: readonly number[],
): ReadonlyMap<PicturedOperation, number> {
  const ordered = operations
    .filter(({ place }) => place !== undefined)
    .toSorted((one, other) => (one.place ?? 0) - (other.place ?? 0));
  // An operation takes effect before its return, and before the deadlines of its successors in the order.
  const latest: number[] = [];
  for (const [index, { to }] of [...ordered.entries()].toReversed()) {
    latest[index] = Math.min(latest[index + 1] ?? Infinity, columns[to ?? columns.length - 1] ?? 0);
  }
  const points = new Map<PicturedOperation, number>();
  let last = 0;
  for (const [index, operation] of ordered.entries()) {
    const [from, to] = [Math.max(last, columns[operation.from] ?? 0), latest[index] ?? 0];
    // Operations with the same deadline share the space before it.
    const sharing = latest.lastIndexOf(to) - index + 1;
    last = from + (to - from) / (sharing + 1);
    points.set(operation, last);
  }
  return points;
}

const DECIMALS = { least: 3, most: 9 };

/** Ascending times, rounded to the fewest decimals that keep them distinct: 42.69151466974592 reads "42.692". */
export function timeTexts(times: readonly number[]): readonly string[] {
  for (let decimals = DECIMALS.least; decimals <= DECIMALS.most; decimals++) {
    const texts = times.map((time) => String(Number(time.toFixed(decimals))));
    if (new Set(texts).size === times.length) return texts;
  }
  return times.map(String);
}
