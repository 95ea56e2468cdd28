// The past and future versions of a key, from one watch that starts at the oldest retained revision.
import { type Bytes, toBase64 } from "../bytes.ts";
import {
  CallError,
  decodeKeyValue,
  type KeyValue,
  type MemberCalls,
  readResults,
  type WatchResult,
} from "../member-calls.ts";

export interface Version {
  /** The mod revision of this version. */
  readonly revision: number;
  /** Undefined if the key was deleted at this revision. */
  readonly kv: KeyValue | undefined;
}

export interface KeyHistory {
  /** Oldest first. */
  readonly versions: readonly Version[];
  /** Earlier versions existed, and are compacted away. */
  readonly isCompacted: boolean;
  /** Versions that this page has dropped, because there are too many. */
  readonly dropped: number;
}

const VERSIONS_MAX = 500;

/** Calls `changed` with the history, and again after each change, until `signal` aborts. Rejects with CallError. */
export async function followKey(
  calls: MemberCalls,
  key: Bytes,
  { signal, changed }: { readonly signal: AbortSignal; readonly changed: (history: KeyHistory) => void },
): Promise<void> {
  let versions: readonly Version[] = [];
  let dropped = 0;
  // The watch replays the history in chunks. Until it has reached this revision, its newest version is not the key's
  // value.
  const current = (await calls.range({ from: key, keysOnly: true })).kvs[0]?.modRevision ?? 0;
  for (let from = 1; !signal.aborted;) {
    const request = { create_request: { key: toBase64(key), start_revision: from } };
    let compacted = 0;
    for await (const result of readResults<WatchResult>(await calls.open("watch", request, signal))) {
      compacted = Number(result.compact_revision ?? 0);
      if (compacted > 0) break;
      if (result.canceled) throw new CallError(403, result.cancel_reason ?? "the member canceled the watch");
      const fresh = (result.events ?? []).map(({ type, kv = {} }): Version => {
        const decoded = decodeKeyValue(kv);
        return { revision: decoded.modRevision, kv: type === "DELETE" ? undefined : decoded };
      });
      versions = [...versions, ...fresh];
      dropped += Math.max(0, versions.length - VERSIONS_MAX);
      versions = versions.slice(-VERSIONS_MAX);
      if ((versions.at(-1)?.revision ?? 0) < current && from <= current) continue;
      const first = versions.find(({ kv }) => kv !== undefined)?.kv;
      changed({ versions, dropped, isCompacted: dropped === 0 && first !== undefined && first.version > 1 });
    }
    if (compacted === 0) return;
    from = compacted + 1;
    // The key's value at the beginning of the history; its own revision may be older.
    const { kvs } = await calls.range({ from: key, revision: compacted });
    versions = kvs.map((kv) => ({ revision: kv.modRevision, kv }));
  }
}
