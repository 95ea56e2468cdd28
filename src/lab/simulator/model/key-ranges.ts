// Key ordering and etcd's key range semantics, implemented independently for the reference model.

export interface ModelRange {
  readonly key: Uint8Array;
  /** If absent or empty, the range is the single key. A single zero byte means all keys from `key` on. */
  readonly rangeEnd?: Uint8Array;
}

export function order(a: Uint8Array, b: Uint8Array): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return (a[at] ?? -1) - (b[at] ?? -1);
}

export function covers(range: ModelRange, key: Uint8Array): boolean {
  const { rangeEnd } = range;
  if (rangeEnd === undefined || rangeEnd.length === 0) return order(range.key, key) === 0;
  return order(range.key, key) <= 0 && (isUnbounded(range) || order(key, rangeEnd) < 0);
}

export function isUnbounded({ rangeEnd }: ModelRange): boolean {
  return rangeEnd?.length === 1 && rangeEnd[0] === 0;
}

/**
 * Returns whether `ranges` together cover every possible key of `requested`. A gap could only begin at the start of
 * `requested` or at the end of one of the ranges, so only those keys are tested.
 */
export function coverAll(ranges: readonly ModelRange[], requested: ModelRange): boolean {
  const ends = ranges
    .filter((range) => !isUnbounded(range))
    .map(({ key, rangeEnd }) =>
      rangeEnd === undefined || rangeEnd.length === 0 ? Uint8Array.of(...key, 0) : rangeEnd,
    );
  const possibleGaps = [requested.key, ...ends.filter((end) => covers(requested, end))];
  return possibleGaps.every((key) => ranges.some((range) => covers(range, key)));
}
