// The socket factory for peer connections. This one uses plain TCP; src/server/tls implements the same interface with
// TLS.
import net from "node:net";
import { withLookup } from "../../../platform/dns/index.ts";

/** Far more than the peers of a cluster need. */
const CONNECTIONS_MAX = 256;
/** The options of every connection between members. */
export const TCP_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 5000 };

export interface Address {
  readonly host: string;
  readonly port: number;
  /** For listening on "::": leaves IPv4 to another socket. */
  readonly ipv6Only?: boolean | undefined;
  /** An https:// URL. */
  readonly isSecure?: boolean;
  /** The file of a Unix socket; host and port are then empty and 0. */
  readonly socketFile?: string | undefined;
  /** The IP address to connect from, and its family, 4 or 6. By default the system chooses. */
  readonly source?: { readonly localAddress: string; readonly family: number } | undefined;
}

/** Opens and accepts connections. */
export interface PeerSockets {
  /** Starts a connection; `ready` is called when bytes can be sent. Fails like a socket: "error", then "close". */
  connect(address: Address, ready: () => void): net.Socket;
  /** Accepts connections at an address. The caller closes the server. Rejects with ListenError. */
  listen(address: Address, onConnection: (socket: net.Socket) => void): Promise<net.Server>;
}

/** An address can't be listened on. The message is one line. */
export class ListenError extends Error {
  override readonly name = "ListenError";
}

export const TCP_SOCKETS: PeerSockets = {
  connect({ host, port, isSecure, socketFile, source }, ready) {
    if (isSecure === true) return new net.Socket().destroy(new Error("TLS is not configured"));
    if (socketFile !== undefined) return net.connect({ path: socketFile }, ready);
    return withLookup((lookup) => net.connect({ host, port, ...source, ...lookup, ...TCP_OPTIONS }, ready));
  },
  listen: ({ host, port, ipv6Only, socketFile }, onConnection) =>
    new Promise((resolve, reject) => {
      const server = net.createServer(TCP_OPTIONS, onConnection);
      server.maxConnections = CONNECTIONS_MAX;
      // Once it listens, an error concerns only the connection that it couldn't accept, and is ignored.
      server.on("error", (error) => {
        const isTaken = "code" in error && error.code === "EADDRINUSE";
        const why = isTaken ? "the address is already in use" : error.message;
        const where = socketFile ?? `${host}:${port}`;
        reject(new ListenError(`cannot listen on ${where} for peers: ${why}`, { cause: error }));
      });
      server.listen(socketFile === undefined ? { host, port, ipv6Only } : { path: socketFile }, () => resolve(server));
    }),
};

/** The other end of a connection, for the log. */
export function describeRemote({ remoteAddress, remotePort }: net.Socket): string {
  return remoteAddress === undefined ? "a Unix socket" : `${remoteAddress}:${remotePort}`;
}

/**
 * The address in a peer URL ("http://host:port", "https://host:port" or "unix:///path"); undefined if there is none
 * that can be connected to.
 */
export function peerAddressOf(url: string): Address | undefined {
  const [, socketFile] = /^unix:\/\/(.+)$/.exec(url) ?? [];
  if (socketFile !== undefined) return { host: "", port: 0, socketFile };
  if (!URL.canParse(url)) return undefined;
  const { protocol, hostname, port } = new URL(url);
  const isSecure = protocol === "https:";
  if (!(isSecure || protocol === "http:") || hostname === "") return undefined;
  const address = { host: hostname.replace(/^\[(.*)\]$/, "$1"), port: Number(port || (isSecure ? 443 : 80)) };
  return isSecure ? { ...address, isSecure } : address;
}
