// Runs a scenario, and records what happens from the simulator's own objects. Nothing here reads the trace, or uses the
// code that explains it. Trace events are only counted, so that each fact has a position in the trace.
import assert from "node:assert/strict";
import type { PeerMessage } from "../../../../src/db/replica/index.ts";
import type { Batch } from "../../../../src/db/wal/index.ts";
import type {
  OperationOutcome,
  PendingOperation,
  SimulatedClient,
} from "../../../../src/lab/simulator/clients/client.ts";
import { operationIdOf } from "../../../../src/lab/simulator/clients/client-messages.ts";
import { ReplayedChoices } from "../../../../src/lab/simulator/faults/choices.ts";
import type { Outsiders, Scenario } from "../../../../src/lab/simulator/index.ts";
import type { LogImage } from "../../../../src/lab/simulator/invariants/log-image.ts";
import { ModelOracle } from "../../../../src/lab/simulator/invariants/model-oracle.ts";
import type {
  NodeInput,
  ObservedNode,
  WatchedReplica,
} from "../../../../src/lab/simulator/invariants/watched-replica.ts";
import { checkLiveness } from "../../../../src/lab/simulator/liveness.ts";
import type { SimulatedMachine } from "../../../../src/lab/simulator/machine/machine.ts";
import type { CrashDamage } from "../../../../src/lab/simulator/machine/machine-disk.ts";
import type { Envelope } from "../../../../src/lab/simulator/network/network.ts";
import { planActions, recordViolation } from "../../../../src/lab/simulator/simulate-seed.ts";
import type { NetworkMessage } from "../../../../src/lab/simulator/tracing/trace-events.ts";
import { World } from "../../../../src/lab/simulator/world.ts";
import type { TraceEvent } from "../../../../src/lab/trace/index.ts";
import type { Entry, Ready } from "../../../../src/raft/index.ts";
import { Facts, type Moment, type NodeState } from "./facts.ts";

/** Runs a scenario up to its first violation, and returns its trace together with the facts. */
export function observe(scenario: Scenario): { readonly events: readonly TraceEvent[]; readonly facts: Facts } {
  const { settings, decisions, liveness } = scenario;
  const events: TraceEvent[] = [];
  const world = new ObservedWorld(scenario, events);
  world.start();
  planActions(world, decisions);
  try {
    world.run(settings.safetyMs);
  } catch (error) {
    recordViolation(world, error);
    return { events, facts: world.facts };
  }
  if (liveness) {
    checkLiveness(
      world,
      decisions.find((decision): decision is Outsiders => decision.type === "outsiders"),
    );
    world.end();
  }
  return { events, facts: world.facts };
}

class ObservedWorld extends World {
  readonly facts = new Facts();
  readonly #events: readonly TraceEvent[];

