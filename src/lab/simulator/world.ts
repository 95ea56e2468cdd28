// Wires together the parts of one simulation run: machines, network, clients and checkers.

import type { PeerMessage } from "../../db/replica/index.ts";
import type { Batch } from "../../db/wal/index.ts";
import {
  type Entry,
  type LogIndex,
  type Membership,
  membershipOf,
  type Ready,
  type Snapshot,
} from "../../raft/index.ts";
import type { TraceEvent } from "../trace/index.ts";
import { type ClientPort, type OperationOutcome, type PendingOperation, SimulatedClient } from "./clients/client.ts";
import { type ClientRequest, type ClientResponse, operationIdOf } from "./clients/client-messages.ts";
import { History } from "./clients/history.ts";
import { CoreSystem } from "./core/core-system.ts";
import { CoverageCounter } from "./coverage.ts";
import { DatabaseSystem } from "./database/database-system.ts";
import type { DatabaseObserver } from "./database/observer.ts";
import { EventQueue } from "./event-queue.ts";
import type { Choices, EndpointNames } from "./faults/choices.ts";
import { isBoundary } from "./faults/decisions.ts";
import { OperationTable } from "./invariants/client-rules.ts";
import { committedMembership, pendingMemberships } from "./invariants/ground-truth.ts";
import { checkCommittedPrefix } from "./invariants/log-rules.ts";
import { isRaftMessage, RaftInvariants, type RaftInvariantsListener } from "./invariants/raft-invariants.ts";
import type { NodeInput, ObservedNode, WatchedReplica } from "./invariants/watched-replica.ts";
import type { Environment, SimulatedMachine } from "./machine/machine.ts";
import type { CrashDamage } from "./machine/machine-disk.ts";
import { Bandwidth } from "./network/bandwidth.ts";
import { Holds } from "./network/holds.ts";
import { type Envelope, type NetworkObserver, SimulatedNetwork } from "./network/network.ts";
import { belongsTo, isQuorumOf } from "./quorums.ts";
import type { RunSettings } from "./settings.ts";
import type { QuiescingWorld, System } from "./system.ts";
import { Journal } from "./tracing/journal.ts";
import * as replicaTrace from "./tracing/replica-trace.ts";
import type { NetworkMessage } from "./tracing/trace-events.ts";
import * as trace from "./tracing/trace-events.ts";

/** The codes of events in the journal's hash. */
export const EVENT_CODES = {
  sent: 1,
  delivered: 2,
  dropped: 3,
  changed: 4,
  applied: 5,
  returned: 6,
  crashed: 7,
  started: 8,
  action: 9,
};

export interface WorldOptions {
  readonly seed: string;
  readonly settings: RunSettings;
  readonly names: EndpointNames;
  readonly makeChoices: () => Choices;
  readonly trace: ((event: TraceEvent) => void) | undefined;
  readonly observer: DatabaseObserver | undefined;
}

