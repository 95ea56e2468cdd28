// Simulates the network between replicas, with partitions, one-way link failures, loss, delay, reordering and
// duplication. Client traffic bypasses this network.
import { countWhile } from "../../../base/index.ts";
import type { CutLink, DropReason, TraceEvent } from "../../../lab/trace/index.ts";
import { BROADCAST, type CourseAddress, type PeerDatagram } from "../../protocol.ts";
import type { CourseConfig } from "../config/config.ts";
import { FaultInjector } from "./fault-injector.ts";
import type { Fleet } from "./fleet.ts";
import type { Counts } from "./statistics.ts";
import { TimedQueue } from "./timed-queue.ts";

/** A parsed replica message, together with the host's raw representation. */
export interface PeerPacket<Packet> {
  readonly message: PeerDatagram;
  readonly packet: Packet;
  readonly bytes: number;
}

/** One message to one receiver; `id` names it in the trace. */
interface Transmission<Packet> {
  readonly id: number;
  readonly from: CourseAddress;
  readonly to: CourseAddress;
  readonly type: string;
  readonly packet: Packet;
}

/** Decides whether a message between two connected replicas is delivered, held or dropped. */
export type Interceptor = (sent: {
  readonly from: CourseAddress;
  readonly to: CourseAddress;
  readonly message: PeerDatagram;
}) => "pass" | "hold" | "lose";

/** Numbers the messages of a run for its trace, those of clients included. */
export interface MessageNumbers {
  next(): number;
}

/** The network's dependencies. */
export interface NetworkDependencies<Packet> {
  readonly config: Pick<CourseConfig, "drops" | "faults">;
  readonly seed: string;
  readonly fleet: Fleet<Packet>;
  readonly counts: Counts;
  readonly numbers: MessageNumbers;
  /** Receives partition and heal events. */
  readonly observe: ((event: TraceEvent) => void) | undefined;
  /** Receives each message. */
  readonly observeMessage: ((event: TraceEvent) => void) | undefined;
}

/** The settings of a network that injects no random faults. */
export const RELIABLE_NETWORK = {
  drops: 0,
  faults: { delayMs: 0, jitterMs: 0, reorder: 0, reorderMs: 0, duplicate: 0 },
};

/** Routes messages between replicas and injects faults. */
export class CourseNetwork<Packet> {
  /** Set by a test step to hold or drop specific messages. */
  interceptor: Interceptor | undefined;
  readonly #deps: NetworkDependencies<Packet>;
  readonly #injector: FaultInjector;
  readonly #inFlight = new TimedQueue<Transmission<Packet>>();
  /** The messages that the interceptor has held, in order. */
  readonly #held: (Transmission<Packet> & { readonly sentAt: number })[] = [];
  /** The delivery time of the latest in-order message on each link. */
  readonly #lastDue = new Map<string, number>();
  /** The partition's groups, which cover all replicas. Only the first group is used to identify the leader. */
  #sides: readonly (readonly CourseAddress[])[];
  /** Links cut in one direction, as "from/to". */
  readonly #cuts = new Set<string>();

  constructor(deps: NetworkDependencies<Packet>) {
    this.#deps = deps;
    this.#sides = [deps.fleet.ids];
    const { seed, config } = deps;
    this.#injector = new FaultInjector({ seed, drops: config.drops, faults: config.faults });
  }

  /** Splits the replicas: `majority` on one side, all others on the other. Replaces an earlier split. */
  partition(majority: readonly CourseAddress[], now: number): void {
    const { ids } = this.#deps.fleet;
    this.#sides = [ids.filter((id) => majority.includes(id)), ids.filter((id) => !majority.includes(id))];
    this.#observePartition(now);
  }

  /** Replaces the partition and all cuts: two replicas are linked only if one of the groups has both. */
  connect(groups: readonly (readonly CourseAddress[])[], now: number): void {
    this.#sides = this.#deps.fleet.ids.map((id) => [id]);
    for (const group of groups.toReversed()) {
      const joined = this.#sides.filter((side) => side.some((id) => group.includes(id)));
      this.#sides = [joined.flat().sort(), ...this.#sides.filter((side) => !joined.includes(side))];
    }
    const links = this.#sides.flatMap((side) => side.flatMap((from) => side.map((to) => ({ from, to }))));
    const isMissing = ({ from, to }: CutLink) =>
      from !== to && !groups.some((ids) => ids.includes(from) && ids.includes(to));
    this.#cuts.clear();
    this.cut(links.filter(isMissing), now);
  }

