// Simulated TCP: listening on ports and connecting to them.
import type { Incarnation } from "./incarnation.ts";
import type { PacketLabel, VirtualNetwork } from "./network.ts";
import { VirtualSocket } from "./socket.ts";

export type Side = "client" | "server";

interface OpenPort {
  readonly incarnation: Incarnation;
  readonly accept: (socket: VirtualSocket) => void;
}

interface ConnectOptions {
  readonly host: string;
  readonly port: number;
  /** Names the messages in a write, for the trace. */
  readonly labels: (sender: Side, bytes: Buffer) => readonly PacketLabel[];
  /** Observes each write before it is sent. */
  readonly writing?: (sender: Side, bytes: Buffer) => void;
  /** Called in the client when the connection is established. The client may write before that. */
  readonly ready?: () => void;
  /** The time until the first packet leaves. */
  readonly delayMs?: number;
  /** A firewall refuses the connection, or drops its packets. */
  readonly firewall?: "refuses" | "drops" | undefined;
}

const FIRST_CLIENT_PORT = 32_768;

export class VirtualTcp {
  readonly network: VirtualNetwork;
  /** By "host:port". */
  readonly #ports = new Map<string, OpenPort>();
  #connections = 0;

  constructor(network: VirtualNetwork) {
    this.network = network;
  }

  /** Listens until the returned function is called or the process dies. Throws if the port is in use. */
  listen(incarnation: Incarnation, port: number, accept: OpenPort["accept"]): () => void {
    if (incarnation.isDead) return () => undefined;
    const address = `${incarnation.name}:${port}`;
    if (this.#ports.has(address)) throw new Error(`listen EADDRINUSE ${address}`);
    const opened = { incarnation, accept };
    const close = (): void => {
      if (this.#ports.get(address) === opened) this.#ports.delete(address);
    };
    this.#ports.set(address, opened);
    incarnation.onDeath(close);
    return close;
  }

  /** Returns the client's end of a new connection, which is still connecting. */
  connect(client: Incarnation, options: ConnectOptions): VirtualSocket {
    const { host, port, ready, delayMs = 0, firewall } = options;
    const { network } = this;
    const [toServer, toClient] = [network.pipe(client.name, host), network.pipe(host, client.name)];
    const observers = (sender: Side) => ({
      labels: (bytes: Buffer) => options.labels(sender, bytes),
      writing(bytes: Buffer) {
        network.timeline.addToHash(bytes);
        options.writing?.(sender, bytes);
      },
    });
    const clientSocket = new VirtualSocket(client, {
      remoteAddress: host,
      remotePort: port,
      outbound: toServer,
      ...observers("client"),
    });
    const caller = { remoteAddress: client.name, remotePort: FIRST_CLIENT_PORT + this.#connections++ };
    const established = (): void => {
      if (!clientSocket.destroyed) ready?.();
    };
    const refused = (): void => {
      toServer.sever();
      clientSocket.reset("connect", "ECONNREFUSED");
    };
    if (firewall === "drops") toServer.sever();
    toServer.delay(delayMs);
    toServer.sendFrom(client, () => {
      const server = this.#ports.get(`${host}:${port}`);
      if (server === undefined || firewall === "refuses") return toClient.send(refused);
      const serverSocket = new VirtualSocket(server.incarnation, {
        ...caller,
        outbound: toClient,
        ...observers("server"),
      });
      clientSocket.peer = serverSocket;
      serverSocket.peer = clientSocket;
      if (ready !== undefined) toClient.send(() => client.deliver(established));
      server.incarnation.deliver(() => server.accept(serverSocket));
    });
    return clientSocket;
  }
}
