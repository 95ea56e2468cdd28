// The intentional differences from Debian's etcd (3.4.23 to 3.5.30). Random sequences avoid most of these requests,
// because the servers would diverge permanently if only one of them executed a request. The tests check each of these
// requests separately instead.
//
// The sequences also avoid:
// - an explicitly encoded empty `range_end`: etcd treats it as "to the end" in some requests, and no client sends it
// - deletions at exactly the compacted revision: 3.4.23 drops their tombstones, but newer releases and Keelson keep
//   them
// - a compaction at a revision that deleted a key and put it again: 3.5.30 exits at the next read of that key
//
// Values that differ even between etcd members are not compared: IDs, the term, and the order of leases and of a
// lease's keys, which etcd takes from a hash table. A remaining TTL may differ by two seconds.
//
// One difference is a bug in etcd 3.4.23, and appears with `--size 3` (seeds 5262 and 5321): a follower lists a key as
// attached to a lease, although the transaction that would have put the key was rejected.

import type { AnyMessage } from "../../support/wire/messages.ts";
import type { Call, Operation } from "./operations.ts";
import type { NormalizedResponse } from "./side.ts";

/** A request to which Keelson and etcd respond differently. */
export interface Exception {
  readonly name: string;
  readonly why: string;
  readonly operation: Call;
  /** Keelson's response. */
  readonly ours: string;
  /** etcd's response, or undefined if the request crashes etcd. */
  readonly etcd: string | undefined;
}

export const EXCEPTIONS: readonly Exception[] = [
  {
    name: "unknown sort target",
    why: "the request crashes etcd; 3.6 and later reject it",
    operation: { kind: "call", rpc: "Range", request: { key: "a", range_end: "z", sort_target: 9 } },
    ours: "code 3: etcdserver: invalid sort option",
    etcd: undefined,
  },
  {
    name: "unknown sort order",
    why: "etcd ignores the order; 3.6 and later reject the request",
    operation: { kind: "call", rpc: "Range", request: { key: "a", sort_order: 3 } },
    ours: "code 3: etcdserver: invalid sort option",
    etcd: "accepted",
  },
  {
    name: "unknown compare result",
    why: "etcd treats the comparison as true; Keelson rejects it, because it cannot be intended",
    operation: { kind: "call", rpc: "Txn", request: { compare: [{ key: "a", result: 4, target: 0, version: 7 }] } },
    ours: "code 3: etcdserver: invalid compare result",
    etcd: "accepted",
  },
  {
    name: "a put that keeps the value of a key that the same transaction deletes",
    why: "etcd misses the overlap with an open-ended deletion, and crashes when it executes the transaction",
    operation: {
      kind: "call",
      rpc: "Txn",
      request: {
        success: [
          { request_delete_range: { key: "a", range_end: "\0" } },
          { request_put: { key: "present", ignore_value: true } },
        ],
      },
    },
    ours: "code 3: etcdserver: duplicate key given in txn request",
    etcd: undefined,
  },
  {
    name: "an ignore_lease put of a deleted key, in the failure branch of a nested transaction",
    why: "etcd crashes whenever it takes that branch",
    operation: {
      kind: "call",
      rpc: "Txn",
      request: {
        success: [
          { request_delete_range: { key: "a", range_end: "\0" } },
          {
            request_txn: {
              compare: [{ key: "present", result: 0, target: 0, version: 0 }],
              success: [{ request_put: { key: "present" } }],
              failure: [{ request_put: { key: "present", ignore_lease: true } }],
            },
          },
        ],
      },
    },
    ours: "code 3: etcdserver: duplicate key given in txn request",
    etcd: undefined,
  },
];

/**
 * Whether both servers rejected a transaction that contains an empty operation as invalid. If such a transaction has a
 * second defect, a server may report either one.
 */
export function isAmbiguousValidationError(
  operation: Operation,
  answers: readonly [NormalizedResponse, NormalizedResponse],
): boolean {
  const invalid = answers.every(
    (said) => typeof said["failure"] === "string" && said["failure"].startsWith("code 3: "),
  );
  return invalid && operation.kind === "call" && operation.rpc === "Txn" && holdsEmptyOperation(operation.request);
}

function holdsEmptyOperation(message: object): boolean {
  return Object.entries(message as AnyMessage).some(([field, value]) => {
    if (typeof value !== "object") return false;
    const inner = (Array.isArray(value) ? value : [value]) as readonly object[];
    const isBranch = field === "success" || field === "failure";
    return inner.some((one) => (isBranch && Object.keys(one).length === 0) || holdsEmptyOperation(one));
  });
}
