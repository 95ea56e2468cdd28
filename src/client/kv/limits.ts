// Size and nesting limits of KV requests. Members enforce most of them, but etcd's error messages state neither the
// request's size nor the limit, so the client adds that information.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { TxnRequestSchema } from "../../protocol/etcd/proto/index.ts";
import { errorNameOf, etcdTextOf } from "../error-names.ts";

type TxnRequest = MessageInitShape<typeof TxnRequestSchema>;

/**
 * The deepest `op.txn` nesting that the client can encode without a stack overflow. It is far above the members'
 * default limit, because operators can raise etcd's limit.
 */
const NESTING_MAX = 2000;

const NO_SPACE_ADVICE =
  "if old values have filled the database, set auto-compaction-under-pressure=true on every member; otherwise delete keys, free disk space or raise quota-backend-bytes";

/** Throws RpcError "invalid-argument" if the transaction is nested deeper than NESTING_MAX. */
export function checkNesting(request: TxnRequest): void {
  if (measure(request).levels <= NESTING_MAX) return;
  throw nestedTooDeeply(`more than ${NESTING_MAX} levels, which is the client's limit`);
}

/** Adds the request's size and a remedy to an error caused by exceeding a limit. Returns other errors unchanged. */
export function explainLimit(error: unknown, bytes: number, txn: TxnRequest = {}): unknown {
  if (!(error instanceof RpcError)) return error;
  const name = errorNameOf(error);
  if (name === "nested-too-deeply") return nestedTooDeeply(`${measure(txn).levels} levels`);
  if (name === "request-too-large" || name === "message-too-large") {
    const limit = "the members' --max-request-bytes (default: 1572864)";
    return withAdvice(error, `the request has ${bytes} bytes; write less at once, or raise ${limit}`);
  }
  if (name === "no-space") return withAdvice(error, NO_SPACE_ADVICE);
  if (name !== "too-many-operations") return error;
  const { levels, operations } = measure(txn);
  const size =
    levels === 0
      ? `its longest list of conditions or operations has ${operations}`
      : `it counts as ${operations} operations with op.txn nested ${levels} deep`;
  return withAdvice(error, `${size}; split it, or raise the members' --max-txn-ops (default: 128)`);
}

/** Appends a hint to `error.advice` and to the stack trace. `message` is unchanged, because applications compare it. */
export function withAdvice(error: RpcError, addition: string): RpcError {
  const { message, advice, stack = "" } = error;
  const textInStack = advice === undefined ? message : `${message}; ${advice}`;
  error.advice = advice === undefined ? addition : `${advice}; ${addition}`;
  // With a function as the replacement, a "$" in the text has no special meaning.
  error.stack = stack.replace(textInStack, () => `${textInStack}; ${addition}`);
  return error;
}

export const OVERTAKEN_ADVICE = "a compaction has overtaken this iteration; start it again, or keep more history";

/** Reports excessive nesting as etcd's "too many operations" error, because each level counts as an operation. */
function nestedTooDeeply(depthText: string): RpcError {
  const remedy = "flatten it: each level counts towards the members' --max-txn-ops (default: 128)";
  const error = Object.assign(new RpcError("invalid-argument", etcdTextOf("too-many-operations")), { call: "Txn" });
  return withAdvice(error, `op.txn is nested ${depthText}; ${remedy}`);
}

/**
 * Returns a transaction's nesting depth and its operation count. As on the server, the count for a nested transaction
 * is the length of its longest list (compare, success or failure) plus the count for its parent, and the maximum is
 * returned. The traversal is iterative, and stops when the depth exceeds NESTING_MAX.
 */
function measure(request: TxnRequest): { readonly levels: number; readonly operations: number } {
  const most = { levels: 0, operations: 0 };
  const pending = [{ txn: request, depth: 0, parentOperations: 0 }];
  while (most.levels <= NESTING_MAX) {
    const next = pending.pop();
    if (next === undefined) break;
    const { compare = [], success = [], failure = [] } = next.txn;
    const operations = next.parentOperations + Math.max(compare.length, success.length, failure.length);
    most.levels = Math.max(most.levels, next.depth);
    most.operations = Math.max(most.operations, operations);
    for (const { request: inner } of [...success, ...failure]) {
      if (inner?.case === "requestTxn")
        pending.push({ txn: inner.value, depth: next.depth + 1, parentOperations: operations });
    }
  }
  return most;
}
