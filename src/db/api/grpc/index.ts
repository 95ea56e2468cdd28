// The server side of gRPC, over our own HTTP/2 (src/protocol/http2).
export { backlogBytesOf, type CallConnection } from "./grpc-call.ts";
export { type GrpcOptions, openCall } from "./open-call.ts";
export { isExpired, readTimeout } from "./request-headers.ts";
