// The reference model of etcd's rule that a transaction must not modify the same key twice.
import type { RequestOp, TxnRequest } from "../../../db/mvcc/index.ts";
import { covers, isUnbounded } from "./key-ranges.ts";

type Write = Extract<RequestOp, { type: "put" | "delete-range" }>;

/**
 * Whether operations that may run together put a key twice, or put and delete it. "tolerated": etcd may miss the
 * conflict, because the deletion is nested or has no upper bound, and the operations can be executed.
 */
export function conflictIn({ success, failure }: TxnRequest): "none" | "refused" | "tolerated" {
  const found = [success, failure].flatMap((ops) => [
    ...ops.flatMap((op) => (op.type === "txn" ? [conflictIn(op.request)] : [])),
    ...ops.flatMap((one, at) => ops.flatMap((other, otherAt) => (at === otherAt ? [] : conflictsOf(one, other)))),
    ...ops.flatMap((op, at) => (needsChangedKey(op, ops.slice(0, at)) ? ["refused"] : [])),
  ]);
  if (found.includes("refused")) return "refused";
  return found.includes("tolerated") ? "tolerated" : "none";
}

/** The conflicts of the puts in `one` with the writes in `other`. */
function conflictsOf(one: RequestOp, other: RequestOp): ("refused" | "tolerated")[] {
  const keys = writesOf(one).flatMap(({ type, request }) => (type === "put" ? [request.key] : []));
  return writesOf(other)
    .filter(({ request }) => keys.some((key) => covers(request, key)))
    .map((write) =>
      write.type === "put" || (write === other && !isUnbounded(write.request)) ? "refused" : "tolerated",
    );
}

/** Whether a put in `op` keeps the value or lease of a key that one of the `earlier` operations may have changed. */
function needsChangedKey(op: RequestOp, earlier: readonly RequestOp[]): boolean {
  const changes = earlier.flatMap(writesOf);
  return writesOf(op).some(
    (put) => keepsValueOrLease(put) && changes.some(({ request }) => covers(request, put.request.key)),
  );
}

/** Whether a put among these executed operations keeps the value or lease of a key whose last change deleted it. */
export function keepsDeletedKey(executed: readonly RequestOp[]): boolean {
  const writes = executed.flatMap(writesOf);
  const lastChange = (key: Uint8Array, before: number) =>
    writes.slice(0, before).findLast(({ request }) => covers(request, key));
  return writes.some((put, at) => keepsValueOrLease(put) && lastChange(put.request.key, at)?.type === "delete-range");
}

/** Whether a deletion follows a put of one of its keys, in whatever branch. */
export function deletesOwnPut(request: TxnRequest): boolean {
  const writes = writesOf({ type: "txn", request });
  const isDeleted = (key: Uint8Array, after: number) =>
    writes.slice(after).some((write) => write.type === "delete-range" && covers(write.request, key));
  return writes.some((put, at) => put.type === "put" && isDeleted(put.request.key, at));
}

function keepsValueOrLease({ type, request }: Write): boolean {
  return type === "put" && (request.ignoreValue === true || request.ignoreLease === true);
}

function writesOf(op: RequestOp): readonly Write[] {
  if (op.type === "txn") return [...op.request.success, ...op.request.failure].flatMap(writesOf);
  return op.type === "range" ? [] : [op];
}