export class World
  implements Environment, RaftInvariantsListener, NetworkObserver<NetworkMessage>, ClientPort, QuiescingWorld
{
  readonly seed: string;
  readonly settings: RunSettings;
  readonly names: EndpointNames;
  readonly queue = new EventQueue();
  readonly coverage = new CoverageCounter();
  readonly holds = new Holds(this.queue, this.coverage);
  readonly operationTable = new OperationTable();
  readonly choices: Choices;
  readonly journal: Journal;
  readonly network: SimulatedNetwork<NetworkMessage>;
  /** Undefined if the bandwidth is unlimited. */
  readonly bandwidth: Bandwidth | undefined;
  readonly invariants: RaftInvariants;
  readonly system: System;
  readonly machines: readonly SimulatedMachine[];
  readonly clients: readonly SimulatedClient[];
  readonly #history: History;
  /** The numbers of client operations that have started, and that have received a result. */
  operations = 0;
  answered = 0;

  constructor(options: WorldOptions) {
    const { settings, seed, names } = options;
    this.seed = seed;
    this.settings = settings;
    this.names = names;
    this.choices = options.makeChoices();
    this.journal = new Journal(options.trace, () => this.queue.now);
    const { queue, choices, coverage, operationTable } = this;
    const membership = membershipOf(settings.voters);
    this.network = new SimulatedNetwork({
      names,
      replicas: settings.nodes.length,
      queue,
      choices,
      coverage,
      observer: this,
    });
    const { bytesPerMs } = settings.network;
    this.bandwidth = bytesPerMs === undefined ? undefined : new Bandwidth(queue, bytesPerMs);
    this.invariants = new RaftInvariants({ nodes: settings.nodes, membership, coverage, listener: this });
    this.#history = new History({ queue, coverage, operationTable, truth: this.invariants.truth });
    this.clients = Array.from({ length: settings.clients.count }, (_, number) => {
      return new SimulatedClient(number, {
        settings: settings.clients,
        queue,
        port: this,
        repeatsWrites: settings.database === undefined,
      });
    });
    this.journal.emit(() => trace.runEvent({ seed, settings, clients: this.clients.map(({ name }) => name) }));
    const { database } = settings;
    this.system = database === undefined ? new CoreSystem(this) : new DatabaseSystem(this, database, options.observer);
    this.machines = settings.nodes.map((id, number) => this.system.createMachine({ id, number, membership }));
    this.invariants.replicas = this.machines;
  }

  /** Starts all machines. */
  start(): void {
    for (const machine of this.machines) machine.start();
    this.system.begin?.();
  }

  /** Runs for `duration` virtual ms, or until `done` holds. Returns whether it held. */
  run(duration: number, done: () => boolean = never): boolean {
    // Check before running an event, so that a replay stops at the same time. A replay lacks the events that only made
    // a random choice.
    if (done()) return true;
    const until = this.queue.now + duration;
    while (this.queue.step(until)) {
      if (done()) return true;
    }
    return done();
  }

  /** The machine that leads the highest term. */
  get leader(): SimulatedMachine | undefined {
    let found: SimulatedMachine | undefined;
    for (const machine of this.machines) {
      const node = machine.running?.node;
      if (node?.role === "leader" && node.term > (found?.running?.node.term ?? -1)) found = machine;
    }
    return found;
  }

  /** The machines that clients use: the committed configuration without retired machines. Never empty. */
  get currentMembers(): readonly SimulatedMachine[] {
    const membership = committedMembership(this.invariants.truth);
    const current = this.machines.filter(({ id, retired }) => !retired && belongsTo(membership, id));
    return current.length > 0 ? current : this.machines;
  }

  machineOf(id: string): SimulatedMachine | undefined {
    return this.machines[this.settings.nodes.indexOf(id)];
  }

  clientOf(name: string): SimulatedClient | undefined {
    return this.clients[this.names.indexOf(name) - this.machines.length];
  }

  /** After the liveness phase: quiesces the system and runs its final checks. */
  end(): void {
    this.system.end?.(this, this.#history);
  }

  partition(cut: readonly string[]): void {
    this.network.partition(cut);
    this.journal.emit(() => trace.partition(this.journal.at, { cut, nodes: this.settings.nodes }));
  }

  restoreAll(): void {
    this.partition([]);
    for (const machine of this.machines) {
      machine.staysFaulty = false;
      machine.start();
    }
  }

  /** Abandons all pending operations, and checks that the clients' history is linearizable. */
  checkHistory(): void {
    for (const client of this.clients) client.abandon();
    this.#history.check();
  }

  get isTraced(): boolean {
    return this.journal.isTraced;
  }

  // ---- NetworkObserver

  delivered(message: NetworkMessage, sent: Envelope): void {
    const receiver = this.machines[sent.to];
    if (receiver === undefined) this.#deliver(message, sent);
    else this.holds.deliverOrHold(receiver, message.type, () => this.#deliver(message, sent));
  }

  #deliver(message: NetworkMessage, sent: Envelope): void {
    const { from, to, id } = sent;
    this.journal.note(EVENT_CODES.delivered, from, to, id);
    if (message.type === "ClientResponse") {
      this.#traceDelivery(message, sent);
      this.clients[message.client]?.receive(message, from);
      return;
    }
    const machine = this.machines[to];
    if (machine?.running === undefined) {
      if (this.isTraced)
        this.journal.emit(() => trace.dropped(this.journal.at, { sent, message, names: this.names, reason: "dead" }));
      if (message.type === "ClientRequest" && this.settings.clients.connections === true) this.#refuse(message, to);
      return;
    }
    this.#traceDelivery(message, sent);
    if (message.type === "ClientRequest") machine.serve(message);
    else if (this.machines[from] !== undefined)
      machine.receive(message, { from: this.machines[from], startCount: sent.startCount });
  }

  /** Simulates a refused connection, which tells the client that this attempt had no effect. */
  #refuse({ client, seq, attempt }: ClientRequest, machine: number): void {
    this.coverage.increment("connections refused");
    const answer = { type: "refused", leader: undefined } as const;
    const response = { type: "ClientResponse", client, seq, attempt, answer } as const;
    this.queue.after(this.settings.network.delayMs, () => this.clients[client]?.receive(response, machine));
  }

  #traceDelivery(message: NetworkMessage, sent: Envelope): void {
    if (this.isTraced)
      this.journal.emit(() => trace.deliverEvent(this.journal.at, { sent, message, names: this.names }));
  }

  dropped(message: NetworkMessage, sent: Envelope, reason: "loss" | "partition"): void {
    this.journal.note(EVENT_CODES.dropped, sent.from, sent.to, sent.id);
    if (reason === "partition") this.coverage.increment("messages lost in a partition");
    if (this.isTraced)
      this.journal.emit(() => trace.dropped(this.journal.at, { sent, message, names: this.names, reason }));
  }

  // ---- ClientPort

  replicaAfter(target: number): number {
    const known = this.settings.clients.connections === true ? this.currentMembers : this.machines;
    return (known.find(({ number }) => number > target) ?? known[0])?.number ?? target;
  }

  numberOf(id: string): number | undefined {
    const number = this.settings.nodes.indexOf(id);
    return number < 0 ? undefined : number;
  }

  send(request: ClientRequest, target: number): void {
    if (request.attempt > 1) this.coverage.increment("attempts repeated");
    this.#transmit(request, { from: this.machines.length + request.client, to: target });
  }

  invoked(client: SimulatedClient, pending: PendingOperation): void {
    this.#history.invoked(client, pending);
    if (this.isTraced)
      this.journal.emit(() =>
        trace.invokeEvent(this.journal.at, {
          client: client.name,
          operation: operationId(client, pending),
          request: pending.request,
        }),
      );
  }

  returned(client: SimulatedClient, pending: PendingOperation, outcome: OperationOutcome): void {
    this.journal.note(EVENT_CODES.returned, client.number, pending.seq, outcome.type.length);
    if (this.isTraced)
      this.journal.emit(() =>
        trace.returnEvent(this.journal.at, { client: client.name, operation: operationId(client, pending), outcome }),
      );
    if (outcome.type === "answered") this.answered++;
    this.#history.returned(client, pending, outcome);
  }

  // ---- Environment

  sent(machine: SimulatedMachine, message: PeerMessage): void {
    if (isRaftMessage(message)) this.invariants.sent(machine, message);
    this.holds.sent(machine, message.type);
    const to = this.invariants.truth.replicaNumbers.get(message.to);
    if (to !== undefined) this.#transmit(message, { from: machine.number, to, startCount: machine.startCount });
  }

  respond({ number }: SimulatedMachine, response: ClientResponse): void {
    this.#transmit(response, { from: number, to: this.machines.length + response.client });
  }

  applied({ number }: SimulatedMachine, index: LogIndex, hash: number): void {
    this.journal.note(EVENT_CODES.applied, number, index, hash);
  }

  crashed(machine: SimulatedMachine, why: string, damage: CrashDamage): void {
    const { lost, kept, torn } = damage;
    if (isBoundary(why)) this.coverage.increment(`crashes ${why}`);
    else if (why === "any time") this.coverage.increment("crashes at any time");
    else if (why === "sync error") this.coverage.increment("syncs failed");
    if (lost > 0) this.coverage.increment("un-synced writes lost", lost);
    if (kept > 0) this.coverage.increment("un-synced writes kept", kept);
    if (torn > 0) this.coverage.increment("un-synced writes torn", torn);
    if (lost + kept + torn > 0) this.coverage.increment("crashes while writing");
    if (this.settings.clients.connections === true)
      for (const client of this.clients) client.disconnect(machine.number);
    this.journal.note(EVENT_CODES.crashed, machine.number, why.length, 0);
    if (this.isTraced)
      this.journal.emitAll(replicaTrace.crashEvents(this.journal.at, { replica: machine, why, damage }));
  }

  resumed({ id: replica }: SimulatedMachine): void {
    this.journal.emit(() => ({ type: "resume", at: this.journal.at, replica }));
  }

  traceObservation({ id: replica }: SimulatedMachine, what: () => string): void {
    this.journal.emit(() => ({ type: "annotation", at: this.journal.at, text: what(), topic: "client", replica }));
  }

  #transmit(
    message: NetworkMessage,
    { from, to, startCount = 1 }: { from: number; to: number; startCount?: number },
  ): void {
    const sent: Envelope = { from, to, startCount, id: this.network.newId() };
    this.journal.note(EVENT_CODES.sent, from, to, message.type.length);
    if (this.isTraced) this.journal.emit(() => trace.sendEvent(this.journal.at, { sent, message, names: this.names }));
    const isClientMessage = message.type === "ClientRequest" || message.type === "ClientResponse";
    if (this.bandwidth === undefined || isClientMessage) this.network.send(message, sent);
    else this.bandwidth.send(message, () => this.network.send(message, sent));
  }

  // ---- RaftInvariantsListener

  leaderChanged(): void {
    this.network.releaseHeld();
    this.holds.leaderChanged();
  }

  committed(entry: Entry): void {
    this.system.committed(entry);
    for (const machine of this.machines) {
      if (machine.stalledMs("sync") === 0 || machine.durable.log.lastIndex >= entry.index) continue;
      const role = machine.running?.node.role === "leader" ? "leader" : "follower";
      this.coverage.increment(`commits ahead of a ${role}'s stalled disk`);
    }
  }

  runPeriodicChecks(): void {
    for (const machine of this.machines) checkCommittedPrefix(this.invariants.truth, machine);
    this.system.sweep();
  }

  started(replica: WatchedReplica): void {
    this.journal.note(EVENT_CODES.started, replica.number, 0, 0);
    if (this.isTraced) this.journal.emitAll(replicaTrace.startEvents(this.journal.at, replica, this.system));
  }

  onInput(replica: WatchedReplica, running: ObservedNode, input: NodeInput): void {
    const { node } = running;
    if (this.isTraced) this.journal.emitAll(replicaTrace.inputEvents(this.journal.at, { replica, running, input }));
    if (isChanged(running)) this.journal.note(EVENT_CODES.changed, replica.number, node.term, node.commitIndex);
  }

  onReady(replica: WatchedReplica, running: ObservedNode, ready: Ready): void {
    if (!this.isTraced) return;
    this.journal.emitAll(replicaTrace.readyEvents(this.journal.at, { replica, running, ready }, this.system));
  }

  persisted(replica: WatchedReplica, batches: readonly Batch[]): void {
    if (this.isTraced) this.journal.emit(() => replicaTrace.persistEvent(this.journal.at, { replica, batches }));
  }

  compacted(replica: WatchedReplica, { lastIncludedIndex: to, lastIncludedTerm: term }: Snapshot): void {
    const log = [{ kind: "compact", to, term }] as const;
    this.journal.emit(() => ({ type: "state", at: this.journal.at, replica: replica.id, log, why: "snapshot" }));
  }
}

