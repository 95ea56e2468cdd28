// The write with which a contender enters a wait queue. It also grants the contender's lease, so a free lock takes one
// round trip.
//
// etcd and cluster versions below 6 ignore that part, and refuse the put for its missing lease. The client then grants
// the lease in a write of its own, and doesn't try the short way again for a while.
//
// An attempt without an answer may arrive after the release, and would create key and lease again. So after such an
// attempt, the lease's revocation bars its id (db/mvcc/barred-ids.ts).
import type { Connection } from "../connection/connection.ts";
import { commitTxn } from "../kv/index.ts";
import type { Bytes } from "../kv/key-value.ts";
import { toPutRequest } from "../kv/options.ts";
import type { TxnResult } from "../kv/results.ts";
import { compare, type Operation, op, toTxnRequest } from "../kv/txn.ts";
import { isLeaseMissing, isLeaseTaken, type KeptLease, requestLease } from "../lease.ts";
import { performance } from "../real-time.ts";

interface ContenderPut {
  readonly key: Uint8Array;
  readonly value: Bytes;
  readonly lease: KeptLease;
  /** They follow the put, or take its place if the key exists. */
  readonly reads: readonly Operation[];
  readonly signal: AbortSignal | undefined;
}

/** Creates the key unless it exists, and leaves the lease granted. Rejects as an idempotent write does. */
export async function putContender(connection: Connection, contender: ContenderPut): Promise<TxnResult> {
  const { key, value, lease, signal } = contender;
  const askedMs = performance.now();
  if (!lease.isGranted && connection.barrableLeases.isLikely) {
    const result = await putGranting(connection, contender, askedMs);
    if (result !== undefined) return result;
  }
  if (!lease.isGranted) {
    const { id, ttlSeconds } = lease;
    const grant = await requestLease(connection, { id, ttlSeconds, signal }).catch((error: unknown) => {
      if (!lease.mayBeGrantedLate || !isLeaseTaken(error)) throw error;
      return { ttlSeconds: Math.max(1, ttlSeconds) };
    });
    lease.granted({ ttlSeconds: grant.ttlSeconds, askedMs });
  }
  const request = requestOf(contender, op.put(key, value, { lease: lease.id }));
  return await commitTxn(connection, request, { kind: "idempotent write", signal });
}

/** Undefined if the cluster doesn't grant the lease in this way. */
async function putGranting(
  connection: Connection,
  contender: ContenderPut,
  askedMs: number,
): Promise<TxnResult | undefined> {
  const { key, value, lease, signal } = contender;
  const ttlSeconds = Math.max(1, lease.ttlSeconds);
  const put = {
    ...toPutRequest(key, value, {}),
    lease: lease.id,
    grantTtlSeconds: BigInt(Math.min(ttlSeconds, Number.MAX_SAFE_INTEGER)),
  };
  const request = requestOf(contender, { request: { case: "requestPut", value: put } });
  const onUnknown = (): void => {
    lease.mayBeGrantedLate = true;
  };
  try {
    const result = await commitTxn(connection, request, { kind: "idempotent write", signal, onUnknown });
    // If the answer to the grant was lost, the first renewal shows whether the cluster has raised the TTL.
    const granted = result.responses.find((response) => response.type === "put")?.grantedTtlSeconds;
    lease.granted({ ttlSeconds: granted ?? ttlSeconds, askedMs });
    return result;
  } catch (error) {
    if (isLeaseMissing(error)) connection.barrableLeases.refused();
    // An earlier attempt has granted the lease, and its key was deleted since.
    else if (!lease.mayBeGrantedLate || !isLeaseTaken(error)) throw error;
    return undefined;
  }
}

function requestOf({ key, reads }: ContenderPut, put: Operation): ReturnType<typeof toTxnRequest> {
  return toTxnRequest({ when: [compare.createRevision(key, "=", 0)], do: [put, ...reads], otherwise: reads });
}
