// The model of etcd's HashKV: a CRC-32C over the rows of the history, each encoded as etcd stores it.
import { crc32c, encodeText } from "../../../base/index.ts";
import type { HashKv, KeyEvent, Refused } from "../../../db/mvcc/index.ts";
import type { ModelStore } from "./store-model.ts";

/**
 * Returns the expected HashKV result at revision `requested`, for a store with the given current and compact revisions.
 */
export function hashKvOf(
  store: ModelStore,
  requested: number,
  { revision, compactRevision }: Pick<ModelStore, "revision" | "compactRevision">,
): HashKv | Refused {
  if (requested > revision) return { refused: "future-revision" };
  if (requested > 0 && requested < compactRevision) return { refused: "compacted" };
  const hashRevision = requested > 0 ? requested : revision;
  const live = store.visibleAt(hashRevision);
  const kept = new Set(live.length > 0 ? live : store.visibleAt(compactRevision));
  let [hash, sub] = [crc32c(encodeText("key")), 0];
  for (const [at, { main, event }] of store.changes.entries()) {
    sub = store.changes[at - 1]?.main === main ? sub + 1 : 0;
    if (main > hashRevision || (main <= compactRevision && !kept.has(event.kv))) continue;
    const row = [
      ...bigEndian(main),
      ...encodeText("_"),
      ...bigEndian(sub),
      ...encodeText(event.type === "put" ? "" : "t"),
    ];
    hash = crc32c(Uint8Array.from([...row, ...encodeKeyValue(event)]), { before: hash });
  }
  return { hash, compactRevision, hashRevision };
}

/** The protobuf message mvccpb.KeyValue. */
function encodeKeyValue({ type, kv }: KeyEvent): number[] {
  const { key, createRevision, modRevision, version, value, lease } = kv;
  const fields = type === "put" ? [key, createRevision, modRevision, version, value, lease] : [key];
  return fields.flatMap((field, at) => {
    const tag = (at + 1) << 3;
    if (field instanceof Uint8Array) return field.length === 0 ? [] : [tag | 2, ...varint(field.length), ...field];
    return Number(field) === 0 ? [] : [tag, ...varint(field)];
  });
}

function varint(value: number | bigint): number[] {
  const bits = BigInt.asUintN(64, BigInt(value));
  return bits < 128n ? [Number(bits)] : [Number(bits & 127n) | 128, ...varint(bits >> 7n)];
}

function bigEndian(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return bytes;
}
