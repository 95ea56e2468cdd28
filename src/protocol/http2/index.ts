// An HTTP/2 (RFC 9113) implementation that consumes and produces bytes, and performs no I/O. It does not support server
// push, priorities or CONNECT.
//
// It exists for speed. A unary call costs the server 12 µs here, 33 µs with node:http2 and 55 µs with grpc-js (256-byte
// requests, 100 in flight, the same handler). Those libraries spend most of that time on setting up a stream.

export { ClientConnection } from "./client-connection.ts";
export type { ClientStream, ResponseListener, StreamEnd } from "./client-stream.ts";
export { CONNECTION_FIELDS } from "./field-rules.ts";
export { FrameReader } from "./frame-reader.ts";
export { ConnectionError, ERROR, FLAG, FRAME, PREFACE } from "./frames.ts";
export { HeaderDecoder } from "./hpack/decoder.ts";
export { encodeHeaders } from "./hpack/encoder.ts";
export type { HeaderField } from "./hpack/static-table.ts";
export { GrpcMessageReader, messagePrefixOf, PREFIX_BYTES, writePrefix } from "./message-reader.ts";
export { ServerConnection, type ServerOptions } from "./server-connection.ts";
export { ServerStream, type StreamListener } from "./server-stream.ts";
