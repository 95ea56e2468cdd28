// TCP proxies in front of the members' peer ports, which can cut any directed link. The caller is identified by the
// process that owns its socket, which works for both products. Linux only (/proc).
import net from "node:net";
import type { Duplex } from "node:stream";
import { portOf } from "./ports.ts";
import { SocketOwners } from "./socket-owners.ts";

interface Connection {
  readonly from: number | undefined;
  readonly to: number;
  readonly sockets: readonly net.Socket[];
}

export interface PeerProxiesOptions {
  /** The ports on which the members listen for each other. */
  readonly targets: readonly number[];
  /** The members' current process IDs. */
  readonly pids: () => readonly (number | undefined)[];
}

/** One proxy for each member. */
export class PeerProxies {
  readonly urls: readonly string[];
  readonly #servers: readonly net.Server[];
  readonly #owners: SocketOwners;
  readonly #connections = new Set<Connection>();
  #isCut: (from: number | undefined, to: number) => boolean = () => false;
  #filterFor: ((receiver: number | undefined) => Duplex) | undefined;
  #flushes = false;

  private constructor(servers: readonly net.Server[], { targets, pids }: PeerProxiesOptions) {
    this.#servers = servers;
    this.#owners = new SocketOwners(pids);
    this.urls = servers.map((server) => `http://127.0.0.1:${portOf(server)}`);
    servers.forEach((server, to) => {
      server.on("connection", (socket: net.Socket) => void this.#accept(socket, { to, port: targets[to] ?? 0 }));
    });
  }

  static async listen(options: PeerProxiesOptions): Promise<PeerProxies> {
    const servers = options.targets.map(() => net.createServer({ allowHalfOpen: false }));
    await Promise.all(
      servers.map((server) => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()))),
    );
    return new PeerProxies(servers, options);
  }

  /** Cuts the links between different groups. A member that is in no group is isolated. */
  partition(groups: readonly (readonly number[])[]): void {
    const groupOf = (member: number | undefined): number =>
      groups.findIndex((group) => group.some((one) => one === member));
    this.#cut((from, to) => groupOf(from) === -1 || groupOf(from) !== groupOf(to));
  }

  /** Cuts single directed links, given as [from, to]. Both directions of a connection die with it. */
  cut(links: readonly (readonly [number, number])[]): void {
    this.#cut((from, to) => links.some((link) => link[0] === from && link[1] === to));
  }

  /** Restores all links. */
  heal(): void {
    this.#isCut = () => false;
  }

  /**
   * Pipes each direction of every new connection through a stream created by `filterFor`. When a sender closes, bytes
   * that are still buffered in that stream are dropped, unless `flushes` is set.
   */
  intercept(filterFor: (receiver: number | undefined) => Duplex, { flushes = false } = {}): void {
    this.#flushes = flushes;
    this.#filterFor = filterFor;
  }

  async close(): Promise<void> {
    this.#cut(() => true);
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  #cut(isCut: (from: number | undefined, to: number) => boolean): void {
    this.#isCut = isCut;
    for (const connection of this.#connections) {
      if (isCut(connection.from, connection.to)) end(connection);
    }
  }

  async #accept(socket: net.Socket, { to, port }: { readonly to: number; readonly port: number }): Promise<void> {
    socket.on("error", () => {});
    const from = await this.#owners.of(socket);
    if (socket.destroyed || this.#isCut(from, to)) {
      socket.destroy();
      return;
    }
    const onward = net.connect({ port, host: "127.0.0.1", noDelay: true });
    socket.setNoDelay(true);
    const connection = { from, to, sockets: [socket, onward] };
    this.#connections.add(connection);
    for (const [one, other] of [
      [socket, onward],
      [onward, socket],
    ] as const) {
      one.on("error", () => end(connection));
      one.on("close", () => {
        const isFlushing = this.#flushes && one.readableEnded && !other.writableFinished;
        if (isFlushing) other.once("finish", () => end(connection));
        else end(connection);
        if (other.destroyed) this.#connections.delete(connection);
      });
    }
    this.#filtered(socket, to).pipe(onward);
    this.#filtered(onward, from).pipe(socket);
  }

  #filtered(source: net.Socket, receiver: number | undefined): Duplex {
    return this.#filterFor === undefined ? source : source.pipe(this.#filterFor(receiver));
  }
}

function end(connection: Connection): void {
  for (const socket of connection.sockets) socket.destroy();
}
