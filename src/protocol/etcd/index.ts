// etcd's API, as the server and the client share it. The messages are in proto/, which takes longer to load.
export { RPC_CODES, type RpcCode, RpcError } from "./rpc-error.ts";
