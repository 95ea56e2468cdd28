// The listening sockets of a member, with a connection limit and clear errors for ports that can't be opened.

import { createServer, type Server, type Socket } from "node:net";
import { assert } from "../../base/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { FlagName } from "../config/flags.ts";
import { isSecure } from "../config/values.ts";
import { openFilesMax } from "../process/open-files.ts";
import type { SecureSockets } from "../tls/index.ts";
import type { ListenUrl } from "./dual-stack.ts";
import { removeStaleSocket } from "./stale-socket.ts";

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "the port is in use",
  EACCES: "permission denied",
  EADDRNOTAVAIL: "this machine does not have that address",
};

const SOCKET_IN_USE = "the file exists, and is either not a socket or in use";

/** TCP keep-alive: a client that disappears is noticed a little later than this. */
const KEEPALIVE_MS = 30_000;

/** The kernel lowers this to its own limit, which Go uses too. Node's default of 511 overflows after a failover. */
const BACKLOG = 65_535;

/** Descriptors reserved for files and peers: a member that can't open its next log file must stop. */
const RESERVED_FILES = 150;
const CONNECTIONS_MIN = 16;
/** Once the connection count drops below this fraction of the limit, the next refusal is logged again. */
const RECOVERED_FRACTION = 0.9;

/** The number of client connections that this process's limit for open files allows. */
function connectionsAllowed(): number {
  return Math.max(CONNECTIONS_MIN, (openFilesMax() ?? Number.POSITIVE_INFINITY) - RESERVED_FILES);
}

/**
 * Called when a connection is closed because `connectionsMax` was reached. `isFirst` is true for the first refusal
 * since the count was well below the limit.
 */
export type RefusalReport = (refusal: { readonly isFirst: boolean; readonly connectionsMax: number }) => void;

export interface ListenersOptions {
  /** For https:// and unixs:// URLs. */
  readonly tls?: SecureSockets;
  /** The protocols for ALPN, the preferred one first. */
  readonly protocols?: readonly ("h2" | "http/1.1")[];
  /** Connections beyond it are closed immediately. */
  readonly connectionsMax?: number;
}

/** Open ports. Connections are queued until `accept` is called. With TLS, they begin with the handshake. */
export class Listeners {
  readonly #servers: readonly Server[];
  readonly #waiting: Socket[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #connectionsMax: number;
  #accept: ((socket: Socket) => void) | undefined;
  #refused: RefusalReport | undefined;
  /** A connection has been refused since the count was last below RECOVERED_FRACTION. */
  #isFull = false;
  #isStopped = false;

  private constructor(connectionsMax: number, servers: readonly Server[]) {
    this.#servers = servers;
    this.#connectionsMax = connectionsMax;
  }

  /** Opens all of `endpoints`, or none: throws ServerConfigError with the flag, the URL and the reason. */
  static async open(
    endpoints: readonly ListenUrl[],
    flag: FlagName,
    { tls, protocols = ["h2", "http/1.1"], connectionsMax = connectionsAllowed() }: ListenersOptions = {},
  ): Promise<Listeners> {
    const servers: Server[] = [];
    const listeners = new Listeners(connectionsMax, servers);
    const ready = (socket: Socket): void => listeners.#deliver(socket);
    try {
      for (const group of groupByAddress(endpoints)) {
        const secure = group.find(isSecure);
        const plain = group.every(isSecure) ? undefined : ready;
        const handleSocket = secure === undefined ? ready : tls?.acceptor({ secured: ready, protocols, plain });
        assert(handleSocket !== undefined, "a secure URL has a certificate (require-certificates.ts)");
        const server = await open(group[0], flag);
        servers.push(server.on("connection", (socket) => listeners.#onConnection(socket, handleSocket)));
      }
      return listeners;
    } catch (error) {
      for (const server of servers) server.close();
      throw error;
    }
  }

  /** The port numbers, in the order of the endpoints; endpoints that share a port count once. */
  get ports(): readonly number[] {
    return this.#servers.map((server) => {
      const address = server.address();
      return typeof address === "object" && address !== null ? address.port : 0;
    });
  }

  /**
   * Passes every connection to `accept`, starting with the queued ones. `refused` is called for those beyond the limit.
   */
  accept(accept: (socket: Socket) => void, refused?: RefusalReport): void {
    this.#accept = accept;
    this.#refused = refused;
    for (const socket of this.#waiting.splice(0)) accept(socket);
  }

  /** Treats a connection from another listener like one of its own, without TLS. */
  adopt(socket: Socket): void {
    if (this.#isStopped) socket.destroy();
    else this.#onConnection(socket, () => this.#deliver(socket));
  }

  /** Accepts no new connections. */
  stop(): void {
    this.#isStopped = true;
    for (const server of this.#servers) server.close();
  }

  /** Closes all connections as well. */
  close(): void {
    this.stop();
    for (const socket of this.#sockets) socket.destroy();
  }

  #onConnection(socket: Socket, handleSocket: (socket: Socket) => void): void {
    if (this.#sockets.size >= this.#connectionsMax) return this.#refuse(socket);
    this.#sockets.add(socket);
    socket.on("close", () => this.#onClose(socket));
    socket.on("error", () => socket.destroy()); // the peer disconnected; the socket's user gets "close"
    handleSocket(socket);
  }

  #deliver(socket: Socket): void {
    if (this.#accept === undefined) this.#waiting.push(socket);
    else this.#accept(socket);
  }

  #refuse(socket: Socket): void {
    socket.destroy();
    this.#refused?.({ isFirst: !this.#isFull, connectionsMax: this.#connectionsMax });
    this.#isFull = this.#refused !== undefined;
  }

  #onClose(socket: Socket): void {
    this.#sockets.delete(socket);
    // Hysteresis: otherwise a connection count that hovers around the limit would flood the log.
    if (this.#sockets.size <= RECOVERED_FRACTION * this.#connectionsMax) this.#isFull = false;
  }
}

/** As in etcd, http:// and https:// URLs may share a port: the first byte of a connection identifies its protocol. */
function groupByAddress(endpoints: readonly ListenUrl[]): readonly (readonly [ListenUrl, ...ListenUrl[]])[] {
  const groups = new Map<unknown, [ListenUrl, ...ListenUrl[]]>();
  for (const endpoint of endpoints) {
    const { host, port, socketFile } = endpoint;
    const isAnyPort = port === 0 && socketFile === undefined;
    const address = isAnyPort ? endpoint : (socketFile ?? `${host}:${port}`);
    const group = groups.get(address);
    if (group === undefined) groups.set(address, [endpoint]);
    else group.push(endpoint);
  }
  return [...groups.values()];
}

async function open({ url, host, port, ipv6Only, socketFile }: ListenUrl, flag: FlagName): Promise<Server> {
  if (socketFile !== undefined) await removeStaleSocket(socketFile);
  const server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE_MS });
  return new Promise((resolve, reject) => {
    // Once it listens, an error concerns only the connection that it couldn't accept, and is ignored.
    server.on("error", (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === "EADDRINUSE" && socketFile !== undefined;
      const why = isTaken ? SOCKET_IN_USE : (REASONS[error.code ?? ""] ?? error.message);
      reject(new ServerConfigError(`cannot listen on ${url} (--${flag}): ${why}`));
    });
    // As in Go, localhost is 127.0.0.1: clients connect to that.
    const address =
      socketFile === undefined
        ? { host: host === "localhost" ? "127.0.0.1" : host, port, ipv6Only }
        : { path: socketFile };
    server.listen({ ...address, backlog: BACKLOG }, () => resolve(server));
  });
}
