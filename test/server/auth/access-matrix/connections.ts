// The connections of one caller to one member.
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import tls from "node:tls";
import { TIMEOUT_MS } from "./admin.ts";
import type { AnswerReader } from "./answer.ts";
import type { Caller } from "./callers.ts";
import type { Call } from "./calls.ts";
import { CA, type Ports } from "./guarded-cluster.ts";

/** The metrics port accepts 32 connections from all callers together. */
const SIDE_PORT_SOCKETS_MAX = 4;

export class Connections implements Disposable {
  readonly caller: Caller;
  readonly ports: Ports;
  readonly #agents: Readonly<Record<keyof Ports, http.Agent>>;
  readonly #sockets = new Set<net.Socket>();
  readonly #reserved: net.Socket[] = [];
  readonly #pending = new Set<AnswerReader>();
  readonly #idle = setTimeout(() => {
    for (const reader of this.#pending) reader.giveUp();
  }, TIMEOUT_MS);
  #session: http2.ClientHttp2Session | undefined;
  #context: tls.SecureContext | undefined;

  constructor(caller: Caller, ports: Ports) {
    this.caller = caller;
    this.ports = ports;
    const side = () => new http.Agent({ keepAlive: true, maxSockets: SIDE_PORT_SOCKETS_MAX });
    const client = Object.assign(new http.Agent({ keepAlive: true }), { createConnection: () => this.socket() });
    this.#agents = { client, metrics: side(), peer: side() };
  }

  /** The origin of the client port. */
  get origin(): string {
    return `${this.caller.certificate === undefined ? "http" : "https"}://127.0.0.1:${this.ports.client}`;
  }

  agent(port: keyof Ports): http.Agent {
    return this.#agents[port];
  }

  /** One HTTP/2 connection carries all calls that use that protocol. */
  session(): http2.ClientHttp2Session {
    this.#session ??= http2
      .connect(this.origin, { createConnection: () => this.#connect("h2"), peerMaxConcurrentStreams: 10_000 })
      .on("error", () => undefined); // its streams report the error
    return this.#session;
  }

  /** A connection to the client port, for HTTP/1.1. */
  socket(): net.Socket {
    return this.#reserved.pop() ?? this.#connect("http/1.1");
  }

  /** Opens the connections for `calls` in advance: a member that stops accepts no new ones. */
  async reserve(calls: readonly Call[]): Promise<void> {
    await once(this.session(), "remoteSettings");
    for (const { transport } of calls) {
      if (transport.port !== "client" || transport.protocol === "gRPC" || transport.protocol === "HTTP/2") continue;
      const socket = this.#connect("http/1.1");
      await once(socket, socket instanceof tls.TLSSocket ? "secureConnect" : "connect");
      this.#reserved.push(socket);
    }
  }

  /**
   * Marks the call as hung if none of this caller's calls starts or finishes for a long time. An idle timeout tolerates
   * slow machines.
   */
  supervise(reader: AnswerReader): void {
    this.#pending.add(reader);
    this.#idle.refresh();
    void reader.answer.then(() => {
      this.#pending.delete(reader);
      this.#idle.refresh();
    });
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#idle);
    this.#session?.destroy();
    for (const agent of Object.values(this.#agents)) agent.destroy();
    for (const socket of this.#sockets) socket.destroy();
  }

  #connect(protocol: "h2" | "http/1.1"): net.Socket {
    const { certificate } = this.caller;
    const address = { host: "127.0.0.1", port: this.ports.client };
    this.#context ??= certificate && tls.createSecureContext({ ca: CA, ...certificate, ecdhCurve: "X25519" });
    const socket =
      this.#context === undefined
        ? net.connect(address)
        : tls.connect({ ...address, secureContext: this.#context, ALPNProtocols: [protocol] });
    this.#sockets.add(socket);
    socket.on("error", () => undefined); // the call that uses it reports the error
    socket.on("close", () => {
      this.#sockets.delete(socket);
      if (this.#reserved.includes(socket)) this.#reserved.splice(this.#reserved.indexOf(socket), 1);
    });
    return socket.setNoDelay(true);
  }
}
