// Read-modify-write of one key, by compare-and-swap.

import type { Cancellable } from "../connection/connection.ts";
import { commitExpiring, expiringPut, newKeyLease } from "../expiring-put.ts";
import { type Bytes, KeyValue, toBytes, toMapKey } from "../kv/key-value.ts";
import { compare, op } from "../kv/txn.ts";
import { performance } from "../real-time.ts";
import { backOff, type KeyedMutex } from "./conflict.ts";
import type { KvClient } from "./recipe-client.ts";

/** Computes the new value from the key's current state. Undefined leaves the key unchanged. */
export type Change = (kv: KeyValue | undefined) => Bytes | undefined | Promise<Bytes | undefined>;

export interface UpdateOptions extends Cancellable {
  /** Deletes the key this long after the write, as for `put`. Default: the key keeps its lease, and so its deadline. */
  readonly ttlSeconds?: number | undefined;
}

interface Update extends UpdateOptions {
  readonly key: Bytes;
  readonly change: Change;
  readonly mutex: KeyedMutex;
  /** `ttlSeconds` only applies if the write creates the key. */
  readonly keepsDeadline?: boolean;
}

/**
 * Writes the result of `change`, and resolves with the key's resulting state. `change` runs again if the key changed
 * concurrently. Without `ttlSeconds`, the key keeps its lease. If the outcome of the write is unknown, rejects with
 * IndeterminateError and doesn't retry.
 */
export function update(
  client: KvClient,
  { key, change, mutex, ttlSeconds, keepsDeadline = false, signal }: Update,
): Promise<KeyValue | undefined> {
  const attempts = async (): Promise<KeyValue | undefined> => {
    for (let conflicts = 1; ; conflicts++) {
      const beganMs = performance.now();
      const [kv] = (await client.get(key, { signal })).kvs;
      const value = await change(kv);
      if (value === undefined) return kv;
      const txn = client.txn().when(compare.modRevision(key, "=", kv?.modRevision ?? 0));
      const keepsLease = ttlSeconds === undefined || (keepsDeadline && kv !== undefined);
      const asked = keepsLease ? undefined : newKeyLease(client.connection, ttlSeconds);
      if (asked === undefined) txn.do(op.put(key, value, { lease: kv?.lease }));
      else txn.do(expiringPut(key, value, asked), op.get(key, { keysOnly: true }));
      const leases = asked === undefined ? [] : [asked];
      const { succeeded, header, responses } = await commitExpiring(client.connection, txn, { leases, signal });
      // Keelson may have kept the key's lease. etcd has granted the new one, and may omit it along with the value.
      const read = responses.find((response) => response.type === "get")?.kvs[0];
      const lease = read?.lease || (asked?.id ?? kv?.lease ?? 0n);
      if (succeeded) return written({ key, value, before: kv, revision: header.revision, lease });
      await backOff(client, { conflicts, beganMs, signal });
    }
  };
  return mutex.run(toMapKey(key), attempts, [signal, client.connection.ended]);
}

function written(put: {
  key: Bytes;
  value: Bytes;
  before: KeyValue | undefined;
  revision: number;
  lease: bigint;
}): KeyValue {
  const { key, value, before, revision, lease } = put;
  return new KeyValue({
    key: toBytes(key),
    value: toBytes(value),
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    lease,
  });
}
