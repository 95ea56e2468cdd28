// The errors of etcd's API, shared by server and client. The protobuf messages have a separate entry point in proto/,
// because they take longer to load.
export { COUNTER_OVERFLOW, NOT_A_COUNTER, REASON_TRAILER, UNSUPPORTED_BY_MEMBERS, WAS_APPLIED } from "./error-texts.ts";
export { RPC_CODES, type RpcCode, RpcError } from "./rpc-error.ts";
