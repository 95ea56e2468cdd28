// The client's access to the network: DNS, TCP and TLS, or a dialer that replaces all three.
import net from "node:net";
import type { Duplex } from "node:stream";
import { assert } from "../../base/index.ts";
import { RESOLVER } from "../../platform/dns/index.ts";
import type { Endpoint } from "../endpoint.ts";
import { connectionProblem } from "../tls/connection-problem.ts";
import type { TlsConnector } from "../tls/tls-connector.ts";

/**
 * Opens a byte stream to the member at an endpoint, for example in memory or over a Unix socket. The client speaks
 * HTTP/2 on it, and destroys it when it is done.
 *
 * As with `net.connect`, the stream may still be connecting. To refuse a connection, throw, or destroy the stream with
 * an error: its message becomes the reason in "no endpoint can be reached". A stream that has `ref` and `unref` keeps
 * the process alive only while calls are pending.
 */
export type Dialer = (endpoint: Endpoint) => Duplex;

export interface Network {
  /** True if a connection attempt keeps the process alive even after `unref`, as DNS lookups and TCP handshakes do. */
  readonly dialingDelaysExit?: boolean;
  /** Reloads TLS certificates from their files. It is called before each round of connection attempts. */
  refresh(): void;
  /** Resolves the endpoint's host to its addresses, which may belong to different members. */
  addressesOf(endpoint: Endpoint, signal: AbortSignal): Promise<readonly string[]>;
  connect(endpoint: Endpoint, address: string): PendingConnection;
}

export interface PendingConnection {
  readonly stream: Duplex;
  /** Describes a failure before the server's first frame. `error` is undefined if the server closed the connection. */
  explain(error: Error | undefined): string;
}

/** Returns the real network, which uses DNS and TCP. `tls` is required if any endpoint is secure. */
export function tcpNetwork(tls: TlsConnector | undefined): Network {
  return {
    dialingDelaysExit: true,
    refresh: () => tls?.refresh(),
    addressesOf: ({ host }, signal) => RESOLVER.addressesOf(host, signal),
    connect: (endpoint, address) => {
      const stream = openSocket(endpoint, address, tls);
      // `isSecure` means that TLS is requested, and `isEncrypted` that the TLS handshake has completed.
      const attempt = { isSecure: endpoint.isSecure, isEncrypted: false, hasCertificate: tls?.hasCertificate === true };
      stream.once("secureConnect", () => {
        attempt.isEncrypted = true;
      });
      return { stream, explain: (error) => connectionProblem(error, attempt) };
    },
  };
}

/** A network in which each endpoint is one member, reached through `dialer`. */
export function dialerNetwork(dialer: Dialer): Network {
  return {
    refresh: () => undefined,
    addressesOf: async ({ host }) => [host],
    connect: (endpoint) => ({
      stream: dialer(endpoint),
      explain: (error) => error?.message ?? "the server closed the connection",
    }),
  };
}

function openSocket({ isSecure, host, port }: Endpoint, address: string, tls: TlsConnector | undefined): net.Socket {
  if (!isSecure) return net.connect({ host: address, port, noDelay: true, keepAlive: true });
  assert(tls !== undefined, "a secure endpoint must have TLS options");
  return tls.connect({ address, port, host });
}
