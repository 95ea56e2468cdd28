// An attempt to connect to a peer: its timeouts, and the meaning of its errors.
import net from "node:net";
import type { Address } from "./sockets.ts";

/** Above the timeouts of the resolver, which name the cause. It ends the wait for the C library, and for a long list of search domains. */
const LOOKUP_MS_MAX = 10_000;
/** From the end of the lookup to the answer to the hello. */
const CONNECT_MS_MAX = 3000;

/** Destroys a socket that takes too long. Returns a function that lifts the limit. */
export function limitConnecting(socket: net.Socket, { host, socketFile }: Address): () => void {
  let timer: NodeJS.Timeout | undefined;
  const lift = (): void => clearTimeout(timer);
  const limit = (ms: number, problem: string): void => {
    lift();
    timer = setTimeout(() => socket.destroy(new Error(problem)), ms);
  };
  const limitAnswer = (): void => limit(CONNECT_MS_MAX, "no answer in time");
  if (socketFile !== undefined || net.isIP(host) !== 0) {
    limitAnswer();
  } else {
    limit(LOOKUP_MS_MAX, `cannot resolve ${host}: no answer in time`);
    // Node also reports the lookup that was cancelled because the socket has closed.
    socket.once("lookup", () => socket.destroyed || limitAnswer());
  }
  socket.once("close", lift);
  return lift;
}

/** A host name can have several addresses, which are tried one after the other. */
export function isConnectionRefused(error: Error): boolean {
  if (error instanceof AggregateError) return error.errors.every(isConnectionRefused);
  return "code" in error && error.code === "ECONNREFUSED";
}

/** For the log. The error of several addresses has no message, and those of OpenSSL have numbers and names of source files around the reason. */
export function problemOf(error: Error): string {
  if (error instanceof AggregateError) return error.errors.map(problemOf).join("; ");
  return "reason" in error && typeof error.reason === "string" ? error.reason : error.message;
}
