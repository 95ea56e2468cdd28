// The "world" of a course run: its simulated clients, network and faults, as a state machine without I/O. The inputs
// are datagrams, process exits and time; the outputs are deliveries, kills and verdicts. A separate host reads the
// clock and performs the I/O. All decisions about a run are made in this folder.
import { unreachable } from "../../../base/index.ts";
import type { TraceEvent } from "../../../lab/trace/index.ts";
import { type CourseAddress, NO_LEADER, replicaIds } from "../../protocol.ts";
import type { CourseConfig } from "../config/config.ts";
import { makeSchedule, type Schedule } from "../config/schedule.ts";
import { countKeylessGets } from "../config/starved-gets.ts";
import { nonLinearizableGets } from "../result/history.ts";
import type { CourseOperation, RunVerdict, Statistics } from "../result/result.ts";
import { Clients } from "./clients.ts";
import type { Effect, ReceivedDatagram } from "./effects.ts";
import { Fleet, type SendInfo } from "./fleet.ts";
import type { HostedWorld, WorldObservers } from "./hosted-world.ts";
import { CourseNetwork } from "./network.ts";
import { Probes } from "./probes.ts";
import { Counts } from "./statistics.ts";
import { type VerdictOccurrence, Verdicts } from "./verdicts.ts";
import { applyEvent, type MutableWorld } from "./world-events.ts";

/** The options of CourseWorld. */
export interface CourseWorldOptions extends WorldObservers {
  readonly config: CourseConfig;
  readonly seed: string;
  /**
   * If true (the default), a replica that is sent a message before its hello is treated as crashed, as in the original
   * simulator. If false, the message is queued until the hello.
   */
  readonly strict?: boolean | undefined;
}

/** A run's progress, for a display. */
export interface RunProgress {
  readonly answered: number;
  readonly messages: number;
  readonly leader: CourseAddress;
  readonly living: number;
}

/** The data that a finished run is graded on. */
export interface WorldOutcome {
  readonly statistics: Statistics;
  /** The numbers of scheduled requests. A get that was replaced by a put still counts as a get. */
  readonly scheduled: { readonly gets: number; readonly puts: number };
  /** The number of scheduled gets that have no key to read, regardless of the replica's behaviour. */
  readonly keylessGets: number;
  /** Puts that were acknowledged. */
  readonly stored: number;
  readonly operations: readonly CourseOperation[];
  readonly verdicts: readonly RunVerdict[];
}

/** The run stops after max_packets times this many client responses, which indicates a redirect loop. */
const ANSWERS_PER_PACKET_MAX = 50;

/**
 * The original simulator checks its schedule after each datagram, or after this long without one. Requests and events
 * that become due during an idle period therefore execute together, and a request sent just before a leader is killed
 * is lost.
 */
const IDLE_POLL_MS = 100;

/** Simulates one run. Times are in ms since the start of the run, and must never decrease between calls. */
export class CourseWorld<Packet> implements MutableWorld<Packet>, HostedWorld<Packet> {
  readonly config: CourseConfig;
  readonly fleet: Fleet<Packet>;
  readonly network: CourseNetwork<Packet>;
  readonly clients: Clients<Packet>;
  readonly counts = new Counts();
  readonly verdicts = new Verdicts();
  readonly observe: ((event: TraceEvent) => void) | undefined;
  /** The leader that the last observed message named. */
  leader: CourseAddress = NO_LEADER;
  readonly #seed: string;
  readonly #strict: boolean;
  readonly #schedule: Schedule;
  #nextRequest = 0;
  #nextEvent = 0;
  #answers = 0;
  /** The time of the last schedule check. */
  #lastPollAt = 0;
  #finished = false;

