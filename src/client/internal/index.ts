// The parts of the client that other layers need, and that the package doesn't export.
export { LinkedAbort } from "../abort.ts";
export { checkOptions, checkValue, is, isOn, type OptionRules, rule, warnOnce } from "../arguments.ts";
export { PAGE_SIZES, type PageSizes } from "../connection/page-sizes.ts";
export { type Environment, environment, useEnvironment } from "../environment.ts";
export { type ErrorName, errorNameOf } from "../error-names.ts";
export { isOutage, type Obstacle, rpcErrorOf, UnreachableError } from "../errors.ts";
export { putExpiring } from "../expiring-put.ts";
export { StreamError } from "../grpc/call-stream.ts";
export { KeyValue } from "../kv/key-value.ts";
export { Txn } from "../kv/txn.ts";
export { requireNode } from "../node-version.ts";
export { useClock } from "../real-time.ts";
export { list } from "../recipes/read-prefix.ts";
export { retryThroughOutages } from "../recipes/retry.ts";
export { firstInQueue } from "../recipes/wait-queue.ts";
export { SnapshotFile } from "../snapshot-file.ts";
export { changeOf } from "../watch/watch.ts";
export { within } from "../within.ts";
