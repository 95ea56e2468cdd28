// A FIFO wait queue under a key prefix, shared by locks and elections.
//
// Each contender creates a key under its own lease. The oldest key holds the lock. Every other contender watches only the key just before
// its own, so a release wakes one waiter. For example:
//     backup/1a   created at revision 7    holds the lock
//     backup/9c   created at revision 9    watches backup/1a
//     backup/4f   created at revision 12   watches backup/9c
//
// If the lease of 9c expires, 4f wakes, reads the queue again, and watches 1a. etcd's clients and its Lock and Election services use the
// same keys, so programs in any language can share a queue.

import { assert } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { LinkedAbort } from "../abort.ts";
import type { Cancellable, Connection } from "../connection/connection.ts";
import { CompactedError, isOutage } from "../errors.ts";
import { commitTxn, range } from "../kv/index.ts";
import { type Bytes, type Header, type KeyValue, toBytes } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import { compare, op, toTxnRequest } from "../kv/txn.ts";
import type { KeptLease } from "../lease.ts";
import { Watcher } from "../watch/watch.ts";

/** A contender's key under the queue's prefix. */
export interface QueueEntry {
  readonly key: Uint8Array;
  /** The revision that created the key. It grows from holder to holder, so it is a fencing token. */
  readonly revision: number;
  readonly header: Header;
}

/** `name/`, the prefix of the queue. */
export function queuePrefix(name: Bytes): Uint8Array {
  return Buffer.concat([toBytes(name), toBytes("/")]);
}

export interface Contender {
  readonly name: Bytes;
  /** The value of its key. */
  readonly value: Bytes;
  /** Owns the key. It is revoked if the contender leaves the queue. */
  readonly lease: KeptLease;
  readonly signal?: AbortSignal | undefined;
}

/** An entry that has reached the head of the queue. */
export interface Acquisition {
  readonly entry: QueueEntry;
  readonly header: Header;
}

/** Enters the queue, and waits to reach its head. Rejects with the signal's reason as soon as that is aborted. */
export async function acquire(connection: Connection, contender: Contender): Promise<Acquisition> {
  const acquisition = await contend(connection, contender, { waits: true });
  assert(acquisition !== undefined, "a wait ends with the lock or with an error");
  return acquisition;
}

/** Like `acquire`, but resolves with undefined if another contender is ahead. */
export function tryAcquire(connection: Connection, contender: Contender): Promise<Acquisition | undefined> {
  return contend(connection, contender, { waits: false });
}

/**
 * An entry that doesn't reach the head would block later ones until its lease expires. So the lease is revoked in the background, or by
 * `client.close()`.
 */
async function contend(
  connection: Connection,
  { name, value, lease, signal }: Contender,
  { waits }: { readonly waits: boolean },
): Promise<Acquisition | undefined> {
  using end = new LinkedAbort([lease.lost, signal]);
  const ended = end.signal;
  const cancelCleanup = lease.revokeAtClose();
  let acquisition: Acquisition | undefined;
  try {
    const entry = await enqueue(connection, { name, value, lease: lease.id, signal: ended });
    const header = await waitThroughOutages(connection, { name, entry, signal: ended, waits });
    if (header !== undefined) acquisition = { entry, header };
    return acquisition;
  } catch (error) {
    throw ended.aborted ? ended.reason : error;
  } finally {
    if (acquisition === undefined) lease.revoke().then(cancelCleanup, () => undefined);
    else cancelCleanup();
  }
}

/** Creates the lease's key, or finds it if an earlier attempt did. That makes the write idempotent. */
async function enqueue(
  connection: Connection,
  {
    name,
    value,
    lease,
    signal,
  }: { readonly name: Bytes; readonly value: Bytes; readonly lease: bigint; readonly signal: AbortSignal },
): Promise<QueueEntry> {
  const key = Buffer.concat([queuePrefix(name), toBytes(lease.toString(16))]);
  const request = toTxnRequest({
    when: [compare.createRevision(key, "=", 0)],
    do: [op.put(key, value, { lease })],
    otherwise: [op.get(key)],
  });
  const call = { kind: "idempotent write", signal } as const;
  const { succeeded, header, responses } = await commitTxn(connection, request, call);
  if (succeeded) return { key, revision: header.revision, header };
  const [own] = responses;
  const found = own?.type === "get" ? own.kvs[0] : undefined;
  if (found === undefined) throw new RpcError("internal", "a transaction answered without its operation's answer");
  return { key, revision: found.createRevision, header };
}

/** A key of the queue, if there is one, as of the header's revision. */
interface Found {
  readonly kv: KeyValue | undefined;
  readonly header: Header;
}

interface Wait {
  readonly name: Bytes;
  readonly entry: QueueEntry;
  readonly signal: AbortSignal;
  readonly waits: boolean;
}

/** Like `waitUntilFirst`, but retries reads that time out. The entry stays in the queue during an outage for as long as its lease lasts. */
async function waitThroughOutages(connection: Connection, wait: Wait): Promise<Header | undefined> {
  for (;;) {
    try {
      return await waitUntilFirst(connection, wait);
    } catch (error) {
      if (!isOutage(error) || !wait.waits) throw error;
    }
  }
}

/**
 * Waits until no key of the queue is older than `entry`. Without `waits`, resolves with undefined if one is. Rejects with RpcError
 * "not-found" if the entry's own key is gone.
 */
async function waitUntilFirst(
  connection: Connection,
  { name, entry, signal, waits }: Wait,
): Promise<Header | undefined> {
  for (;;) {
    signal.throwIfAborted();
    const before = await lastBefore(connection, { name, revision: entry.revision, signal });
    if (before.kv === undefined) break;
    if (!waits) return undefined;
    await awaitDeletion(connection, { key: before.kv.key, startRevision: before.header.revision + 1, signal });
  }
  // If the entry's lease ended during the wait, later contenders no longer wait for it, and one of them may hold the lock.
  const own = await range(connection, toRangeRequest(entry.key, {}), { signal });
  if (own.kvs[0]?.createRevision !== entry.revision) {
    throw new RpcError("not-found", "the lease ended while waiting for the turn");
  }
  return own.header;
}

/** The key at the head of the queue. */
export async function firstInQueue(connection: Connection, name: Bytes, { signal }: Cancellable): Promise<Found> {
  const request = toRangeRequest(queuePrefix(name), { prefix: true, limit: 1, sortBy: "create", order: "ascend" });
  const { kvs, header } = await range(connection, request, { signal });
  return { kv: kvs[0], header };
}

async function lastBefore(
  connection: Connection,
  { name, revision, signal }: { readonly name: Bytes; readonly revision: number; readonly signal: AbortSignal },
): Promise<Found> {
  const request = toRangeRequest(queuePrefix(name), {
    prefix: true,
    limit: 1,
    sortBy: "create",
    order: "descend",
    maxCreateRevision: revision - 1,
  });
  const { kvs, header } = await range(connection, request, { signal });
  return { kv: kvs[0], header };
}

/** Resolves when the key is deleted, or when a compaction hides whether it was. The caller then reads the queue again. */
async function awaitDeletion(
  connection: Connection,
  { key, startRevision, signal }: { readonly key: Bytes; readonly startRevision: number; readonly signal: AbortSignal },
): Promise<void> {
  await using watcher = new Watcher(connection, key, { startRevision, without: "puts", signal });
  try {
    for await (const { events } of watcher) if (events.length > 0) return;
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
  signal.throwIfAborted();
}
