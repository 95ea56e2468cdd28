// Past events, read back from the records for unsynced watchers.
import { textOf } from "../bytes.ts";
import { isRetained } from "../compaction.ts";
import { decodeKeyValue, type StoredKeyValue } from "../key-value.ts";
import type { KeyEvent } from "../requests.ts";
import { isTombstone, type Revision, revisionKey, revisionOf } from "../revision.ts";
import { fetch, type StoreState } from "../store-state.ts";

/** All changes of one revision, in order. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly KeyEvent[];
}

/** A part of the history. */
export interface HistoryChunk {
  readonly revisions: readonly RevisionEvents[];
  /** Where the next chunk begins, which may be in the middle of this chunk's last revision. Undefined at the end. */
  readonly next: Revision | undefined;
}

/** Yields the events of the revisions from `from` to `to` (both included), except those that compaction has removed. */
export function* eventsBetween(
  state: StoreState,
  { from, to }: { readonly from: number; readonly to: number },
): Generator<RevisionEvents, void, undefined> {
  const { revisions } = scanHistory(state, { from: { main: from, sub: 0 }, to, eventsMax: Number.POSITIVE_INFINITY });
  yield* revisions;
}

/**
 * Reads the changes from `from` to the end of revision `to`. Stops after `eventsMax` changes or `historyChunkBytes`.
 * An infinite `eventsMax` disables both limits.
 */
export function scanHistory(
  { buffer, thresholds }: StoreState,
  { from, to, eventsMax }: { readonly from: Revision; readonly to: number; readonly eventsMax: number },
): HistoryChunk {
  const revisions: { readonly revision: number; readonly events: KeyEvent[] }[] = [];
  let eventsLeft = eventsMax;
  let bytesLeft = Number.isFinite(eventsMax) ? thresholds.historyChunkBytes : Number.POSITIVE_INFINITY;
  const bounds = { from: revisionKey(from), to: revisionKey({ main: to + 1, sub: 0 }) };
  for (const [rowKey, record] of buffer.range("key", bounds)) {
    const position = revisionOf(rowKey);
    if (eventsLeft <= 0 || bytesLeft <= 0) return { revisions, next: position };
    eventsLeft--;
    bytesLeft -= record.length;
    const kv = decodeKeyValue(record);
    // A tombstone's record has only the key, but its event also reports the revision of the deletion.
    const event: KeyEvent = isTombstone(rowKey)
      ? { type: "delete", kv: { ...kv, modRevision: position.main } }
      : { type: "put", kv };
    const last = revisions.at(-1);
    if (last?.revision === position.main) last.events.push(event);
    else revisions.push({ revision: position.main, events: [event] });
  }
  return { revisions, next: undefined };
}

/**
 * Returns an event's prevKv: the key's version in the preceding revision, or undefined if there was none or it was
 * compacted. A put that creates its key has no prevKv, even if the same transaction deleted the key earlier.
 */
export function previousOf(state: StoreState, { type, kv }: KeyEvent): StoredKeyValue | undefined {
  if (type === "put" && kv.createRevision === kv.modRevision) return undefined;
  const before = kv.modRevision - 1;
  if (!isRetained(state, before)) return undefined;
  const version = state.index.at(textOf(kv.key), before);
  return version === undefined ? undefined : fetch(state, version);
}
