// Provides the sockets for the members' peer ports, and tracks peer connections so that faults can target them.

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
/** The number of initial writes to record per connection: enough for the handshake, a ping and a few messages. */
const OPENING_WRITES = 8;

export function peerUrlOf(name: string): string {
  return `http://${name}:${PEER_PORT}`;
}

/** Returns two additional URLs for a machine: one for its peer port, and one for a closed port. */
export function aliasUrls(name: string): { readonly working: string; readonly closed: string } {
  return { working: peerUrlOf(name + ALIAS_SUFFIX), closed: `http://${name}:${CLOSED_PORT}` };
}

/** Adapts a simulated process's clock and random generator to the transport's Runtime interface. */
export function runtimeOn(incarnation: Incarnation): Runtime {
  return { clock: incarnation, randomBytes: (length) => incarnation.fillRandom(Buffer.allocUnsafe(length)) };
}

/** A firewall rule that blocks new connections in one direction. */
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
  /** The first writes of the dialing side. */
  readonly firstWrites: Buffer[];
}

type WriteObserver = (sender: Side, bytes: Buffer) => void;

export class PeerNetwork {
  readonly tcp: VirtualTcp;
  /** The maximum duration of a DNS lookup. */
  readonly lookupMsMax: number;
  /** The open connections that use the peer protocol, keyed by the dialing socket. */
  readonly lanes = new Map<VirtualSocket, Lane>();
  /** The current rule. There is at most one, so two members can always connect in some direction. */
  firewall: FirewallRule | undefined;
  /** Called with the client socket of each HTTP connection. Returns an observer for that connection's writes. */
  onHttp: ((caller: VirtualSocket) => WriteObserver) | undefined;
  /** The time at which a firewall last blocked a connection, keyed by "from>to". */
  readonly #blockedAtMs = new Map<string, number>();
  /** The time at which each machine's peer port was last opened. */
  readonly #openedMs = new Map<string, number>();
  /** The number of address changes of each machine. Only the latest address is reachable. */
  readonly #addressChanges = new Map<string, number>();
  readonly #httpSockets = new Set<VirtualSocket>();

  constructor(tcp: VirtualTcp, { lookupMsMax = 0 }: { readonly lookupMsMax?: number } = {}) {
    this.tcp = tcp;
    this.lookupMsMax = lookupMsMax;
  }

  /** The dialing sockets of half-open connections, whose remote machine died without closing them. */
  get halfOpenLanes(): readonly VirtualSocket[] {
    return [...this.lanes.keys()].filter(({ peer }) => peer?.incarnation.hasVanished);
  }

  /**
   * Returns when the last network fault between these members ended, or Infinity if one is active. A black-holed or
   * half-open connection outlasts the fault phase, until the transport has noticed it.
   */
  faultFreeSinceMs(names: readonly string[]): number {
    if (this.halfOpenLanes.length > 0) return Number.POSITIVE_INFINITY;
    const { network } = this.tcp;
    return Math.max(...names.flatMap((one) => names.map((other) => network.faultFreeSinceMs(one, other))));
  }

  /** Returns a process's socket factory. Virtual sockets implement only the part of net.Socket that peers use. */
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
    this.#addressChanges.set(machine, (this.#addressChanges.get(machine) ?? 0) + 1);
  }

  /** Returns whether a firewall has blocked a connection since `sinceMs`. */
  wasBlocked({ from, to }: Direction, sinceMs: number): boolean {
    return (this.#blockedAtMs.get(`${from}>${to}`) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  hasOpenedPort(machine: string, sinceMs: number): boolean {
    return (this.#openedMs.get(machine) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /** Returns the dialing sockets of the connections from one member to another. */
  lanesBetween({ from, to }: Direction): readonly VirtualSocket[] {
    return [...this.lanes.keys()].filter(
      ({ incarnation, remoteAddress }) => incarnation.name === from && remoteAddress === to,
    );
  }

  /**
   * Destroys the HTTP sockets after all processes are dead. Node retains the HTTP parser of an open socket, which would
   * keep the whole run in memory.
   */
  async releaseParsers(): Promise<void> {
    for (const socket of this.#httpSockets) socket.incarnation.runInContext(() => socket.destroy());
    await new Promise((resolve) => realSetImmediate(resolve)); // the errors that follow still belong to the run
  }

  #addressOf(machine: string): string {
    const moves = this.#addressChanges.get(machine);
    return moves === undefined ? machine : `${machine}.net${moves}`;
  }

  #connect(caller: Incarnation, { host, port, ready }: { host: string; port: number; ready(): void }): VirtualSocket {
    const rule = this.firewall;
    const firewall = rule?.from === caller.name && rule.to.includes(host) ? rule.action : undefined;
    if (firewall !== undefined) this.#blockedAtMs.set(`${caller.name}>${host}`, caller.now());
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
      const lane: Lane = { name: readHello(bodyOf(firstBytes.subarray(PREAMBLE.length)))?.lane, firstWrites: [] };
      this.lanes.set(caller, lane);
      caller.onRelease(() => this.lanes.delete(caller));
      return (sender, bytes) => {
        if (sender === "client" && lane.firstWrites.length < OPENING_WRITES) lane.firstWrites.push(bytes);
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
