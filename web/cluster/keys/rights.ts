// The permissions of the signed-in user, applied to keys. The member enforces them; the page uses them to offer only
// what will work.
import type { KeySpan, Rights } from "../../../src/server/ui/status.ts";
import { type Bytes, prefixEnd } from "../bytes.ts";
import type { KeyValue, MemberCalls, RangeQuery, RangeResult } from "../member-calls.ts";

export type KeyReader = Pick<MemberCalls, "range">;

/** The upper bound of an unbounded key span. Range requests use "\0" instead. */
const END_OF_KEYS = "\uffff";

/** Changing a key requires read and write permission, because the write first compares the key's revision. */
export function mayChange({ isRoot, read, write }: Rights, key: Bytes): boolean {
  const span = { from: key, end: `${key}\0` };
  return isRoot || (covers(read, span) && covers(write, span));
}

export function mayChangeSomeKey({ isRoot, read, write }: Rights): boolean {
  return isRoot || write.some((span) => overlapsOf(read, span).length > 0);
}

export function mayReadPrefix({ isRoot, read }: Rights, prefix: Bytes): boolean {
  return isRoot || covers(read, spanOf(prefix, prefixEnd(prefix)));
}

/**
 * Returns a reader that requests only the permitted parts of each range. The member would reject a range that is even
 * partly forbidden.
 */
export function permittedKeys(calls: KeyReader, { isRoot, read }: Rights): KeyReader {
  if (isRoot) return calls;
  const range = async (query: RangeQuery): Promise<RangeResult> => {
    if (query.to === undefined) return calls.range(query);
    const { limit = Number.POSITIVE_INFINITY } = query;
    const merged = { kvs: [] as KeyValue[], count: 0, revision: 0 };
    for (const { from, end } of overlapsOf(read, spanOf(query.from, query.to))) {
      const isFull = merged.kvs.length >= limit;
      const to = end === END_OF_KEYS ? "\0" : end;
      const part = await calls.range({ ...query, from, to, ...(isFull && { countOnly: true }) });
      merged.kvs = [...merged.kvs, ...part.kvs].slice(0, limit);
      merged.count += part.count;
      merged.revision = part.revision;
    }
    return merged;
  };
  return { range };
}

/** Converts a request range to a span. Keys cannot be empty, so "\0" is the smallest key. */
function spanOf(from: Bytes, to: Bytes): KeySpan {
  return { from: from === "" ? "\0" : from, end: to === "\0" ? END_OF_KEYS : to };
}

function covers(spans: readonly KeySpan[], { from, end }: KeySpan): boolean {
  return spans.some((span) => span.from <= from && end <= span.end);
}

function overlapsOf(spans: readonly KeySpan[], { from, end }: KeySpan): readonly KeySpan[] {
  return spans
    .map((span) => ({ from: span.from > from ? span.from : from, end: span.end < end ? span.end : end }))
    .filter((span) => span.from < span.end);
}
