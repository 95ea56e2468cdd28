// A FIFO wait queue under a key prefix, shared by locks and elections.
//
// Each client puts the key `name/<lease>`, and waits until all keys with a lower create revision are deleted. With keys
// created at revisions 5, 8 and 9, the first holds the lock, the second watches the first, and the third watches the
// second. So a release wakes one waiter. etcd's clientv3/concurrency uses the same keys, so its users share locks with
// these services.

import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import { readAccessOf } from "../../auth/index.ts";
import type { Compare, RequestOp, StoredKeyValue, TxnRequest } from "../../mvcc/index.ts";
import { requirePermission } from "../access/authorization.ts";
import type { Caller } from "../access/caller.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { type Call, cancelledError } from "../service.ts";
import { execute, type ResultOf } from "./execute.ts";
import { grantLease } from "./lease-service.ts";
import { linearizeStore } from "./read-store.ts";
import { unwrapResult } from "./refusals.ts";

const SLASH = 0x2f;
/** The TTL of a lease that a service grants because the client has none. It isn't renewed. */
const IMPLICIT_LEASE_TTL_SECONDS = 60;
const CODES_MAPPED_TO_UNKNOWN: readonly RpcCode[] = [
  "not-found",
  "invalid-argument",
  "out-of-range",
  "resource-exhausted",
];

/** Returns the client's lease ID, or grants a new lease if that ID is 0. */
export async function ensureLease(
  member: Member,
  host: ApiHost,
  requestedLease: bigint,
  caller: Caller,
): Promise<bigint> {
  return requestedLease !== 0n
    ? requestedLease
    : (await grantLease(member, host, { id: 0n, ttlSeconds: IMPLICIT_LEASE_TTL_SECONDS }, caller)).id;
}

/**
 * Turns the errors in `CODES_MAPPED_TO_UNKNOWN` into UNKNOWN with the same text, as etcd's lock and election services
 * do.
 */
export async function withUnknownCode<Answer>(answer: Promise<Answer>): Promise<Answer> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof RpcError && CODES_MAPPED_TO_UNKNOWN.includes(error.code))
      throw new RpcError("unknown", error.message);
    throw error;
  }
}

/** `name/`: the prefix of all keys of a lock or an election. */
export function prefixOfName(name: Uint8Array): Uint8Array {
  return Buffer.concat([name, Buffer.of(SLASH)]);
}

/** `name/<lease in hexadecimal>`. A negative id is formatted as in Go. */
function queueKeyFor(prefix: Uint8Array, lease: bigint): Uint8Array {
  return Buffer.concat([prefix, Buffer.from(lease.toString(16))]);
}

/** The end of the range of all keys that begin with `prefix`, which ends in "/". */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array {
  const end = Uint8Array.from(prefix);
  end[end.length - 1] = SLASH + 1;
  return end;
}

/** Returns the oldest or newest key under `prefix` that was created at `maxCreateRevision` or before. */
export function findKey(
  member: Member,
  {
    prefix,
    order,
    maxCreateRevision = 0,
  }: { readonly prefix: Uint8Array; readonly order: "oldest" | "youngest"; readonly maxCreateRevision?: number },
  caller: Caller,
): StoredKeyValue | undefined {
  const request = {
    key: prefix,
    rangeEnd: prefixRangeEnd(prefix),
    sortTarget: "create" as const,
    sortOrder: order === "oldest" ? ("ascend" as const) : ("descend" as const),
    limit: 1,
    maxCreateRevision,
  };
  requirePermission(member, caller, readAccessOf(request));
  return unwrapResult(member.watchable.store.range(request)).kvs[0];
}

/** The oldest key under `prefix`, by a linearizable read. */
export async function findOldest(
  member: Member,
  prefix: Uint8Array,
  caller: Caller,
): Promise<StoredKeyValue | undefined> {
  await linearizeStore(member);
  return findKey(member, { prefix, order: "oldest" }, caller);
}

/** Executes `success` if the key was created at `revision` (0 if it must not exist), otherwise `failure`. */
export function txnIfCreatedAt(
  member: Member,
  { key, revision }: { readonly key: Uint8Array; readonly revision: number },
  { success, failure = [] }: { readonly success: readonly RequestOp[]; readonly failure?: readonly RequestOp[] },
  caller: Caller,
): Promise<ResultOf<"txn">> {
  const compare: readonly Compare[] = [{ key, target: "create", result: "equal", operand: revision }];
  const request: TxnRequest = { compare, success, failure };
  return execute(member, { type: "txn", request }, caller);
}

