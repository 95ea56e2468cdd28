// A flat list of a transaction's parts, nested ones included, for the checks of permissions, limits and memory.
import type { Compare, PutRequest, RequestOp, TxnRequest } from "./requests.ts";

/** A comparison, or an operation other than a transaction. */
export type TxnPart = { readonly type: "compare"; readonly request: Compare } | Exclude<RequestOp, { type: "txn" }>;

/** Returns all comparisons and operations of a transaction, from both branches and from nested transactions. */
export function partsOf(request: TxnRequest): readonly TxnPart[] {
  const parts: TxnPart[] = [];
  addParts(request, parts);
  return parts;
}

/** Whether an operation is a put with a TTL, or contains one. */
export function hasTtl(op: RequestOp): boolean {
  if (op.type === "txn") return op.request.success.some(hasTtl) || op.request.failure.some(hasTtl);
  return op.type === "put" && op.request.ttlSeconds !== undefined;
}

/** Returns every put that an operation may execute. For a transaction, that includes the puts of all branches. */
export function putsOf(op: RequestOp): readonly PutRequest[] {
  const parts = op.type === "txn" ? partsOf(op.request) : [op];
  return parts.filter((part) => part.type === "put").map((put) => put.request);
}

function addParts({ compare, success, failure }: TxnRequest, parts: TxnPart[]): void {
  for (const request of compare) parts.push({ type: "compare", request });
  for (const op of success.concat(failure)) {
    if (op.type === "txn") addParts(op.request, parts);
    else parts.push(op);
  }
}