/** The committed configuration, the pending ones, and every one that a surviving machine may be using. */
function configurationsInUse({ machines, invariants }: World): Membership[] {
  const inUse = new Set([committedMembership(invariants.truth), ...pendingMemberships(invariants.truth)]);
  for (const { retired, running, durable } of machines) {
    if (retired) continue;
    inUse.add(durable.log.membershipAt(durable.log.lastIndex));
    if (running !== undefined) inUse.add(running.node.membership);
  }
  return [...inUse];
}

/** Whether the cluster keeps a quorum without these machines, whatever becomes of the pending membership changes. */
export function keepsQuorumWithout(world: World, gone: readonly string[]): boolean {
  const { changing } = world.system;
  const isAvailable = ({ id, retired }: SimulatedMachine) =>
    !retired && !gone.includes(id) && changing?.leaving.has(id) !== true;
  const available = new Set(world.machines.filter(isAvailable).map(({ id }) => id));
  const joining = gone.filter((id) => changing?.joining.has(id) === true);
  return configurationsInUse(world).every((membership) => {
    const missingLearners = changing === undefined ? [] : membership.learners.filter((id) => !available.has(id));
    const voters = [...new Set([...membership.voters, ...missingLearners, ...joining])];
    return isQuorumOf({ ...membership, voters }, available);
  });
}

function isChanged({ node, lastState }: ObservedNode): boolean {
  return (
    node.role !== lastState.role ||
    node.term !== lastState.term ||
    node.votedFor !== lastState.votedFor ||
    node.commitIndex !== lastState.commitIndex ||
    node.membership !== lastState.membership
  );
}

function never(): boolean {
  return false;
}

/** An id that is unique among the operations of a run. */
function operationId({ number }: SimulatedClient, { seq }: PendingOperation): number {
  return operationIdOf({ client: number, seq });
}
