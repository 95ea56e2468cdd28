// Conditional writes, which succeed only if the key has not changed since the page displayed it.
import { useState } from "preact/hooks";
import { type Bytes, toBase64 } from "../bytes.ts";
import { CallError, decodeKeyValue, type JsonRange, type KeyValue, type MemberCalls } from "../member-calls.ts";

/** The state of a key that prevented a write. */
export interface Conflict {
  readonly key: Bytes;
  /** Undefined if the key has been deleted. */
  readonly found: KeyValue | undefined;
}

interface Write {
  readonly key: Bytes;
  /** The new value, or undefined to delete the key. */
  readonly value: Bytes | undefined;
  /** The version that the user has seen, or undefined if the key must not exist. */
  readonly seen: KeyValue | undefined;
}

/** `write` rejects with CallError. After a conflict, `conflict` holds the key's other value. */
export function useConditionalWrite(calls: MemberCalls): {
  readonly write: (write: Write) => Promise<void>;
  readonly conflict: Conflict | undefined;
} {
  const [conflict, setConflict] = useState<Conflict>();
  const write = async (request: Write): Promise<void> => {
    const met = await writeKey(calls, request);
    if (met === undefined) return;
    setConflict(met);
    throw new CallError(409, conflictText(request, met));
  };
  return { write, conflict };
}

/** Writes or deletes a key, unless there is a conflict. An updated key keeps its lease. */
async function writeKey(calls: MemberCalls, { key, value, seen }: Write): Promise<Conflict | undefined> {
  const name = toBase64(key);
  const write =
    value === undefined
      ? { request_delete_range: { key: name } }
      : { request_put: { key: name, value: toBase64(value), ignore_lease: seen !== undefined } };
  const { succeeded, responses } = await calls.call<{
    succeeded?: boolean;
    responses?: { response_range?: JsonRange }[];
  }>("kv/txn", {
    compare: [{ key: name, target: "MOD", result: "EQUAL", mod_revision: seen?.modRevision ?? 0 }],
    success: [write],
    failure: [{ request_range: { key: name } }],
  });
  if (succeeded) return undefined;
  return { key, found: responses?.[0]?.response_range?.kvs?.map(decodeKeyValue)[0] };
}

function conflictText({ value, seen }: Write, { found }: Conflict): string {
  // An indeterminate write conflicts with its own retry.
  if (found?.value === value)
    return `The key ${value === undefined ? "has already been deleted" : "already exists with this value"}, possibly because an earlier attempt succeeded.`;
  const reason = seen === undefined ? "The key already exists" : "The key has changed since you opened it";
  return `${reason}, so nothing was written.`;
}
