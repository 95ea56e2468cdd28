// One chunk of HTTP/1.1's chunked encoding (RFC 9112 §7.1), written in several parts.
//
// etcd sends each message of a stream as one chunk, and clients such as OpenStack's etcd3gw parse each chunk as JSON.
// Node makes a chunk of each write. But a message may have a million events, too many for one string per watcher.
import { ServerResponse } from "node:http";
import type { HttpResponse } from "../http/http-exchange.ts";

/** Whether the response uses chunked encoding, which only HTTP/1.1 does. Call this after sending the headers. */
export function isChunked(response: HttpResponse): response is ServerResponse {
  return response instanceof ServerResponse && response.chunkedEncoding;
}

/** Begins a chunk. The following writes belong to it, and must have exactly `bytes` in total. */
export function beginChunk(response: ServerResponse, bytes: number): void {
  response.chunkedEncoding = false;
  response.write(`${bytes.toString(16)}\r\n`);
}

/** Ends the chunk. From here on, each write is a chunk again. */
export function endChunk(response: ServerResponse): void {
  response.write("\r\n");
  response.chunkedEncoding = true;
}
