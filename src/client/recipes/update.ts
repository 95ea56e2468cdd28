// Changing one key: read, change, write if nobody was faster.

import type { Connection } from "../connection/connection.ts";
import { commitTxn, range } from "../kv/index.ts";
import { type Bytes, KeyValue, toBytes } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import { compare, op, toTxnRequest } from "../kv/txn.ts";
import { performance } from "../real-time.ts";
import { backOff, type KeyedMutex } from "./conflict.ts";

/** The new value, from what the key is now; undefined: leave it as it is. */
export type Change = (kv: KeyValue | undefined) => Bytes | undefined | Promise<Bytes | undefined>;

/**
 * Sets a key to what `change` makes of it, and resolves with the key as it is then. `change` runs again when somebody was faster. The key keeps its
 * lease. Rejects with IndeterminateError when the outcome of the write is unknown; `change` is not run again then.
 */
export function update(
  connection: Connection,
  { key, change, mutex, signal }: { key: Bytes; change: Change; mutex: KeyedMutex; signal: AbortSignal | undefined },
): Promise<KeyValue | undefined> {
  const name = Buffer.from(toBytes(key)).toString("latin1");
  const attempts = async (): Promise<KeyValue | undefined> => {
    for (let conflicts = 1; ; conflicts++) {
      const beganMs = performance.now();
      const [kv] = (await range(connection, toRangeRequest(key, {}), { signal })).kvs;
      const value = await change(kv);
      if (value === undefined) return kv;
      const request = toTxnRequest({
        when: [compare.modRevision(key, "=", kv?.modRevision ?? 0)],
        do: [op.put(key, value, { lease: kv?.lease })],
      });
      const { succeeded, header } = await commitTxn(connection, request, { kind: "write", signal });
      if (succeeded) return written({ key, value, before: kv, revision: header.revision });
      await backOff(connection, { conflicts, beganMs, signal });
    }
  };
  return mutex.run(name, attempts, [signal, connection.ended]);
}

function written(put: { key: Bytes; value: Bytes; before: KeyValue | undefined; revision: number }): KeyValue {
  const { key, value, before, revision } = put;
  return new KeyValue({
    key: toBytes(key),
    value: toBytes(value),
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    lease: before?.lease ?? 0n,
  });
}
