// Changes of keys. Each is made only if the key is still as the page has shown it.
import { type Bytes, toBase64 } from "../bytes.ts";
import { CallError, type MemberCalls } from "../member-calls.ts";

export interface Write {
  readonly key: Bytes;
  /** Undefined: delete it. */
  readonly value: Bytes | undefined;
  /** The mod revision of the replaced value; 0: the key doesn't exist. */
  readonly seenRevision: number;
}

/** An existing key keeps its lease. Rejects with CallError if the key has changed since. */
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
  const now = seenRevision === 0 ? "The key already exists" : "The key has changed since you opened it";
  throw new CallError(409, `${now}, so nothing was written.`);
}
