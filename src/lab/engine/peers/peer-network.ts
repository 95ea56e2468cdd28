// The sockets of the members' peer ports, and the connections between them as targets of faults.

import type net from "node:net";
import * as timers from "node:timers";
import {
  bodyOf,
  type LaneName,
  type PeerSockets,
  PREAMBLE,
  type Runtime,
  readHello,
} from "../../../db/adapters/peers/index.ts";
import type { Incarnation } from "../incarnation.ts";
import type { VirtualSocket } from "../socket.ts";
import type { Side, VirtualTcp } from "../tcp.ts";
import { PeerLabels } from "./peer-labels.ts";

const { setImmediate: realSetImmediate } = timers;

export const PEER_PORT = 2380;
const CLOSED_PORT = PEER_PORT + 1;
const ALIAS_SUFFIX = ".alias";
/** A handshake, a ping and the first messages. */
const OPENING_WRITES = 8;

export function peerUrlOf(name: string): string {
  return `http://${name}:${PEER_PORT}`;
}

/** Further URLs of a machine: one leads to its peer port, and one to a closed port. */
export function aliasUrls(name: string): { readonly working: string; readonly closed: string } {
  return { working: peerUrlOf(name + ALIAS_SUFFIX), closed: `http://${name}:${CLOSED_PORT}` };
}

/** The clock and the randomness of a process, as the peer port takes them. */
export function runtimeOn(incarnation: Incarnation): Runtime {
  return { clock: incarnation, randomBytes: (length) => incarnation.fillRandom(Buffer.allocUnsafe(length)) };
}

/** A firewall's rule against new connections in one direction. */
export interface FirewallRule {
  readonly from: string;
  readonly to: readonly string[];
  readonly action: "refuses" | "drops";
}

interface Direction {
  readonly from: string;
  readonly to: string;
}

interface Lane {
  readonly name: LaneName | undefined;
  /** The caller's first writes. */
  readonly opening: Buffer[];
}

type WriteObserver = (sender: Side, bytes: Buffer) => void;

export class PeerNetwork {
  readonly tcp: VirtualTcp;
  /** Looking up a peer's name takes up to this time. */
  readonly lookupMsMax: number;
  /** The callers' ends of the open connections that speak the peer protocol. */
  readonly lanes = new Map<VirtualSocket, Lane>();
  /** The current rule. There is at most one, so two members can always connect in some direction. */
  firewall: FirewallRule | undefined;
  /** Called with the caller's end of each HTTP connection. Its result observes that connection's writes. */
  onHttp: ((caller: VirtualSocket) => WriteObserver) | undefined;
  /** By "from>to": when a firewall last stopped a connection. */
  readonly #stoppedMs = new Map<string, number>();
  /** By machine: when a process last opened the peer port. */
  readonly #openedMs = new Map<string, number>();
  /** By machine: how often it has moved. Only its latest address leads to it. */
  readonly #moves = new Map<string, number>();
  readonly #httpSockets = new Set<VirtualSocket>();

  constructor(tcp: VirtualTcp, { lookupMsMax = 0 }: { readonly lookupMsMax?: number } = {}) {
    this.tcp = tcp;
    this.lookupMsMax = lookupMsMax;
  }

  /** The callers' ends of the connections to machines that have vanished. */
  get staleLanes(): readonly VirtualSocket[] {
    return [...this.lanes.keys()].filter(({ peer }) => peer?.incarnation.hasVanished);
  }

  /** The virtual sockets have the part of Node's interface that the peer port uses. */
  socketsOn(incarnation: Incarnation): PeerSockets {
    const asNodeSocket = (socket: VirtualSocket) => socket as unknown as net.Socket;
    return {
      connect: ({ host: address, port }, ready) => {
        const [host = ""] = address.split(".");
        const isCurrent = address.replace(ALIAS_SUFFIX, "") === this.#addressOf(host);
        return asNodeSocket(this.#connect(incarnation, { host, port: isCurrent ? port : CLOSED_PORT, ready }));
      },
      listen: async ({ port }, accepted) => {
        const close = this.tcp.listen(incarnation, port, (socket) => accepted(asNodeSocket(socket)));
        this.#openedMs.set(incarnation.name, incarnation.now());
        return { close } as net.Server;
      },
    };
  }

  /** The peer URL at a machine's current address. */
  urlOf(machine: string): string {
    return peerUrlOf(this.#addressOf(machine));
  }

  /** Gives a machine another address. Connections to the old one are refused from now on. */
  move(machine: string): void {
    this.#moves.set(machine, (this.#moves.get(machine) ?? 0) + 1);
  }

  /** Whether a firewall has stopped a connection since that time. */
  wasStopped({ from, to }: Direction, sinceMs: number): boolean {
    return (this.#stoppedMs.get(`${from}>${to}`) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  hasOpenedPort(machine: string, sinceMs: number): boolean {
    return (this.#openedMs.get(machine) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /** The callers' ends of the connections from one member to another. */
  lanesBetween({ from, to }: Direction): readonly VirtualSocket[] {
    return [...this.lanes.keys()].filter(
      ({ incarnation, remoteAddress }) => incarnation.name === from && remoteAddress === to,
    );
  }

  /** Call it when all processes are dead. Node keeps the HTTP parser of an open socket, and with it the whole run. */
  async releaseParsers(): Promise<void> {
    for (const socket of this.#httpSockets) socket.incarnation.contain(() => socket.destroy());
    await new Promise((resolve) => realSetImmediate(resolve)); // the errors that follow still belong to the run
  }

  #addressOf(machine: string): string {
    const moves = this.#moves.get(machine);
    return moves === undefined ? machine : `${machine}.net${moves}`;
  }

  #connect(caller: Incarnation, { host, port, ready }: { host: string; port: number; ready(): void }): VirtualSocket {
    const rule = this.firewall;
    const firewall = rule?.from === caller.name && rule.to.includes(host) ? rule.action : undefined;
    if (firewall !== undefined) this.#stoppedMs.set(`${caller.name}>${host}`, caller.now());
    const lookupMs = caller.random.float() * this.lookupMsMax;
    let labels: PeerLabels | undefined;
    let observe: WriteObserver | undefined;
    const socket = this.tcp.connect(caller, {
      host,
      port,
      ready,
      firewall,
      delayMs: lookupMs,
      labels(sender, bytes) {
        labels ??= new PeerLabels({ isHttp: isHttp(bytes) });
        return labels.labelsIn(sender, bytes);
      },
      writing: (sender, bytes) => {
        observe ??= this.#register(socket, bytes) ?? (() => undefined);
        observe(sender, bytes);
      },
    });
    caller.after(lookupMs, () => socket.emit("lookup"));
    return socket;
  }

  #register(caller: VirtualSocket, firstBytes: Buffer): WriteObserver | undefined {
    if (!isHttp(firstBytes)) {
      const lane: Lane = { name: readHello(bodyOf(firstBytes.subarray(PREAMBLE.length)))?.lane, opening: [] };
      this.lanes.set(caller, lane);
      caller.atRelease(() => this.lanes.delete(caller));
      return (sender, bytes) => {
        if (sender === "client" && lane.opening.length < OPENING_WRITES) lane.opening.push(bytes);
      };
    }
    const accepted = caller.peer;
    if (accepted?.destroyed === false) {
      this.#httpSockets.add(accepted);
      accepted.once("close", () => this.#httpSockets.delete(accepted));
    }
    return this.onHttp?.(caller);
  }
}

function isHttp(firstBytes: Buffer): boolean {
  return firstBytes[0] !== PREAMBLE[0];
}
