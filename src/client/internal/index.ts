// The parts of the client that a simulation needs, and that the package doesn't export.
export { LinkedAbort } from "../abort.ts";
export { rpcErrorOf } from "../errors.ts";
export { StreamError } from "../grpc/call-stream.ts";
export { KeyValue } from "../kv/key-value.ts";
export { useClock } from "../real-time.ts";
