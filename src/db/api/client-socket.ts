// Types for a client connection and its events, and the error handling that confines a failure to one connection.

import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { AssertionError } from "../../base/index.ts";
import type { BoundMethod } from "./service.ts";

/** A client's connection: a socket, or any other byte stream. It must close, or end, when the client's side does. */
export interface ClientSocket extends Duplex {
  /** Identifies the client in logs and in the sign-in queue. */
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/** An internal error closed the connection to `client` (its address and port). */
export type FailureReport = (error: unknown, client: string) => void;

/**
 * Closes a connection after an internal error. An AssertionError is rethrown instead, and stops the process:
 * `src/protocol/http2` and `src/db/api` assert nothing about clients, so an invariant of the replica or its store is
 * broken.
 */
export function failConnection(socket: ClientSocket, error: unknown, report: FailureReport | undefined): void {
  if (error instanceof AssertionError) throw error;
  const client = clientOf(socket);
  socket.destroy();
  report?.(error, client);
}

/** The client's address and port, for the log. */
export function clientOf({ remoteAddress = "unknown", remotePort = 0 }: ClientSocket): string {
  return `${remoteAddress}:${remotePort}`;
}

/** Events of a connection. */
export interface ConnectionObserver {
  /** A call has started. `clientVersion` is the unvalidated `client-api-version` header of etcd's Go client. */
  readonly started?: (method: BoundMethod, clientVersion: string | undefined) => void;
  /** A streaming call has sent responses, or a bidirectional one has received a request. */
  readonly streamed?: (method: BoundMethod, direction: "sent" | "received", messages: number) => void;
  /** Called for each call over HTTP/1.1. That traffic is not reported through `sentBytes` and `receivedBytes`. */
  readonly calledOverHttp1?: (socket: Socket) => void;
  /** A call has ended. */
  readonly handled?: (method: BoundMethod, status: number, ms: number) => void;
  readonly sentBytes?: (bytes: number) => void;
  readonly receivedBytes?: (bytes: number) => void;
  /** An internal error has closed a connection. */
  readonly failed?: FailureReport;
}
