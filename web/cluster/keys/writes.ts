// Conditional writes, which succeed only if the key has not changed since the page displayed it.
import { type Bytes, toBase64 } from "../bytes.ts";
import { CallError, type MemberCalls } from "../member-calls.ts";

export interface Write {
  readonly key: Bytes;
  /** The new value, or undefined to delete the key. */
  readonly value: Bytes | undefined;
  /** The expected mod revision, or 0 if the key must not exist. */
  readonly seenRevision: number;
}

/** Writes or deletes a key. An updated key keeps its lease. Rejects with CallError on a conflict. */
export async function writeKey(calls: MemberCalls, { key, value, seenRevision }: Write): Promise<void> {
  const name = toBase64(key);
  const write =
    value === undefined
      ? { request_delete_range: { key: name } }
      : { request_put: { key: name, value: toBase64(value), ignore_lease: seenRevision > 0 } };
  const { succeeded = false } = await calls.call<{ succeeded?: boolean }>("kv/txn", {
    compare: [{ key: name, target: "MOD", result: "EQUAL", mod_revision: seenRevision }],
    success: [write],
  });
  if (succeeded) return;
  const reason = seenRevision === 0 ? "The key already exists" : "The key has changed since you opened it";
  throw new CallError(409, `${reason}, so nothing was written.`);
}