  constructor({ seed, settings, decisions: schedule }: Scenario, events: TraceEvent[]) {
    const names = [...settings.nodes, ...Array.from({ length: settings.clients.count }, (_, at) => `c${at + 1}`)];
    const makeChoices = () => new ReplayedChoices({ settings, names, schedule });
    const observer = settings.database && new ModelOracle(settings);
    super({ seed, settings, names, makeChoices, trace: (event) => events.push(event), observer });
    this.#events = events;
    const partition = this.network.partition.bind(this.network);
    this.network.partition = (links) => {
      partition(links);
      this.facts.cuts.push({ ...this.#now, links });
    };
    for (const machine of this.machines) this.#observeMachine(machine);
  }

  get #now(): Moment {
    return { event: this.#events.length, at: this.journal.at };
  }

  override started(replica: WatchedReplica): void {
    super.started(replica);
    assert.ok(replica.running);
    this.#addState(replica, replica.running, "start");
    this.#addLog(this.facts.logs, replica, replica.running.readyLog);
    this.#addLog(this.facts.disks, replica, replica.durable.log);
  }

  override crashed(machine: SimulatedMachine, why: string, damage: CrashDamage): void {
    // A failed sync is traced before the crash that it causes.
    const event = this.#events.length + (why === "sync error" ? 2 : 1);
    super.crashed(machine, why, damage);
    const last = this.facts.states.findLast(({ id }) => id === machine.id);
    assert.ok(last);
    this.facts.states.push({ ...last, event, at: this.journal.at, role: "down", leader: undefined, input: "crash" });
    this.#endPause(machine);
  }

  override onInput(replica: WatchedReplica, running: ObservedNode, input: NodeInput): void {
    super.onInput(replica, running, input);
    const { node, lastState } = running;
    const { id } = replica;
    const isReset = node.electionElapsedTicks <= lastState.electionElapsedTicks;
    if (input.type === "tick" && lastState.role !== "leader" && isReset) this.facts.timeouts.push({ ...this.#now, id });
    const fields = ["role", "term", "leader", "membership", "commitIndex"] as const;
    if (fields.some((field) => node[field] !== lastState[field]))
      this.#addState(replica, running, input.type === "message" ? input.message : input.type);
  }

  override onReady(replica: WatchedReplica, running: ObservedNode, ready: Ready): void {
    super.onReady(replica, running, ready);
    if (ready.entries.length === 0 && ready.snapshot === undefined) return;
    this.#addLog(this.facts.logs, replica, running.readyLog);
    for (const entry of ready.entries) {
      const { index, term } = entry;
      if (this.facts.entry(entry) !== undefined) continue;
      const operation = entry.type === "command" ? this.system.commandText(entry.command).operation : undefined;
      this.facts.entries.set(`${index}@${term}`, { ...this.#now, id: replica.id, index, term, operation });
    }
  }

  override persisted(replica: WatchedReplica, batches: readonly Batch[]): void {
    super.persisted(replica, batches);
    this.#addLog(this.facts.disks, replica, replica.durable.log);
  }

  override committed(entry: Entry): void {
    const { index, term } = entry;
    super.committed(entry);
    // The trace reports the new commit index in its next event.
    this.facts.commits.push({ event: this.#events.length + 1, at: this.journal.at, index, term });
  }

  override sent(machine: SimulatedMachine, message: PeerMessage): void {
    this.facts.sends.push({ event: this.#events.length + 1, at: this.journal.at, from: machine.id, message });
    super.sent(machine, message);
  }

  override respond(machine: SimulatedMachine, response: Parameters<World["respond"]>[1]): void {
    const sent = { event: this.#events.length + 1, at: this.journal.at, from: machine.id, message: response };
    this.facts.operations.get(operationIdOf(response))?.responses.push(sent);
    super.respond(machine, response);
  }

  override send(request: Parameters<World["send"]>[0], target: number): void {
    const attempt = { event: this.#events.length + 1, at: this.journal.at, to: this.names[target] ?? "" };
    this.facts.operations.get(operationIdOf(request))?.attempts.push(attempt);
    super.send(request, target);
  }

  override delivered(message: NetworkMessage, sent: Envelope): void {
    if (message.type === "ClientResponse") {
      const response = this.facts.operations
        .get(operationIdOf(message))
        ?.responses.find((each) => each.message === message);
      if (response !== undefined) response.arrivedEvent = this.#events.length + 1;
    }
    super.delivered(message, sent);
  }

  override dropped(message: NetworkMessage, sent: Envelope, reason: "loss" | "partition"): void {
    if (message.type === "ClientRequest") {
      const attempt = this.facts.operations.get(operationIdOf(message))?.attempts[message.attempt - 1];
      if (attempt !== undefined) attempt.isLost = true;
    }
    super.dropped(message, sent, reason);
  }

  override invoked(client: SimulatedClient, pending: PendingOperation): void {
    super.invoked(client, pending);
    const id = operationIdOf({ client: client.number, seq: pending.seq });
    const { request } = pending;
    this.facts.operations.set(id, { ...this.#now, id, client: client.name, request, attempts: [], responses: [] });
  }

  override returned(client: SimulatedClient, pending: PendingOperation, outcome: OperationOutcome): void {
    super.returned(client, pending, outcome);
    const operation = this.facts.operations.get(operationIdOf({ client: client.number, seq: pending.seq }));
    if (operation !== undefined) operation.returned = { ...this.#now, outcome };
  }

  #addState({ id }: WatchedReplica, { node }: ObservedNode, input: NodeState["input"]): void {
    const { role, term, leader, membership, commitIndex } = node;
    this.facts.states.push({ ...this.#now, id, role, term, leader, membership, commitIndex, input });
  }

  #addLog(logs: Facts["logs"], { id }: WatchedReplica, log: LogImage): void {
    logs.push({ ...this.#now, id, log: log.copy() });
  }

  #observeMachine(machine: SimulatedMachine): void {
    const [pause, heal] = [machine.pause.bind(machine), machine.heal.bind(machine)];
    const receive = machine.receive.bind(machine);
    machine.receive = (message, origin) => {
      this.facts.arrivals.push({ ...this.#now, from: origin.from.id, message });
      receive(message, origin);
    };
    machine.pause = (ms) => {
      const to = Math.round((this.queue.now + ms) * 1000) / 1000;
      const current = this.facts.pauseOf(machine.id, this.journal.at);
      if (current === undefined) this.facts.pauses.push({ id: machine.id, from: this.journal.at, to });
      else current.to = Math.max(current.to, to);
      pause(ms);
    };
    machine.heal = () => {
      this.#endPause(machine);
      heal();
    };
  }

  #endPause({ id }: SimulatedMachine): void {
    const current = this.facts.pauseOf(id, this.journal.at);
    if (current !== undefined) current.to = this.journal.at;
  }
}
