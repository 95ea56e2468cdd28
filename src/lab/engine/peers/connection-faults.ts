// Injects faults into individual peer connections, while the machines and all other connections keep working.
//
// A connection can be reset at one or both ends, stall, silently stop delivering data, or deliver a corrupt frame. The
// bulk connection can be slow, and a firewall can block one member from connecting to another.
import { type Prng, unreachable } from "../../../base/index.ts";
import type { VirtualSocket } from "../socket.ts";
import type { FirewallRule, PeerNetwork } from "./peer-network.ts";
import { SILENCE_MS_MAX, type TransportJudge } from "./transport-judge.ts";

/** The kinds of faults. These strings are also the names of coverage counters. */
export const CONNECTION_FAULTS = [
  "peer connections reset",
  "peer connections left half open",
  "peer connections stalled",
  "bulk lanes slowed",
  "peer connections silenced",
  "peer frames damaged",
  "peers that cannot be called",
] as const;

export type ConnectionFault = (typeof CONNECTION_FAULTS)[number];

interface FaultOptions {
  readonly random: Prng;
  /** The maximum duration of the fault. Does not apply to faults that last until the transport reconnects. */
  readonly leftMs: number;
}

/** Longer than an election timeout. */
const STALL_MS_MAX = 2500;
/** Longer than the transport's timeout for a silent connection. */
const SLOW_MS_MAX = 9000;
/** A connection attempt whose packets are dropped lasts until this timeout. */
const CONNECTING_MS_MAX = 3000;
/** A dialer has tried to reconnect within this time. */
const REDIAL_MS_MAX = 1000;

export class ConnectionFaults {
  readonly #peers: PeerNetwork;
  readonly #checker: TransportJudge | undefined;

  constructor(peers: PeerNetwork, checker: TransportJudge | undefined) {
    this.#peers = peers;
    this.#checker = checker;
  }

  /** Schedules random faults over the next `ms`, and calls `count` for each fault that is injected. */
  schedule(random: Prng, ms: number, count: (fault: ConnectionFault) => void): void {
    const { timeline } = this.#peers.tcp.network;
    for (let left = random.integer({ from: 1, to: 5 }); left > 0; left--) {
      const inMs = random.float() * ms;
      timeline.queue.after(inMs, () => {
        const fault = this.inject([...this.#peers.lanes.keys()], { random, leftMs: ms - inMs });
        if (fault !== undefined) count(fault);
      });
    }
  }

  /** Injects a random fault into one of the connections. Returns its kind, or undefined if it was not applicable. */
  inject(callers: readonly VirtualSocket[], options: FaultOptions): ConnectionFault | undefined {
    const { lanes, firewall, tcp } = this.#peers;
    const kind = options.random.pick(CONNECTION_FAULTS);
    const targets = callers.filter((caller) => kind !== "bulk lanes slowed" || lanes.get(caller)?.name === "bulk");
    if (targets.length === 0 || (kind === "peers that cannot be called" && firewall !== undefined)) return undefined;
    const caller = options.random.pick(targets);
    const text = `${kind}: the ${lanes.get(caller)?.name} lane from ${caller.incarnation.name} to ${caller.remoteAddress}`;
    tcp.network.timeline.emit((at) => ({ type: "annotation", at, text, topic: "fault" }));
    this.#begin(kind, caller, options);
    return kind;
  }

  /**
   * Blocks a member's outgoing connections with a firewall, and returns a function that unblocks them. The links still
   * count as working, because the member can use the connections that its peers have opened.
   */
  block({ from, to }: Omit<FirewallRule, "action">, random: Prng): () => void {
    const peers = this.#peers;
    const { network } = peers.tcp;
    const action = random.pick(["refuses", "drops"] as const);
    const text = `a firewall ${action} connections from ${from} to ${to.join(", ")}`;
    network.timeline.emit((at) => ({ type: "annotation", at, text, topic: "fault" }));
    peers.firewall = { from, to, action };
    for (const lane of to.flatMap((name) => peers.lanesBetween({ from, to: name }))) this.reset(lane);
    return () => {
      peers.firewall = undefined;
      const lingersMs = action === "drops" ? CONNECTING_MS_MAX : 0;
      for (const name of to) network.timeline.queue.after(lingersMs, network.beginLinkFault(from, name));
    };
  }

  /** Resets both ends of a connection, and drops any further data. */
  reset(caller: VirtualSocket): void {
    const { queue } = this.#peers.tcp.network.timeline;
    this.#recordFaultFor(caller, 0);
    for (const socket of [caller, caller.peer]) {
      socket?.outbound.sever();
      queue.after(0, () => socket?.reset("read", "ECONNRESET"));
    }
  }

  /** Delays the data that `socket` sends next until `ms` from now. */
  stall(socket: VirtualSocket, ms: number): void {
    this.#recordFaultFor(socket, ms);
    socket.outbound.delay(ms);
  }

  /** Drops all further packets, as when a NAT mapping expires. The transport can detect this only by a timeout. */
  silence(caller: VirtualSocket): void {
    this.#recordFaultUntilClosed(caller);
    for (const socket of [caller, caller.peer]) socket?.outbound.sever();
  }

  #begin(kind: ConnectionFault, caller: VirtualSocket, { random, leftMs }: FaultOptions): void {
    const anyEnd = random.pick([caller, caller, caller.peer ?? caller]);
    switch (kind) {
      case "peer connections reset":
        return this.reset(caller);
      case "peer connections left half open":
        return this.#leaveHalfOpen(caller);
      case "bulk lanes slowed": {
        const ms = Math.min(leftMs, SLOW_MS_MAX);
        caller.trickleNextWrite(ms);
        return this.#checker?.recordSlowdown(caller, ms);
      }
      case "peer connections stalled":
        return this.stall(anyEnd, Math.min(leftMs, random.float() * STALL_MS_MAX));
      case "peer connections silenced":
        this.silence(caller);
        return this.#checker?.requireClosing(caller);
      case "peer frames damaged":
        this.#recordFaultUntilClosed(caller);
        return anyEnd.damageNextWrite();
      case "peers that cannot be called": {
        const unblock = this.block({ from: caller.incarnation.name, to: [caller.remoteAddress] }, random);
        return this.#peers.tcp.network.timeline.queue.after(leftMs, unblock);
      }
      default:
        return unreachable(kind);
    }
  }

  /**
   * Resets only the dialer's end. The other member may be sending on this connection, and learns of the loss when the
   * dialer reconnects. If a firewall prevents that, the fault lasts until the connection's silence gives it away.
   */
  #leaveHalfOpen(caller: VirtualSocket): void {
    const { queue } = this.#peers.tcp.network.timeline;
    const [accepted, beganMs] = [caller.peer, queue.now];
    const direction = { from: caller.incarnation.name, to: caller.remoteAddress };
    this.silence(caller);
    caller.reset("read", "ECONNRESET");
    queue.after(REDIAL_MS_MAX, () => {
      if (accepted?.isOpen && this.#peers.wasBlocked(direction, beganMs)) this.#recordFaultFor(caller, SILENCE_MS_MAX);
    });
  }

  #recordFaultFor({ incarnation, remoteAddress }: VirtualSocket, ms: number): void {
    const { network } = this.#peers.tcp;
    network.timeline.queue.after(ms, network.beginLinkFault(incarnation.name, remoteAddress));
  }

  #recordFaultUntilClosed(caller: VirtualSocket): void {
    if (!caller.isOpen) return;
    caller.onRelease(this.#peers.tcp.network.beginLinkFault(caller.incarnation.name, caller.remoteAddress));
  }
}
