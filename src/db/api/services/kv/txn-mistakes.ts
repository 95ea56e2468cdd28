// Finds the mistake that etcd reports first, if an operation without content is one of several.

import type * as pb from "../../../../protocol/etcd/proto/index.ts";
import { checkDeleteRange, checkPut, checkRange, type Refused, refuse } from "../../../mvcc/index.ts";
import { deleteRangeRequest, putRequest, rangeRequest } from "./kv-messages.ts";

/** Checks in etcd's order: the number of operations, the keys of the comparisons, then each operation. */
export function firstMistake({ compare, success, failure }: pb.TxnRequest, operationsMax: number): Refused | undefined {
  const operations = Math.max(compare.length, success.length, failure.length);
  if (operations > operationsMax) return refuse("too-many-operations");
  if (compare.some(({ key }) => key.length === 0)) return refuse("key-not-provided");
  for (const { request } of [...success, ...failure]) {
    const mistake = mistakeOf(request, operationsMax - operations);
    if (mistake !== undefined) return mistake;
  }
  return undefined;
}

/** Throws RpcError. */
function checkSort(message: pb.RangeRequest): undefined {
  rangeRequest(message);
}

function mistakeOf(request: pb.RequestOp["request"], operationsMax: number): Refused | undefined {
  switch (request.case) {
    case "requestRange":
      return checkRange({ key: request.value.key }) ?? checkSort(request.value);
    case "requestPut":
      return checkPut(putRequest(request.value));
    case "requestDeleteRange":
      return checkDeleteRange(deleteRangeRequest(request.value));
    case "requestTxn":
      return firstMistake(request.value, operationsMax);
    default:
      return refuse("key-not-found");
  }
}
