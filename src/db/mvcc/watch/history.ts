// Past events, read back from the records for unsynced watchers.
import { textOf } from "../bytes.ts";
import { isRetained } from "../compaction.ts";
import { decodeKeyValue, type StoredKeyValue } from "../key-value.ts";
import type { KeyEvent } from "../requests.ts";
import { isTombstone, type Revision, revisionKey, revisionOf } from "../revision.ts";
import { fetch, type StoreState } from "../store-state.ts";

/** A chunk ends after this many bytes. */
const CHUNK_BYTES = 1_048_576;

/** All changes of one revision, in order. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly KeyEvent[];
}

/** A part of the history. */
export interface HistoryChunk {
  readonly revisions: readonly RevisionEvents[];
  /** Where the next chunk begins, maybe within the last of `revisions`; undefined at the end. */
  readonly next: Revision | undefined;
}

/**
 * The revisions from `from` to `to` (both included) that changed something; what compaction has removed is not among
 * them.
 */
export function* eventsBetween(
  state: StoreState,
  { from, to }: { readonly from: number; readonly to: number },
): Generator<RevisionEvents, void, undefined> {
  const { revisions } = scanHistory(state, { from: { main: from, sub: 0 }, to, eventsMax: Number.POSITIVE_INFINITY });
  yield* revisions;
}

/** At most `eventsMax` changes from `from` to the end of revision `to`. */
export function scanHistory(
  { buffer }: StoreState,
  { from, to, eventsMax }: { readonly from: Revision; readonly to: number; readonly eventsMax: number },
): HistoryChunk {
  const revisions: { readonly revision: number; readonly events: KeyEvent[] }[] = [];
  let [left, bytesLeft] = [eventsMax, eventsMax < Number.POSITIVE_INFINITY ? CHUNK_BYTES : eventsMax];
  const bounds = { from: revisionKey(from), to: revisionKey({ main: to + 1, sub: 0 }) };
  for (const [row, record] of buffer.range("key", bounds)) {
    const at = revisionOf(row);
    if (left-- <= 0 || bytesLeft <= 0) return { revisions, next: at };
    bytesLeft -= record.length;
    const kv = decodeKeyValue(record);
    const event: KeyEvent = isTombstone(row)
      ? { type: "delete", kv: { ...kv, modRevision: at.main } }
      : { type: "put", kv };
    const last = revisions.at(-1);
    if (last?.revision === at.main) last.events.push(event);
    else revisions.push({ revision: at.main, events: [event] });
  }
  return { revisions, next: undefined };
}

/**
 * The version of the event's key before it; undefined if there was none, or compaction has removed it. A put that
 * creates its key has none, even where the same transaction deleted the key before.
 */
export function previousOf(state: StoreState, { type, kv }: KeyEvent): StoredKeyValue | undefined {
  if (type === "put" && kv.createRevision === kv.modRevision) return undefined;
  const before = kv.modRevision - 1;
  if (!isRetained(state, before)) return undefined;
  const version = state.index.at(textOf(kv.key), before);
  return version === undefined ? undefined : fetch(state, version);
}
