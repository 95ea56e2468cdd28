// Puts with a time to live. Each key has a lease of its own, which the client never renews.
//
// Such a put names a lease that doesn't exist, and a TTL. Keelson grants that lease in the same entry, or moves the
// deadline of the key's last one. etcd, an earlier release or a proxy doesn't know the TTL, and refuses the put for its
// missing lease. So the key can't become permanent: the client grants the lease, and sends the put again.
import { RpcError } from "../protocol/etcd/index.ts";
import { checkValue, is, isOn, type OptionRules, orNone, rule, warnOnce } from "./arguments.ts";
import type { Cancellable, Connection } from "./connection/connection.ts";
import { IndeterminateError, isOutage } from "./errors.ts";
import { put } from "./kv/index.ts";
import type { Bytes } from "./kv/key-value.ts";
import { PUT_RULES, type PutOperationOptions, toPutRequest } from "./kv/options.ts";
import type { PutResult, TxnResult } from "./kv/results.ts";
import type { Operation, Txn } from "./kv/txn.ts";
import { isLeaseMissing, requestLease, revokeLease } from "./lease.ts";

export interface ClientPutOptions extends PutOperationOptions, Cancellable {
  /** Deletes the key after this time, unless it is written again. `lease` and `ignoreLease` take precedence. */
  readonly ttlSeconds?: number | undefined;
}

export const CLIENT_PUT_RULES: OptionRules<ClientPutOptions> = {
  ...PUT_RULES,
  ttlSeconds: is.anything, // see `ttlOf`
  signal: is.signal,
};

const NOT_NEGATIVE = rule("above 0", (value) => Number(value) >= 0);

/** The TTL of a put in whole seconds, if it has one. Throws TypeError if it is invalid. */
export function ttlOf(method: string, options: ClientPutOptions): number | undefined {
  const { ttlSeconds = Number.POSITIVE_INFINITY, lease, ignoreLease } = options;
  if (ttlSeconds === Number.POSITIVE_INFINITY || ttlSeconds === null) return undefined;
  if (lease || isOn(ignoreLease)) return ignoreTtl(method, "beside lease or ignoreLease", "pass only one of them");
  checkValue(method, "ttlSeconds", ttlSeconds, orNone(is.seconds));
  checkValue(method, "ttlSeconds", ttlSeconds, NOT_NEGATIVE);
  // Some stores take 0 as "never expires", and others as "expires now".
  if (Number(ttlSeconds) === 0) return ignoreTtl(method, "if it is 0", "the key never expires");
  if ("id" in options && typeof options.id === "bigint") {
    throw new TypeError(`${method}: a lease is an option: put(key, value, { lease })`);
  }
  return Math.ceil(Number(ttlSeconds));
}

function ignoreTtl(method: string, when: string, advice: string): undefined {
  warnOnce(`${method}: ttlSeconds is ignored ${when}`, () => `; ${advice}`);
}

/** The lease that a put with a TTL names. */
export interface KeyLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** A revocation must be able to stop a late put. So only a cluster that can bar the id grants it with the put. */
  readonly isBarrable?: boolean;
}

/** Above every member's limit, so that a longer TTL is refused instead of overflowing. */
const TTL_SECONDS_MAX = Number.MAX_SAFE_INTEGER;

export function newKeyLease({ keyLeases }: Connection, ttlSeconds: number): KeyLease {
  return { id: keyLeases.newLeaseId(), ttlSeconds: Math.min(ttlSeconds, TTL_SECONDS_MAX) };
}

export function putExpiring(
  connection: Connection,
  { key, value, ttlSeconds }: { readonly key: Bytes; readonly value: Bytes; readonly ttlSeconds: number },
  options: ClientPutOptions,
): Promise<PutResult> {
  const { signal } = options;
  const lease = newKeyLease(connection, ttlSeconds);
  const request = withLease(toPutRequest(key, value, options), lease);
  return writeExpiring(connection, [lease], { send: () => put(connection, request, { signal }), signal });
}

/** A put for `commitExpiring`. */
export function expiringPut(key: Bytes, value: Bytes, lease: KeyLease): Operation {
  return { request: { case: "requestPut", value: withLease(toPutRequest(key, value, {}), lease) } };
}

/** Commits a transaction that has the puts of these leases in its first branch. */
export function commitExpiring(
  connection: Connection,
  txn: Txn,
  { leases, signal }: Cancellable & { readonly leases: readonly KeyLease[] },
): Promise<TxnResult> {
  const send = () => txn.commit({ signal });
  return leases.length === 0 ? send() : writeExpiring(connection, leases, { send, signal });
}

function withLease(request: ReturnType<typeof toPutRequest>, { id, ttlSeconds, isBarrable }: KeyLease): typeof request {
  const ttl = BigInt(ttlSeconds);
  return Object.assign(request, isBarrable ? { lease: id, barrableTtlSeconds: ttl } : { lease: id, ttlSeconds: ttl });
}

interface Write<Result> extends Cancellable {
  send(): Promise<Result>;
}

async function writeExpiring<Result extends PutResult | TxnResult>(
  connection: Connection,
  leases: readonly KeyLease[],
  write: Write<Result>,
): Promise<Result> {
  const support = leases.some(({ isBarrable }) => isBarrable) ? connection.barrableLeases : connection.keyLeases;
  if (!support.isLikely) return await grantAndWrite(connection, leases, write);
  try {
    return await write.send();
  } catch (error) {
    if (!isLeaseMissing(error) || error instanceof IndeterminateError) throw error;
  }
  const result = await grantAndWrite(connection, leases, write);
  // Only now is it clear that no other lease of a transaction was missing.
  if (hasWritten(result)) support.refused();
  return result;
}

/**
 * If the keys are certainly not written, the leases are revoked. If that is unknown, they are left to expire: revoking
 * them would delete keys that may have been written.
 */
async function grantAndWrite<Result extends PutResult | TxnResult>(
  connection: Connection,
  leases: readonly KeyLease[],
  { send, signal }: Write<Result>,
): Promise<Result> {
  const revokeAll = () => Promise.allSettled(leases.map(({ id }) => revokeLease(connection, id, {})));
  try {
    const grants = leases.map(({ id, ttlSeconds }) => requestLease(connection, { id, ttlSeconds, signal }));
    await Promise.all(grants).catch(notWritten);
    const result = await send();
    if (!hasWritten(result)) void revokeAll();
    return result;
  } catch (error) {
    if (error instanceof IndeterminateError) throw error;
    const revoked = revokeAll();
    if (!isOutage(error) && signal?.aborted !== true) await revoked;
    throw error;
  }
}

function hasWritten(result: PutResult | TxnResult): boolean {
  return !("succeeded" in result) || result.succeeded;
}

/** Whatever the outcome of the grant, the key wasn't written. */
function notWritten(error: unknown): never {
  if (!(error instanceof IndeterminateError)) throw error;
  throw Object.assign(new RpcError(error.code, error.message), { call: error.call });
}
