// An HTTP request and its response, as handlers see them. Over HTTP/1.1 they are Node's objects, so the names are
// Node's, too.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import type { Readable, Writable } from "node:stream";
import type { ClientSocket } from "../client-socket.ts";

/** An HTTP request. Read its body from the stream. */
export interface HttpRequest extends Readable {
  readonly method?: string | undefined;
  /** The path and the query. */
  readonly url?: string | undefined;
  readonly headers: IncomingHttpHeaders;
  /** The client's connection. */
  readonly socket?: ClientSocket | undefined;
}

/** An HTTP response. Write its body to the stream. "close" before "finish" means that the client disconnected. */
export interface HttpResponse extends Writable {
  readonly headersSent: boolean;
  setHeader(name: string, value: number | string | readonly string[]): this;
  writeHead(status: number, headers?: OutgoingHttpHeaders): this;
  /** Sends the headers before there is a body. */
  flushHeaders(): void;
  /** See CursorReader. Absent if the response has the socket to itself. */
  backlogBytes?(): Promise<number>;
}
