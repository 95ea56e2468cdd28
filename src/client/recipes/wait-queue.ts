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
    const { entry, place } = await enqueue(connection, { name, value, lease: lease.id, signal: ended });
    const header = await waitUntilFirst(connection, { name, entry, signal: ended, waits }, place);
    if (header !== undefined) acquisition = { entry, header };
    return acquisition;
  } catch (error) {
    throw ended.aborted ? ended.reason : error;
  } finally {
    if (acquisition === undefined) lease.revoke().then(cancelCleanup, () => undefined);
    else cancelCleanup();
  }
}

/** The place of an entry in the queue, as of the header's revision. */
interface Place {
  /** The key just before it. Undefined: it is at the head. */
  readonly ahead: Uint8Array | undefined;
  readonly header: Header;
}

/** The newest two keys of a queue: an entry, and the one before it. */
const LAST_TWO = { prefix: true, limit: 2, sortBy: "create", order: "descend" } as const;

/** Creates the lease's key, or finds it if an earlier attempt did. That makes the write idempotent. A free lock needs no other call. */
async function enqueue(
  connection: Connection,
  {
    name,
    value,
    lease,
    signal,
  }: { readonly name: Bytes; readonly value: Bytes; readonly lease: bigint; readonly signal: AbortSignal },
): Promise<{ readonly entry: QueueEntry; readonly place: Place | undefined }> {
  const key = Buffer.concat([queuePrefix(name), toBytes(lease.toString(16))]);
  const request = toTxnRequest({
    when: [compare.createRevision(key, "=", 0)],
    do: [op.put(key, value, { lease }), op.get(queuePrefix(name), LAST_TWO)],
    otherwise: [op.get(key)],
  });
  const { succeeded, header, responses } = await commitTxn(connection, request, { kind: "idempotent write", signal });
  const read = responses.at(-1);
  const [own, before] = read?.type === "get" ? read.kvs : [];
  if (own === undefined) throw new RpcError("internal", "a transaction answered without its operation's answer");
  const entry = { key, revision: own.createRevision, header };
  return { entry, place: succeeded ? { ahead: before?.key, header } : undefined };
}

interface Wait {
  readonly name: Bytes;
  readonly entry: QueueEntry;
  readonly signal: AbortSignal;
  readonly waits: boolean;
}

/**
 * Waits until no key of the queue is older than `entry`. Without `waits`, resolves with undefined if one is. The entry stays in the queue
 * during an outage for as long as its lease lasts.
 */
async function waitUntilFirst(
  connection: Connection,
  wait: Wait,
  first: Place | undefined,
): Promise<Header | undefined> {
  const { signal, waits } = wait;
  for (let known = first; ; known = undefined) {
    signal.throwIfAborted();
    try {
      const { ahead, header } = known ?? (await placeOf(connection, wait));
      if (ahead === undefined) return header;
      if (!waits) return undefined;
      await awaitDeletion(connection, { key: ahead, startRevision: header.revision + 1, signal });
    } catch (error) {
      if (!isOutage(error) || !waits) throw error;
    }
  }
}

/** Rejects with RpcError "not-found" if the entry's key is gone: later contenders no longer wait for it, and one of them may hold the lock. */
async function placeOf(connection: Connection, { name, entry, signal }: Wait): Promise<Place> {
  const request = toRangeRequest(queuePrefix(name), { ...LAST_TWO, maxCreateRevision: entry.revision });
  const { kvs, header } = await range(connection, request, { signal });
  const [own, before] = kvs;
  if (own?.createRevision !== entry.revision)
    throw new RpcError("not-found", "the lease ended while waiting for the turn");
  return { ahead: before?.key, header };
}

/** A key of the queue, if there is one, as of the header's revision. */
interface Found {
  readonly kv: KeyValue | undefined;
  readonly header: Header;
}

/** The key at the head of the queue. */
export async function firstInQueue(connection: Connection, name: Bytes, { signal }: Cancellable): Promise<Found> {
  const request = toRangeRequest(queuePrefix(name), { prefix: true, limit: 1, sortBy: "create", order: "ascend" });
  const { kvs, header } = await range(connection, request, { signal });
  return { kv: kvs[0], header };
}

/** Resolves when the key of an entry is gone. Waits through outages. Rejects if the watch or a read is refused, or with the signal's reason. */
export async function awaitRemoval(
  connection: Connection,
  acquisition: Acquisition,
  signal: AbortSignal,
): Promise<void> {
  const { key, revision } = acquisition.entry;
  let { header } = acquisition;
  while (!signal.aborted) {
    try {
      if (await awaitDeletion(connection, { key, startRevision: header.revision + 1, signal })) break;
      const read = await range(connection, toRangeRequest(key, {}), { signal });
      if (read.kvs[0]?.createRevision !== revision) break;
      header = read.header;
    } catch (error) {
      if (!isOutage(error)) throw error;
    }
  }
  signal.throwIfAborted();
}

/** Resolves with true when the key is deleted, and with false when a compaction hides whether it was. */
async function awaitDeletion(
  connection: Connection,
  { key, startRevision, signal }: { readonly key: Bytes; readonly startRevision: number; readonly signal: AbortSignal },
): Promise<boolean> {
  await using watcher = new Watcher(connection, key, { startRevision, without: "puts", signal });
  try {
    for await (const { events } of watcher) if (events.length > 0) return true;
  } catch (error) {
    if (!(error instanceof CompactedError)) throw error;
  }
  signal.throwIfAborted();
  return false;
}
