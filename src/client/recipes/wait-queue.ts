// The recipe behind locks and elections, the one that etcd's clients and its Lock and Election services use: whoever's key under a prefix
// was created first has the acquisition. Programs in any language that use it can stand in one queue.

import { assert } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { LinkedAbort } from "../abort.ts";
import type { Connection } from "../connection/connection.ts";
import { CompactedError, isOutage } from "../errors.ts";
import { commitTxn, range } from "../kv/index.ts";
import { type Bytes, type Header, type KeyValue, toBytes } from "../kv/key-value.ts";
import { toRangeRequest } from "../kv/options.ts";
import { compare, op, toTxnRequest } from "../kv/txn.ts";
import type { KeptLease } from "../lease.ts";
import { Watcher } from "../watch/watch.ts";

/** A entry in the queue: a key of one's own under the prefix. */
export interface QueueEntry {
  readonly key: Uint8Array;
  /** The revision that created the key: grows with each acquisition, so it can fence off those who had it before. */
  readonly revision: number;
  readonly header: Header;
}

/** `name/`, the prefix of the queue. */
export function queuePrefix(name: Bytes): Uint8Array {
  return concatenated(toBytes(name), toBytes("/"));
}

export interface Contender {
  readonly name: Bytes;
  /** What all see at its entry. */
  readonly value: Bytes;
  /** Stands for the entry: it is revoked when that is given up. */
  readonly lease: KeptLease;
  readonly signal?: AbortSignal | undefined;
}

/** A entry whose acquisition it is. */
export interface Acquisition {
  readonly entry: QueueEntry;
  readonly header: Header;
}

/** Waits for the acquisition. Rejects as soon as the signal is aborted, with its reason. */
export async function acquire(connection: Connection, contender: Contender): Promise<Acquisition> {
  const acquisition = await contend(connection, contender, { waits: true });
  assert(acquisition !== undefined, "a wait ends with the lock or with an error");
  return acquisition;
}

/** The acquisition, if nobody else has it; else undefined. */
export function tryAcquire(connection: Connection, contender: Contender): Promise<Acquisition | undefined> {
  return contend(connection, contender, { waits: false });
}

/**
 * Takes a entry. If no acquisition comes of it, the entry is given up in the background, or by `client.close()`: left behind, it would block others until the
 * lease ends.
 */
async function contend(
  connection: Connection,
  { name, value, lease, signal }: Contender,
  { waits }: { readonly waits: boolean },
): Promise<Acquisition | undefined> {
  using end = new LinkedAbort([lease.lost, signal]);
  const over = end.signal;
  const keep = lease.revokeAtClose();
  let acquisition: Acquisition | undefined;
  try {
    const entry = await enqueue(connection, { name, value, lease: lease.id, signal: over });
    const header = await waitThroughOutages(connection, { name, entry, signal: over, waits });
    if (header !== undefined) acquisition = { entry, header };
    return acquisition;
  } catch (error) {
    throw over.aborted ? over.reason : error;
  } finally {
    if (acquisition === undefined) lease.revoke().then(keep, () => undefined);
    else keep();
  }
}

/** Puts a key of `lease` into the queue, with `value`, or finds the one that it has there: so it can be repeated. */
async function enqueue(
  connection: Connection,
  {
    name,
    value,
    lease,
    signal,
  }: { readonly name: Bytes; readonly value: Bytes; readonly lease: bigint; readonly signal: AbortSignal },
): Promise<QueueEntry> {
  const key = concatenated(queuePrefix(name), toBytes(lease.toString(16)));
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

interface Wait {
  readonly name: Bytes;
  readonly entry: QueueEntry;
  readonly signal: AbortSignal;
  readonly waits: boolean;
}

/** As waitUntilFirst. While no member answers, the entry remains for as long as its lease lasts, and so does the wait: each call of it has its own time. */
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
 * Waits until no key of the queue is older than `entry`; undefined: one is, and the caller is not patient. Rejects with RpcError "not-found" when the own
 * key is gone: its lease has ended meanwhile.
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
  // The own key may have gone while waiting, and with it everybody's reason to wait for us.
  const own = await range(connection, toRangeRequest(entry.key, {}), { signal });
  if (own.kvs[0]?.createRevision !== entry.revision) {
    throw new RpcError("not-found", "the lease ended while waiting for the turn");
  }
  return own.header;
}

/** The entry whose acquisition it is; undefined: the queue is empty. */
export async function firstInQueue(
  connection: Connection,
  name: Bytes,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
): Promise<KeyValue | undefined> {
  const request = toRangeRequest(queuePrefix(name), { prefix: true, limit: 1, sortBy: "create", order: "ascend" });
  return (await range(connection, request, { signal })).kvs[0];
}

async function lastBefore(
  connection: Connection,
  { name, revision, signal }: { readonly name: Bytes; readonly revision: number; readonly signal: AbortSignal },
): Promise<{ readonly kv: KeyValue | undefined; readonly header: Header }> {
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

/** Resolves when the key is gone, or may be: what happened to it was compacted meanwhile. Then the queue has to be looked at again. */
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

function concatenated(first: Uint8Array, second: Uint8Array): Uint8Array {
  return Buffer.concat([first, second]);
}