  constructor({ config, seed, strict = true, observe, observeMessage }: CourseWorldOptions) {
    this.config = config;
    this.observe = observe;
    this.#seed = seed;
    this.#strict = strict;
    this.#schedule = makeSchedule(config, seed);
    this.fleet = new Fleet(replicaIds(config.replicas), (sending) => this.#handleBeforeHello(sending));
    let lastNumber = 0;
    const numbers = { next: () => ++lastNumber };
    const { fleet, counts, verdicts } = this;
    const parts = { config, seed, fleet, counts, verdicts, numbers, observe, observeMessage };
    this.network = new CourseNetwork(parts);
    this.clients = new Clients(parts);
  }

  /** The scheduled end time of the run. */
  get endsAt(): number {
    const { startWaitMs, lifetimeMs, endWaitMs } = this.config;
    return startWaitMs + lifetimeMs + endWaitMs;
  }

  receive(from: CourseAddress, received: ReceivedDatagram<Packet>): void {
    if (this.#finished || !this.fleet.isRunning(from)) return;
    this.#handle(from, received);
    this.#pollSchedule(received.now);
  }

  /** Handles a datagram that is not valid UTF-8 by disconnecting its sender, as the original simulator does. */
  receiveNotUtf8(from: CourseAddress, now: number): void {
    if (this.#finished || !this.fleet.isRunning(from)) return;
    this.counts.incorrect++;
    this.#countDeath(from);
    const text = "sent bytes that are not UTF-8; its connection was closed";
    this.addVerdict({ severity: "failure", code: "not-utf8", replica: from, at: now, text });
    this.fleet.markStopped(from, "died");
    this.fleet.emit({ type: "kill", replica: from });
    this.observe?.({ type: "kill", at: now, replica: from });
    this.#finishIfNoReplicaIsLeft(now);
  }

  exited(replica: CourseAddress, how: string, now: number): void {
    if (this.#finished || !this.fleet.isRunning(replica)) return;
    this.#countDeath(replica);
    this.fleet.markStopped(replica, "died");
    this.observe?.({ type: "crash", at: now, replica, detail: how });
    this.addVerdict({
      severity: "failure",
      code: "died",
      replica,
      at: now,
      text: `exited without being killed: ${how}`,
    });
    this.#finishIfNoReplicaIsLeft(now);
  }

  nextDeadline(): number {
    if (this.#finished) return Number.POSITIVE_INFINITY;
    return Math.min(this.#nextPollAt(), this.network.nextDeadline(), this.endsAt);
  }

  advance(now: number): void {
    while (!this.#finished && this.nextDeadline() <= now) this.#step(now);
  }

  /** Returns the effects since the last call in order, including those of the probes. */
  takeEffects(): readonly Effect<Packet>[] {
    return this.fleet.takeEffects();
  }

  /** Records a verdict and traces its first occurrence. Hosts call it, too. */
  addVerdict(occurrence: VerdictOccurrence): void {
    const isNew = this.verdicts.add(occurrence);
    if (!isNew || this.observe === undefined) return;
    const { at, text, replica, severity, code } = occurrence;
    const about = replica === undefined ? {} : { replica };
    if (severity === "failure") this.observe({ type: "violation", at, rule: code, detail: text, ...about });
    else this.observe({ type: "annotation", at, text, topic: code, ...about });
  }

  /** Kills a replica and records the kill in the trace. */
  kill(replica: CourseAddress, now: number): void {
    this.fleet.kill(replica);
    this.observe?.({ type: "kill", at: now, replica });
  }

  get progress(): RunProgress {
    const { answered } = this.clients;
    const living = this.fleet.living().length;
    return { answered, messages: this.counts.totalMessages, leader: this.leader, living };
  }

  /** Returns the run's outcome. Call this only after the run has finished. */
  outcome(): WorldOutcome {
    return {
      statistics: this.counts.summarize({
        unansweredGets: this.clients.unanswered("get"),
        unansweredPuts: this.clients.unanswered("put"),
      }),
      scheduled: countRequests(this.#schedule),
      keylessGets: countKeylessGets(this.config, this.#schedule.requests),
      stored: this.counts.acknowledgedPuts,
      operations: this.clients.operations(),
      verdicts: this.verdicts.list(),
    };
  }

  /**
   * Starts re-reading the keys of wrong gets after the run. Returns undefined if there were none, or no replica is
   * running.
   */
  probe(now: number): Probes<Packet> | undefined {
    const { config, clients, fleet, leader, observe } = this;
    // With shared keys only the whole history shows which gets were wrong.
    const gets = config.sharedKeys > 0 ? nonLinearizableGets(clients.operations()) : clients.wrongGets;
    if (gets.length === 0 || fleet.running().length === 0) return undefined;
    const readers = new Map(gets.map(({ key, client }) => [key, client]));
    const keys = [...readers].map(([key, client]) => ({
      key,
      client,
      acknowledged: clients.acknowledged.last(client, key),
    }));
    return new Probes({ keys, fleet, leader, seed: this.#seed, datagramsMax: config.maxPackets, observe }, now);
  }

  #handle(from: CourseAddress, { parsed, packet, bytes, now }: ReceivedDatagram<Packet>): void {
    if ("warning" in parsed && parsed.warning !== undefined) {
      this.addVerdict({ severity: "warning", code: "foreign-src", replica: from, at: now, text: parsed.warning });
    }
    switch (parsed.kind) {
      case "hello":
        return this.#handleHello(from, now);
      case "incorrect":
        return this.#reportInvalidMessage(from, parsed.reason, now);
      case "answer":
        this.#learnLeader(from, parsed.message.leader, now);
        this.clients.handleAnswer(from, parsed.message, { now, bytes });
        return this.#limitAnswers(now);
      case "peer":
        this.#learnLeader(from, parsed.message.leader, now);
        this.network.route(from, { message: parsed.message, packet, bytes }, now);
        return this.#limitMessages(now);
      default:
        return unreachable(parsed);
    }
  }

  /** Processes the earliest deadline. */
  #step(now: number): void {
    const deadline = this.nextDeadline();
    if (this.network.nextDeadline() <= deadline) return this.network.advance(deadline);
    if (this.#nextPollAt() <= deadline) return this.#pollSchedule(now);
    this.#finish(now);
  }

  /** Returns the time of the next schedule check that has work to do, assuming that no datagram arrives first. */
  #nextPollAt(): number {
    const wait = this.#nextScheduled() - this.#lastPollAt;
    return this.#lastPollAt + Math.max(0, Math.ceil(wait / IDLE_POLL_MS)) * IDLE_POLL_MS;
  }

  #nextScheduled(): number {
    const request = this.#schedule.requests[this.#nextRequest]?.atMs ?? Number.POSITIVE_INFINITY;
    const event = this.#schedule.events[this.#nextEvent]?.event.atMs ?? Number.POSITIVE_INFINITY;
    return Math.min(request, event);
  }

  /** Executes all requests and events that are due. */
  #pollSchedule(now: number): void {
    this.#lastPollAt = now;
    while (!this.#finished && this.#nextScheduled() <= now) this.#runScheduled(now);
  }

  /** Runs the next request or event; at equal times the request comes first, as in the original. */
  #runScheduled(now: number): void {
    const event = this.#schedule.events[this.#nextEvent];
    const request = this.#schedule.requests[this.#nextRequest];
    if (request !== undefined && request.atMs <= (event?.event.atMs ?? Number.POSITIVE_INFINITY)) {
      this.#nextRequest++;
      this.clients.start(request, now);
    } else if (event !== undefined) {
      this.#nextEvent++;
      applyEvent(this, event, now);
      this.#finishIfNoReplicaIsLeft(now);
    }
  }

  #handleHello(from: CourseAddress, now: number): void {
    const isLate = now >= this.config.startWaitMs && !this.fleet.wasEverReady(from);
    this.fleet.markReady(from);
    if (!isLate) return;
    const text = `said hello only after ${seconds(now)}, when clients had already started`;
    this.addVerdict({ severity: "warning", code: "late-hello", replica: from, at: now, text });
  }

  /** Updates the observed leader from a message other than hello. Ignores the minority side of a partition. */
  #learnLeader(from: CourseAddress, leader: CourseAddress, now: number): void {
    if (leader === this.leader || !this.network.isOnMajoritySide(from)) return;
    if (this.fleet.isLiving(this.leader)) {
      this.observe?.({ type: "state", at: now, replica: this.leader, role: "follower" });
    }
    if (this.fleet.isLiving(leader)) this.observe?.({ type: "state", at: now, replica: leader, role: "leader" });
    this.leader = leader;
    if (leader !== NO_LEADER && this.counts.leaders.at(-1) !== leader) this.counts.leaders.push(leader);
  }

  /**
   * Handles a message to a replica that has not sent hello. The original simulator treats that replica as dead, because
   * its port is unknown. In lenient mode, the message is queued with a warning.
   */
  #handleBeforeHello({ from, to, now }: SendInfo): "held" | "lost" {
    const event = `was sent a message by ${from} before it had said hello`;
    const occurrence = { code: "message-before-hello", replica: to, at: now } as const;
    if (!this.#strict) {
      this.addVerdict({
        ...occurrence,
        severity: "warning",
        text: `${event}; without --lenient this would count as a crash`,
      });
      return "held";
    }
    this.#countDeath(to);
    this.fleet.treatAsDead(to);
    this.addVerdict({ ...occurrence, severity: "failure", text: `${event}, which the grader treats as a crash` });
    this.#finishIfNoReplicaIsLeft(now);
    return "lost";
  }

  /** Counts a replica's death, unless the replica is already treated as dead. */
  #countDeath(id: CourseAddress): void {
    if (this.fleet.isLiving(id)) this.counts.died++;
  }

  #reportInvalidMessage(from: CourseAddress, reason: string, now: number): void {
    this.counts.incorrect++;
    const text = `sent a message that breaks the protocol: ${reason}`;
    this.addVerdict({ severity: "failure", code: "incorrect-message", replica: from, at: now, text });
  }

  #limitMessages(now: number): void {
    const { maxPackets } = this.config;
    if (this.counts.totalMessages < maxPackets) return;
    const senders = [...this.counts.messagesBySender].map(([id, count]) => `${id} sent ${count}`).join(", ");
    const text = `packet storm: the run was stopped at the limit of max_packets = ${maxPackets} messages (${senders})`;
    this.addVerdict({ severity: "warning", code: "packet-storm", at: now, text });
    this.#finish(now);
  }

  #limitAnswers(now: number): void {
    const limit = this.config.maxPackets * ANSWERS_PER_PACKET_MAX;
    if (++this.#answers <= limit) return;
    const text = `redirect storm: replicas sent clients more than ${limit} responses; the run was stopped`;
    this.addVerdict({ severity: "failure", code: "redirect-storm", at: now, text });
    this.#finish(now);
  }

  #finishIfNoReplicaIsLeft(now: number): void {
    if (this.#finished || this.fleet.living().length > 0 || this.#awaitsRestart()) return;
    this.addVerdict({
      severity: "failure",
      code: "no-replica-left",
      at: now,
      text: "no replica is running; the run was stopped",
    });
    this.#finish(now);
  }

  #awaitsRestart(): boolean {
    return this.#schedule.events.slice(this.#nextEvent).some(({ event }) => event.type === "restart");
  }

  #finish(now: number): void {
    if (this.#finished) return;
    this.#finished = true;
    this.fleet.emit({ type: "finish" });
    if (now < this.config.startWaitMs) return;
    for (const id of this.fleet.running().filter((running) => !this.fleet.wasEverReady(running))) {
      this.#countDeath(id);
      const text = `never said hello within ${seconds(now)}; its first message must be a "hello" to the runner's port`;
      this.addVerdict({ severity: "failure", code: "never-said-hello", replica: id, at: now, text });
    }
  }
}

function countRequests({ requests }: Schedule): WorldOutcome["scheduled"] {
  const gets = requests.filter(({ operation }) => operation.type === "get").length;
  return { gets, puts: requests.length - gets };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
