// The model of the rule that a transaction changes no key twice.
import type { RequestOp, TxnRequest } from "../../../db/mvcc/index.ts";
import { covers, isOpen } from "./key-ranges.ts";

type Write = Extract<RequestOp, { type: "put" | "delete-range" }>;

/**
 * Whether operations that may run together put a key twice, or put and delete it. "tolerated": etcd may miss the conflict, because the
 * deletion is nested or has no upper bound.
 */
export function conflictIn({ success, failure }: TxnRequest): "none" | "refused" | "tolerated" {
  const found = [success, failure].flatMap((ops) => [
    ...ops.flatMap((op) => (op.type === "txn" ? [conflictIn(op.request)] : [])),
    ...ops.flatMap((one, at) => ops.flatMap((other, place) => (at === place ? [] : conflictsOf(one, other)))),
  ]);
  return found.includes("refused") ? "refused" : found.includes("tolerated") ? "tolerated" : "none";
}

/** The conflicts of the puts in `one` with the writes in `other`. */
function conflictsOf(one: RequestOp, other: RequestOp): ("refused" | "tolerated")[] {
  const keys = writesOf(one).flatMap(({ type, request }) => (type === "put" ? [request.key] : []));
  return writesOf(other)
    .filter(({ request }) => keys.some((key) => covers(request, key)))
    .map((write) => (write.type === "put" || (write === other && !isOpen(write.request)) ? "refused" : "tolerated"));
}

function writesOf(op: RequestOp): readonly Write[] {
  if (op.type === "txn") return [...op.request.success, ...op.request.failure].flatMap(writesOf);
  return op.type === "range" ? [] : [op];
}
