// Converts the store's rejection reasons to RpcError, with the texts that clients match.

import { COUNTER_OVERFLOW, NOT_A_COUNTER, type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import type { Refused, StoreRefusal } from "../../mvcc/index.ts";

const REFUSALS: Readonly<Record<StoreRefusal, readonly [code: RpcCode, text: string]>> = {
  compacted: ["out-of-range", "etcdserver: mvcc: required revision has been compacted"],
  "future-revision": ["out-of-range", "etcdserver: mvcc: required revision is a future revision"],
  "key-not-found": ["invalid-argument", "etcdserver: key not found"],
  "lease-not-found": ["not-found", "etcdserver: requested lease not found"],
  "lease-exists": ["failed-precondition", "etcdserver: lease already exists"],
  "key-not-provided": ["invalid-argument", "etcdserver: key is not provided"],
  "value-provided": ["invalid-argument", "etcdserver: value is provided"],
  "lease-provided": ["invalid-argument", "etcdserver: lease is provided"],
  "too-many-operations": ["invalid-argument", "etcdserver: too many operations in txn request"],
  "duplicate-key": ["invalid-argument", "etcdserver: duplicate key given in txn request"],
  "lease-ttl-too-large": ["out-of-range", "etcdserver: too large lease TTL"],
  "not-a-counter": ["failed-precondition", NOT_A_COUNTER],
  "counter-overflow": ["out-of-range", COUNTER_OVERFLOW],
  "txn-too-large": [
    "resource-exhausted",
    "the transaction scans more than 10,000,000 keys: split it, or read smaller ranges",
  ],
  "answer-too-large": [
    "resource-exhausted",
    "the response is too large: read smaller ranges, or read outside a transaction",
  ],
  "store-replaced": ["unavailable", "the member installed a snapshot from the leader during this read; retry"],
};

export function refusalError({ refused }: Refused): RpcError {
  const [code, text] = REFUSALS[refused];
  return new RpcError(code, text);
}

/** Throws RpcError if the request was rejected. */
export function throwIfRefused(refused: Refused | undefined): void {
  if (refused !== undefined) throw refusalError(refused);
}

/** Returns the result, or throws RpcError if the request was rejected. */
export function unwrapResult<Answer extends object>(answer: Answer | Refused): Answer {
  if ("refused" in answer) throw refusalError(answer);
  return answer;
}
