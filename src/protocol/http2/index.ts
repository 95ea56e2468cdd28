// HTTP/2 (RFC 9113) as a function of bytes, without pushes, priorities and CONNECT, and with as few system calls and callbacks as possible.

export { ClientConnection } from "./client-connection.ts";
export type { ClientStream, ResponseListener, StreamEnd } from "./client-stream.ts";
export { CONNECTION_FIELDS } from "./field-rules.ts";
export { ConnectionError, ERROR, PREFACE } from "./frames.ts";
export { encodeHeaders } from "./hpack/encoder.ts";
export type { HeaderField } from "./hpack/static-table.ts";
export { GrpcMessageReader, PREFIX_BYTES, prefixOf, writePrefix } from "./message-reader.ts";
export { ServerConnection, type ServerOptions } from "./server-connection.ts";
export { ServerStream, type StreamListener } from "./server-stream.ts";
