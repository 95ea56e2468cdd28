// The timeouts of an attempt to connect to a peer, and the interpretation of its errors.

import net from "node:net";
import type { Clock, Timer } from "../../../base/index.ts";
import { systemClock } from "../system-clock.ts";
import type { Address } from "./sockets.ts";

/**
 * Longer than the resolver's own timeouts, whose errors name the cause. This one covers getaddrinfo, and long lists of
 * search domains.
 */
const LOOKUP_MS_MAX = 10_000;
/** The timeout from the end of the DNS lookup until the handshake response. */
const CONNECT_MS_MAX = 3000;

class ConnectTimeoutError extends Error {}

/** This member or its peer has rejected the other in the peer handshake. */
export class RejectionError extends Error {}

/** Destroys the socket if connecting takes too long. Returns a function that cancels the timeout. */
export function setConnectTimeout(
  socket: net.Socket,
  { host, socketFile }: Address,
  clock: Clock = systemClock,
): () => void {
  let timer: Timer | undefined;
  const cancelTimeout = (): void => timer?.cancel();
  const startTimeout = (ms: number, problem: string): void => {
    cancelTimeout();
    timer = clock.after(ms, () => socket.destroy(new ConnectTimeoutError(problem)));
  };
  const startHandshakeTimeout = (): void => startTimeout(CONNECT_MS_MAX, "no answer in time");
  if (socketFile !== undefined || net.isIP(host) !== 0) {
    startHandshakeTimeout();
  } else {
    startTimeout(LOOKUP_MS_MAX, `cannot resolve ${host}: no answer in time`);
    // Node also reports the lookup that was cancelled because the socket has closed.
    socket.once("lookup", () => socket.destroyed || startHandshakeTimeout());
  }
  socket.once("close", cancelTimeout);
  return cancelTimeout;
}

/**
 * Whether an attempt to connect has failed because one member rejects the other. `error` is undefined if the peer has
 * closed the connection. Directly after the TLS handshake, that is how a peer rejects an untrusted certificate, because
 * Node cannot send a TLS alert.
 */
export function isRejection(error: Error | undefined, { isAfterTls }: { readonly isAfterTls: boolean }): boolean {
  if (error instanceof RejectionError) return true;
  if (error !== undefined && "code" in error && String(error.code).startsWith("ERR_SSL_")) return true;
  return isAfterTls && !(error instanceof ConnectTimeoutError);
}

/** Whether every address of the host refused the connection. */
export function isConnectionRefused(error: Error): boolean {
  if (error instanceof AggregateError) return error.errors.every(isConnectionRefused);
  return "code" in error && error.code === "ECONNREFUSED";
}

/**
 * The text of an error for the log. An AggregateError has no message, and OpenSSL's messages bury the reason among
 * codes and file names.
 */
export function describeSocketError(error: Error): string {
  if (error instanceof AggregateError) return error.errors.map(describeSocketError).join("; ");
  return "reason" in error && typeof error.reason === "string" ? error.reason : error.message;
}
