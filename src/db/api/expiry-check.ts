// Rejects linearizable reads that depend on an expired key, on a member that cannot delete keys because its disk is full.
//
// Hiding the key would be wrong too: its deletion has no revision yet, and the key would reappear in a later read of the
// same revision. Reads that no expired key affects are served.
import type { Steps } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import type * as pb from "../../protocol/etcd/proto/index.ts";
import { accessesOf, readAccessOf } from "../auth/index.ts";
import {
  checkTxn,
  isReadOnly,
  type KeyInterval,
  keyInterval,
  type RangeRequest,
  type StoreReader,
  type TxnRequest,
} from "../mvcc/index.ts";
import { requirePermission } from "./access/authorization.ts";
import type { Member } from "./member.ts";
import type { ApiContext } from "./options.ts";
import type { BoundMethod, Call } from "./service.ts";
import { firstRefusal, rangeRequest, txnRequest } from "./services/kv/kv-messages.ts";
import { isSerializableRead } from "./services/kv/kv-service.ts";
import { prefixRangeEnd } from "./services/queue-front.ts";
import { unwrapResult } from "./services/refusals.ts";
import { prefixOfName } from "./services/wait-queue.ts";

interface Reading {
  readonly member: Member;
  readonly context: ApiContext;
  readonly call: Call;
  readonly hasExpiredKey: (range: KeyInterval) => boolean;
}

/**
 * Returns whether the response to a request depends on an expired key. It checks the caller's permission first, so that
 * the rejection reveals nothing about other keys.
 */
type Check = (message: never, reading: Reading) => Steps<boolean> | boolean;

const CHECKS: Readonly<Record<string, Check>> = {
  "/etcdserverpb.KV/Range": affectsRange,
  "/etcdserverpb.KV/RangeStream": affectsRange,
  "/etcdserverpb.KV/Txn": affectsTxn,
  "/v3electionpb.Election/Leader": affectsLeader,
  "/v3electionpb.Election/Observe": affectsLeader,
};

/** Wraps a method that reads keys. On a member that can write, the method is returned unchanged. */
export function withExpiryCheck(method: BoundMethod, member: Member, context: ApiContext): BoundMethod {
  const { expiredKeys } = member;
  const check = CHECKS[method.path];
  if (expiredKeys === undefined || check === undefined || method.kind === "bidi_stream") return method;
  const { scheduler } = context.host;
  const requireUnexpired = async (message: object, call: Call): Promise<void> => {
    if (isSerializableRead(method, message)) return;
    const hasExpiredKey = await scheduler.runTimeSliced(expiredKeys.finder(), call);
    const outcome = check(message as never, { member, context, call, hasExpiredKey });
    const isAffected = typeof outcome === "boolean" ? outcome : await scheduler.runTimeSliced(outcome, call);
    if (!isAffected) return;
    throw new RpcError(
      "resource-exhausted",
      "etcdserver: the read depends on an expired key, which this member cannot delete because its disk is full; " +
        "free up disk space, or use a serializable read, which can return expired keys",
    );
  };
  if (method.kind === "unary") {
    const handle: typeof method.handle = (request, call) =>
      requireUnexpired(request, call).then(() => method.handle(request, call));
    return { ...method, handle };
  }
  const handle: typeof method.handle = (request, responses, call) =>
    requireUnexpired(request, call).then(() => method.handle(request, responses, call));
  return { ...method, handle };
}

function affectsRange(message: pb.RangeRequest, reading: Reading): boolean {
  if (message.key.length === 0) return false; // the handler rejects the request
  const request = rangeRequest(message);
  requirePermission(reading.member, reading.call, readAccessOf(request));
  return coversExpiredKey(request, reading);
}

/** Limits and filters make no difference, because `count` includes every key. Expiry never changes a given revision. */
function coversExpiredKey({ key, rangeEnd, revision = 0 }: RangeRequest, { hasExpiredKey }: Reading): boolean {
  return revision <= 0 && hasExpiredKey(keyInterval(key, rangeEnd));
}

function* affectsTxn(message: pb.TxnRequest, reading: Reading): Steps<boolean> {
  const { member, context, call } = reading;
  const operationsMax = context.txnOperationsMax;
  // The handler rejects invalid requests and writes.
  if (firstRefusal(message, operationsMax) !== undefined) return false;
  const request = txnRequest(message, context);
  if (checkTxn(request, { operationsMax }) !== undefined || !isReadOnly(request)) return false;
  requirePermission(member, call, accessesOf({ type: "txn", request }));
  return yield* affectsBranch(member.watchable.store, request, reading);
}

/** Only the branch that is taken matters. A comparison of an expired key matters unless another comparison fails. */
function* affectsBranch(store: StoreReader, request: TxnRequest, reading: Reading): Steps<boolean> {
  const compare = request.compare.filter((comparison) => !coversExpiredKey(comparison, reading));
  const { succeeded } = unwrapResult(yield* store.readTxn({ compare, success: [], failure: [] }));
  if (succeeded && compare.length < request.compare.length) return true;
  for (const op of succeeded ? request.success : request.failure) {
    if (op.type === "range" && coversExpiredKey(op.request, reading)) return true;
    if (op.type === "txn" && (yield* affectsBranch(store, op.request, reading))) return true;
  }
  return false;
}

/** The leader has the oldest key of an election. The keys of the waiting candidates don't matter. */
function* affectsLeader({ name }: { readonly name: Uint8Array }, reading: Reading): Steps<boolean> {
  const { member, call } = reading;
  const key = prefixOfName(name);
  const candidates = { key, rangeEnd: prefixRangeEnd(key) };
  requirePermission(member, call, readAccessOf(candidates));
  if (!coversExpiredKey(candidates, reading)) return false;
  const oldest = { ...candidates, sortTarget: "create", sortOrder: "ascend", limit: 1, keysOnly: true } as const;
  const { kvs } = unwrapResult(yield* member.watchable.store.ranging(oldest));
  return kvs.some(({ key }) => coversExpiredKey({ key }, reading));
}