/** A client's key in the queue. */
export interface QueuedKey {
  readonly key: Uint8Array;
  readonly createRevision: number;
  /** The revision of the transaction. */
  readonly revision: number;
  /** The key's previous value; undefined if the key was just created. */
  readonly valueBefore: Uint8Array | undefined;
}

/** Creates the lease's key under `prefix`, or finds it. */
export async function enqueue(
  member: Member,
  { prefix, lease, value }: { readonly prefix: Uint8Array; readonly lease: bigint; readonly value: Uint8Array },
  caller: Caller,
): Promise<QueuedKey> {
  const key = queueKeyFor(prefix, lease);
  const { succeeded, responses, revision } = await txnIfCreatedAt(
    member,
    { key, revision: 0 },
    {
      success: [{ type: "put", request: { key, value, lease } }],
      failure: [{ type: "range", request: { key } }],
    },
    caller,
  );
  const [first] = responses;
  const existing = first?.type === "range" ? first.response.kvs[0] : undefined;
  if (succeeded || existing === undefined) return { key, createRevision: revision, revision, valueBefore: undefined };
  return { key, createRevision: existing.createRevision, revision, valueBefore: existing.value };
}

/**
 * Resolves when no key under `prefix` is older than that of `entry`. Rejects when the call is cancelled, and when the
 * lease has expired: another client may then lead, or hold the lock. In both cases the key is deleted.
 */
export async function waitForPredecessors(
  member: Member,
  {
    prefix,
    entry,
    what,
  }: { readonly prefix: Uint8Array; readonly entry: QueuedKey; readonly what: "election" | "mutex" },
  call: Call,
): Promise<void> {
  const findPredecessor = (): StoredKeyValue | undefined =>
    findKey(member, { prefix, order: "youngest", maxCreateRevision: entry.createRevision - 1 }, call);
  try {
    for (
      let key = findPredecessor()?.key;
      key !== undefined && isStillQueued(member, entry);
      key = findPredecessor()?.key
    )
      await waitForDeletion(member, [key, entry.key], call);
    await linearizeStore(member); // this member may not have applied the lease's revocation yet
    requirePermission(member, call, readAccessOf({ key: prefix, rangeEnd: prefixRangeEnd(prefix) }));
    if (!isStillQueued(member, entry)) throw new RpcError("unknown", `${what}: session is expired`);
  } catch (error) {
    await dequeue(member, entry, call);
    throw error;
  }
}

/** Deletes the key of `entry`, unless it now belongs to another client. */
export function dequeue(
  member: Member,
  { key, createRevision }: Pick<QueuedKey, "key" | "createRevision">,
  caller: Caller,
): Promise<ResultOf<"txn">> {
  const remove = { type: "delete-range" as const, request: { key } };
  return txnIfCreatedAt(member, { key, revision: createRevision }, { success: [remove] }, caller);
}

function isStillQueued(member: Member, { key, createRevision }: QueuedKey): boolean {
  return unwrapResult(member.watchable.store.range({ key })).kvs[0]?.createRevision === createRevision;
}

/**
 * Resolves when one of the keys, which exist, is deleted. Rejects when the call is cancelled, or when this member stops
 * receiving entries: it would never see the deletion, and its waiter would block the queue.
 */
function waitForDeletion(member: Member, keys: readonly Uint8Array[], call: Call): Promise<void> {
  return new Promise((resolve, reject) => {
    const finish = (error?: RpcError): void => {
      stream.close();
      stopListening();
      if (error === undefined) resolve();
      else reject(error);
    };
    const stream = member.watchable.openStream({ onResponses: () => finish() });
    const stopListening = member.availability.onChange(() => {
      const reason = member.availability.outage?.reason;
      if (reason !== undefined) finish(new RpcError("unavailable", `etcdserver: ${reason}`));
    });
    for (const key of keys) stream.watch({ key, noPut: true });
    call.onCancel(() => finish(cancelledError()));
  });
}
