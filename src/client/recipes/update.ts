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

/** Computes the new value from the key's current state. Return undefined to leave the key unchanged. */
export type Change = (kv: KeyValue | undefined) => Bytes | undefined | Promise<Bytes | undefined>;

export interface UpdateOptions extends Cancellable {
  /** Deletes the key this many seconds after the write. Default: the key keeps its current lease and expiry time. */
  readonly ttlSeconds?: number | undefined;
}

interface Update extends UpdateOptions {
  /** The name of the public method, for use in warnings. */
  readonly method?: string;
  readonly key: Bytes;
  readonly change: Change;
  /** If true, `ttlSeconds` applies only when the write creates the key. */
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

/** Runs the compare-and-swap loop of `update`, for a call that has already reached the head of its key's queue. */
export async function updateInTurn(
  client: KvClient,
  turn: QueueTurn,
  { method = "client.update", key, change, ttlSeconds, keepsDeadline = false, signal }: Update,
): Promise<KeyValue | undefined> {
  const { connection } = client;
  const read = toRangeRequest(key, {});
  const backoff = new ConflictBackoff(client, method, signal);
  for (;;) {
    // `turn.ask` sends a request within the timeout that all calls in the key's queue share.
    const { kvs } = await turn.ask((timeoutMs) => range(connection, read, { signal, timeoutMs }));
    const [kv] = kvs;
    const value = await change(kv);
    if (value === undefined) return kv;
    // A key that does not exist compares as revision 0.
    const txn = client.txn().when(compare.modRevision(key, "=", kv?.modRevision ?? 0));
    const keepsLease = ttlSeconds === undefined || (keepsDeadline && kv !== undefined);
    const newLease = keepsLease ? undefined : newKeyLease(connection, ttlSeconds);
    if (newLease === undefined) txn.do(op.put(key, value, { lease: kv?.lease }));
    else txn.do(expiringPut(key, value, newLease), op.get(key, { keysOnly: true }));
    const leases = newLease === undefined ? [] : [newLease];
    // The read's response restarted the queue's timeout, so the write can use the full request timeout.
    const { succeeded, header, responses } = await turn.ask(() => commitExpiring(connection, txn, { leases, signal }));
    if (succeeded) {
      // Prefer the lease that was read back, because Keelson may reuse the key's existing lease. etcd always uses the
      // requested lease, but may report 0n for it in a keys-only read.
      const reportedLease = responses.find((response) => response.type === "get")?.kvs[0]?.lease;
      const requestedLease = newLease?.id ?? kv?.lease ?? 0n;
      return stateAfterPut({
        key,
        value,
        before: kv,
        revision: header.revision,
        lease: reportedLease || requestedLease,
      });
    }
    await backoff.pause(kv === undefined ? [] : [kv]);
  }
}

/** Computes the state of a key after a successful put, without reading it again. */
function stateAfterPut(put: {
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