  /**
   * Delivers the held messages that were sent at or before `sentBy`, unless their link has since been cut. Returns a
   * function that delivers one sender's released messages again, as duplicates.
   */
  release({ sentBy }: { readonly sentBy: number }, now: number): (sender: CourseAddress, later: number) => void {
    const released = this.#held.splice(
      0,
      countWhile(this.#held, ({ sentAt }) => sentAt <= sentBy),
    );
    const deliver = (transmission: Transmission<Packet>, at: number): void => {
      if (this.#isSeparated(transmission.from, transmission.to)) this.#drop(transmission, "partition", at);
      else this.#deliver(transmission, at);
    };
    for (const transmission of released) deliver(transmission, now);
    return (sender, later) => {
      for (const transmission of released) if (transmission.from === sender) deliver(transmission, later);
    };
  }

  /** Cuts the given links in one direction, in addition to any existing cuts. */
  cut(links: readonly { readonly from: CourseAddress; readonly to: CourseAddress }[], now: number): void {
    for (const { from, to } of links) this.#cuts.add(`${from}/${to}`);
    this.#observePartition(now);
  }

  /** Ends the partition and all cuts. */
  heal(now: number): void {
    this.#sides = [this.#deps.fleet.ids];
    this.#cuts.clear();
    this.#deps.observe?.({ type: "heal", at: now });
  }

  /**
   * Whether this replica's `leader` field is used to identify the leader. False on the minority side of a partition.
   */
  isOnMajoritySide(id: CourseAddress): boolean {
    return this.#sides[0]?.includes(id) ?? false;
  }

  /** Routes a message from the replica `from` to its receiver, or to all others. */
  route(from: CourseAddress, packet: PeerPacket<Packet>, now: number): void {
    const { dst } = packet.message;
    if (dst !== BROADCAST) return this.#send({ from, to: dst }, packet, now);
    for (const to of this.#deps.fleet.ids) {
      if (to !== from) this.#send({ from, to }, packet, now);
    }
  }

  /** When the next delayed message is due, or Infinity. */
  nextDeadline(): number {
    return this.#inFlight.nextDue();
  }

  /** Delivers the delayed messages that are due by `now`. */
  advance(now: number): void {
    for (let due = this.#inFlight.takeDue(now); due !== undefined; due = this.#inFlight.takeDue(now)) {
      this.#deliver(due.item, now);
    }
  }

  #send({ from, to }: { from: CourseAddress; to: CourseAddress }, sent: PeerPacket<Packet>, now: number): void {
    const { fleet, counts, numbers, observeMessage } = this.#deps;
    const { type } = sent.message;
    const transmission = { id: numbers.next(), from, to, type, packet: sent.packet };
    counts.countMessage({ from, type, bytes: sent.bytes });
    observeMessage?.({
      type: "send",
      at: now,
      id: transmission.id,
      from,
      to,
      message: type,
      bytes: sent.bytes,
      body: sent.message,
    });
    // Generate faults even if a partition drops the message, so that the n-th message always gets the same faults.
    const injected = this.#injector.next({ from, to });
    if (!fleet.isRunning(to)) return this.#drop(transmission, "dead", now);
    if (this.#isSeparated(from, to)) return this.#drop(transmission, "partition", now);
    if (injected.lost) return this.#drop(transmission, "loss", now);
    const decision = this.interceptor?.({ from, to, message: sent.message });
    if (decision === "lose") return this.#drop(transmission, "aimed", now);
    if (decision === "hold") {
      this.#held.push({ ...transmission, sentAt: now });
      return;
    }
    if (injected.mayBeOvertaken) counts.messagesReordered++;
    if (injected.delaysMs.length > 1) counts.messagesDuplicated++;
    for (const delay of injected.delaysMs)
      this.#dispatch(transmission, { delay, mayBeOvertaken: injected.mayBeOvertaken }, now);
  }

  #dispatch(
    transmission: Transmission<Packet>,
    { delay, mayBeOvertaken }: { delay: number; mayBeOvertaken: boolean },
    now: number,
  ): void {
    const link = `${transmission.from}/${transmission.to}`;
    const earliest = mayBeOvertaken ? 0 : (this.#lastDue.get(link) ?? 0);
    const due = Math.max(now + delay, earliest);
    if (due <= now) return this.#deliver(transmission, now);
    if (!mayBeOvertaken) this.#lastDue.set(link, due);
    this.#inFlight.add({ due, item: transmission });
  }

  #deliver(transmission: Transmission<Packet>, now: number): void {
    const { fleet, observeMessage } = this.#deps;
    const { id, from, to, type, packet } = transmission;
    const lost = fleet.isRunning(to) ? fleet.deliver({ type: "deliver", to, packet }, { from, to, now }) : "dead";
    if (lost !== undefined) return this.#drop(transmission, lost, now);
    observeMessage?.({ type: "deliver", at: now, id, from, to, message: type });
  }

  #drop(transmission: Transmission<Packet>, reason: DropReason, now: number): void {
    const { counts, observeMessage } = this.#deps;
    if (reason === "dead" || reason === "not-ready") counts.lostToDead++;
    if (reason === "partition") counts.lostByPartition++;
    if (reason === "loss") counts.lostByChance++;
    if (reason === "overflow") counts.blockedMessages++;
    const { id, from, to, type } = transmission;
    observeMessage?.({ type: "drop", at: now, id, from, to, message: type, reason });
  }

  #isSeparated(from: CourseAddress, to: CourseAddress): boolean {
    if (this.#cuts.has(`${from}/${to}`)) return true;
    return !this.#sides.some((side) => side.includes(from) && side.includes(to));
  }

  #observePartition(now: number): void {
    const oneWay = [...this.#cuts].map((link) => link.split("/")).map(([from = "", to = ""]) => ({ from, to }));
    this.#deps.observe?.({ type: "partition", at: now, groups: this.#sides, ...(oneWay.length > 0 && { oneWay }) });
  }
}
