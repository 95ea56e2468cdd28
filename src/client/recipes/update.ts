// Read-modify-write of one key, by compare-and-swap.

import type { Cancellable } from "../connection/connection.ts";
import { commitExpiring, expiringPut, newKeyLease } from "../expiring-put.ts";
import { range } from "../kv/index.ts";
import { type Bytes, KeyValue, toBytes, toMapKey } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import { compare, op } from "../kv/txn.ts";
import { ConflictBackoff } from "./conflict.ts";
import type { KeyQueues, QueueTurn } from "./key-queues.ts";
import type { KvClient } from "./recipe-client.ts";

/** Computes the new value from the key's current state. Undefined leaves the key unchanged. */
export type Change = (kv: KeyValue | undefined) => Bytes | undefined | Promise<Bytes | undefined>;

export interface UpdateOptions extends Cancellable {
  /** Deletes the key this long after the write, as for `put`. Default: the key keeps its lease, and so its deadline. */
  readonly ttlSeconds?: number | undefined;
}

interface Update extends UpdateOptions {
  /** The public method that warnings name. */
  readonly method?: string;
  readonly key: Bytes;
  readonly change: Change;
  /** `ttlSeconds` only applies if the write creates the key. */
  readonly keepsDeadline?: boolean;
}

/**
 * Writes the result of `change`, and resolves with the key's resulting state. `change` runs again if the key changed
 * concurrently. Without `ttlSeconds`, the key keeps its lease. If the outcome of the write is unknown, rejects with
 * IndeterminateError and doesn't retry.
 */
export function update(client: KvClient, queues: KeyQueues, request: Update): Promise<KeyValue | undefined> {
  return queues.run(toMapKey(request.key), request.signal, (turn) => updateInTurn(client, turn, request));
}

/** `update`, for a call that is at the head of its key's queue. */
export async function updateInTurn(
  client: KvClient,
  turn: QueueTurn,
  { method = "client.update", key, change, ttlSeconds, keepsDeadline = false, signal }: Update,
): Promise<KeyValue | undefined> {
  const { connection } = client;
  const read = toRangeRequest(key, {});
  const backoff = new ConflictBackoff(client, method, signal);
  for (;;) {
    const [kv] = (await turn.ask((timeoutMs) => range(connection, read, { signal, timeoutMs }))).kvs;
    const value = await change(kv);
    if (value === undefined) return kv;
    const txn = client.txn().when(compare.modRevision(key, "=", kv?.modRevision ?? 0));
    const keepsLease = ttlSeconds === undefined || (keepsDeadline && kv !== undefined);
    const asked = keepsLease ? undefined : newKeyLease(connection, ttlSeconds);
    if (asked === undefined) txn.do(op.put(key, value, { lease: kv?.lease }));
    else txn.do(expiringPut(key, value, asked), op.get(key, { keysOnly: true }));
    const leases = asked === undefined ? [] : [asked];
    // The read was answered, so the write has the whole timeout.
    const { succeeded, header, responses } = await turn.ask(() => commitExpiring(connection, txn, { leases, signal }));
    // Keelson may have kept the key's lease. etcd has granted the new one, and may omit it along with the value.
    const after = responses.find((response) => response.type === "get")?.kvs[0];
    const lease = after?.lease || (asked?.id ?? kv?.lease ?? 0n);
    if (succeeded) return written({ key, value, before: kv, revision: header.revision, lease });
    await backoff.pause(kv === undefined ? [] : [kv]);
  }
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
