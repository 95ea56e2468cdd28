// TCP proxies before the members' peer ports, which can cut any directed link: who connects is found by the process that owns the socket,
// so that it works for every product. Linux only (/proc).
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import net from "node:net";
import type { Duplex } from "node:stream";
import { portOf } from "./ports.ts";

interface Connection {
  readonly from: number | undefined;
  readonly to: number;
  readonly sockets: readonly net.Socket[];
}

export interface PeerProxiesOptions {
  /** The ports on which the members listen for each other. */
  readonly targets: readonly number[];
  /** The members' processes as they are now. */
  readonly pids: () => readonly (number | undefined)[];
}

/** One proxy for each member. */
export class PeerProxies {
  readonly urls: readonly string[];
  readonly #servers: readonly net.Server[];
  readonly #pids: PeerProxiesOptions["pids"];
  readonly #connections = new Set<Connection>();
  #isCut: (from: number | undefined, to: number) => boolean = () => false;
  #filterFor: ((receiver: number | undefined) => Duplex) | undefined;

  private constructor(servers: readonly net.Server[], { targets, pids }: PeerProxiesOptions) {
    this.#servers = servers;
    this.#pids = pids;
    this.urls = servers.map((server) => `http://127.0.0.1:${portOf(server)}`);
    servers.forEach((server, to) => {
      server.on("connection", (socket: net.Socket) => this.#accept(socket, { to, port: targets[to] ?? 0 }));
    });
  }

  static async listen(options: PeerProxiesOptions): Promise<PeerProxies> {
    const servers = options.targets.map(() => net.createServer({ allowHalfOpen: false }));
    await Promise.all(
      servers.map((server) => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()))),
    );
    return new PeerProxies(servers, options);
  }

  /** Members of different groups no longer reach each other; one that is in no group reaches nobody. */
  partition(groups: readonly (readonly number[])[]): void {
    const groupOf = (member: number | undefined): number =>
      groups.findIndex((group) => group.some((one) => one === member));
    this.#cut((from, to) => groupOf(from) === -1 || groupOf(from) !== groupOf(to));
  }

  /** Cuts single directed links, given as [from, to]. Both directions of a connection die with it. */
  cut(links: readonly (readonly [number, number])[]): void {
    this.#cut((from, to) => links.some((link) => link[0] === from && link[1] === to));
  }

  /** All reach all. */
  heal(): void {
    this.#isCut = () => false;
  }

  /** Each direction of a new connection passes through a stream of `filterFor`. */
  intercept(filterFor: (receiver: number | undefined) => Duplex): void {
    this.#filterFor = filterFor;
  }

  async close(): Promise<void> {
    for (const connection of this.#connections) end(connection);
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  #cut(isCut: (from: number | undefined, to: number) => boolean): void {
    this.#isCut = isCut;
    for (const connection of this.#connections) {
      if (isCut(connection.from, connection.to)) end(connection);
    }
  }

  #accept(socket: net.Socket, { to, port }: { readonly to: number; readonly port: number }): void {
    const from = socket.remotePort === undefined ? undefined : ownerOf(socket.remotePort, this.#pids());
    if (this.#isCut(from, to)) {
      socket.on("error", () => {});
      socket.destroy();
      return;
    }
    const onward = net.connect({ port, host: "127.0.0.1", noDelay: true });
    socket.setNoDelay(true);
    const connection = { from, to, sockets: [socket, onward] };
    this.#connections.add(connection);
    for (const one of connection.sockets) {
      one.on("error", () => end(connection));
      one.on("close", () => {
        end(connection);
        this.#connections.delete(connection);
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

/** Position in `pids` of the process that owns the socket with this local port; undefined when none of them does. */
function ownerOf(localPort: number, pids: readonly (number | undefined)[]): number | undefined {
  const port = `:${localPort.toString(16).toUpperCase().padStart(4, "0")}`;
  const inodes = ["/proc/net/tcp", "/proc/net/tcp6"].flatMap((table) => {
    const rows = readText(table).split("\n").slice(1);
    return rows.map((row) => row.trim().split(/\s+/)).flatMap((row) => (row[1]?.endsWith(port) ? [row[9]] : []));
  });
  const names = new Set(inodes.map((inode) => `socket:[${inode}]`));
  const found = pids.findIndex((pid) => pid !== undefined && socketsOf(pid).some((name) => names.has(name)));
  return found === -1 ? undefined : found;
}

function socketsOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
      try {
        return [readlinkSync(`/proc/${pid}/fd/${fd}`)];
      } catch {
        return []; // closed in the meantime
      }
    });
  } catch {
    return []; // the process has ended
  }
}

function readText(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
