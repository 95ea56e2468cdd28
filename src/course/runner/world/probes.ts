// After a run in which gets returned wrong values, probes read those keys again on a healed network.
//
// A get that misses an acknowledged put could indicate either a lost write or a stale read. The replicas are still
// running, so the runner can tell the two apart: if a second read returns the value, the write was not lost. Probes use
// only the client protocol, which every replica implements. They have no access to the run's statistics, verdicts or
// history, so they cannot affect its grade.
import { Prng } from "../../../base/index.ts";
import type { ProbeEvent, TraceEvent } from "../../../lab/trace/index.ts";
import { type AnswerDatagram, BROADCAST, type CourseAddress, NO_LEADER } from "../../protocol.ts";
import { randomMid } from "../config/schedule.ts";
import type { HostedMachine, ReceivedDatagram } from "./effects.ts";
import type { Fleet } from "./fleet.ts";

/** A key for which a get returned a wrong value. */
export interface WrongKey {
  readonly key: string;
  /** The client that got the wrong value. */
  readonly client: CourseAddress;
  /** The value of the key's last acknowledged put. */
  readonly acknowledged: string | undefined;
}

/** The parts of a finished run that probes use. */
export interface ProbeParts<Packet> {
  readonly keys: readonly WrongKey[];
  readonly fleet: Fleet<Packet>;
  /** The leader at the end of the run, or NO_LEADER. */
  readonly leader: CourseAddress;
  readonly seed: string;
  /** Probing stops after this many datagrams. */
  readonly datagramsMax: number;
  readonly observe: ((event: TraceEvent) => void) | undefined;
}

/** More gets at once could overflow a replica's socket. */
const KEYS_MAX = 32;
/** Time for a deposed leader to step down, and for the others to catch up, before the first get. */
const SETTLE_MS = 1000;
/** Probing ends this long after it began. */
const PROBING_MS = 5000;
/** The timeout after which a get is resent. */
const TIMEOUT_MS = 1000;
/** The pause before a get that was redirected or failed is retried, so that it does not bounce at loopback speed. */
const RETRY_MS = 50;

/** A key that is waiting for a response. */
interface Probe extends WrongKey {
  /** When its next get is sent. */
  due: number;
  /** The target of the last redirect. */
  redirectedTo: CourseAddress | undefined;
}

/** The probes of one run. The host drives them after the main simulation, until they emit a `finish` effect. */
export class Probes<Packet> implements HostedMachine<Packet> {
  readonly #parts: ProbeParts<Packet>;
  readonly #random: Prng;
  readonly #pending: Set<Probe>;
  readonly #byMid = new Map<string, Probe>();
  /** The leader that each replica named last. */
  readonly #reportedLeaders: Map<CourseAddress, CourseAddress>;
  readonly #endsAt: number;
  #datagrams = 0;

  /** Begins at `now`, and resumes paused replicas. `parts.keys` must not be empty. */
  constructor(parts: ProbeParts<Packet>, now: number) {
    const { keys, fleet, leader, seed } = parts;
    this.#parts = parts;
    this.#random = new Prng(`${seed}/probes`);
    this.#pending = new Set(
      keys.slice(0, KEYS_MAX).map((key) => ({ ...key, due: now + SETTLE_MS, redirectedTo: undefined })),
    );
    this.#reportedLeaders = new Map(fleet.ids.map((id) => [id, leader]));
    this.#endsAt = now + PROBING_MS;
    for (const id of fleet.paused()) fleet.setPaused(id, false);
    const share = keys.length > KEYS_MAX ? `${KEYS_MAX} of ` : "";
    const keysText = `${share}${keys.length} ${keys.length === 1 ? "key" : "keys"}`;
    this.#annotate(`the run is over; the network is healed to read ${keysText} again`, now);
  }

  receive(from: CourseAddress, { parsed, packet, now }: ReceivedDatagram<Packet>): void {
    const { fleet, datagramsMax } = this.#parts;
    if (this.#pending.size === 0 || !fleet.isRunning(from)) return;
    if (++this.#datagrams > datagramsMax) return this.#giveUp(now);
    if (parsed.kind === "incorrect") return;
    if (parsed.kind === "hello") return fleet.markReady(from);
    this.#reportedLeaders.set(from, parsed.message.leader);
    if (parsed.kind === "answer") return this.#handleAnswer(from, parsed.message, now);
    const { dst } = parsed.message;
    for (const to of fleet.listening()) {
      if (dst === BROADCAST ? to !== from : to === dst) fleet.emit({ type: "deliver", to, packet });
    }
  }

  receiveNotUtf8(): void {}

  exited(replica: CourseAddress, how: string, now: number): void {
    const { fleet } = this.#parts;
    if (this.#pending.size === 0 || !fleet.isRunning(replica)) return;
    fleet.markStopped(replica, "died");
    this.#annotate(`${replica} exited after the run, which does not affect the result: ${how}`, now);
    if (fleet.running().length === 0) this.#giveUp(now);
  }

  nextDeadline(): number {
    if (this.#pending.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.#endsAt, ...[...this.#pending].map(({ due }) => due));
  }

  advance(now: number): void {
    if (this.#pending.size > 0 && now >= this.#endsAt) return this.#giveUp(now);
    for (const probe of this.#pending) if (probe.due <= now) this.#sendGet(probe, now);
  }

  #sendGet(probe: Probe, now: number): void {
    const { fleet } = this.#parts;
    const listening = fleet.listening();
    const to = listening.find((id) => id === probe.redirectedTo) ?? this.#likeliestLeader(listening);
    probe.due = now + TIMEOUT_MS;
    probe.redirectedTo = undefined;
    if (to === undefined) return;
    const MID = randomMid(this.#random);
    this.#byMid.set(MID, probe);
    const message = { src: probe.client, dst: to, leader: to, type: "get", MID, key: probe.key } as const;
    fleet.emit({ type: "request", to, message });
  }

  /** The replica that most replicas name as their leader; ties are broken at random. */
  #likeliestLeader(listening: readonly CourseAddress[]): CourseAddress | undefined {
    const followers = (leader: CourseAddress): number =>
      listening.filter((id) => this.#reportedLeaders.get(id) === leader).length;
    return this.#random.shuffle(listening).toSorted((one, other) => followers(other) - followers(one))[0];
  }

  #handleAnswer(replica: CourseAddress, { type, MID, leader, value }: AnswerDatagram, now: number): void {
    const probe = this.#byMid.get(MID);
    this.#byMid.delete(MID);
    if (probe === undefined || !this.#pending.has(probe)) return;
    if (type === "ok") {
      const answer = { replica, ...(value !== undefined && { value }), ...(leader !== NO_LEADER && { leader }) };
      return this.#conclude(probe, { at: now, outcome: "ok", ...answer });
    }
    probe.due = now + RETRY_MS;
    probe.redirectedTo = leader;
  }

  #giveUp(now: number): void {
    for (const probe of this.#pending) this.#conclude(probe, { at: now, outcome: "unanswered" });
  }

  #conclude(probe: Probe, { at, ...result }: Omit<ProbeEvent, "type" | "key" | "acknowledged">): void {
    const { fleet, observe } = this.#parts;
    const { key, acknowledged } = probe;
    observe?.({ type: "probe", at, key, ...result, ...(acknowledged !== undefined && { acknowledged }) });
    this.#pending.delete(probe);
    if (this.#pending.size === 0) fleet.emit({ type: "finish" });
  }

  #annotate(text: string, at: number): void {
    this.#parts.observe?.({ type: "annotation", at, topic: "probe", text });
  }
}
