// etcd's API, as the server and the client share it. The messages are in proto/, which takes longer to load.
export { COUNTER_OVERFLOW, NOT_A_COUNTER, REASON_TRAILER, UNSUPPORTED_BY_MEMBERS, WAS_APPLIED } from "./error-texts.ts";
export { RPC_CODES, type RpcCode, RpcError } from "./rpc-error.ts";
