// The simulated system `core`: Raft with a minimal key-value store, and the checks of its state machines and clients.

import type { Entry, LogIndex, ReadState, Snapshot, Term } from "../../../raft/index.ts";
import type { TraceEntry } from "../../trace/index.ts";
import { operationIdOf } from "../clients/client-messages.ts";
import { describeRequest } from "../clients/history.ts";
import { checkReadIsFresh, recordCommit, requireSameResult } from "../invariants/client-rules.ts";
import type { Environment, MachineIdentity, SimulatedMachine } from "../machine/machine.ts";
import { type StoreContents, type System, VALUES_MAX } from "../system.ts";
import { decodeCommand } from "./command.ts";
import type { CoreProcess } from "./core-process.ts";
import { CoreReplica } from "./core-replica.ts";
import { CoreService } from "./core-service.ts";
import type { WriteResult } from "./key-value-store.ts";
import type { StateMachineListener } from "./ready-pipeline.ts";
import { checkApplyOrder, checkSnapshotRoundTrip, checkStatesEqual } from "./state-machine-rules.ts";

export class CoreSystem implements System, StateMachineListener {
  readonly #world: Environment;
  readonly #service: CoreService;
  readonly #replicas: CoreReplica[] = [];
  /** By index, the term of each entry that changed no key: a compare that failed, or a repeated write. */
  readonly #ineffective = new Map<LogIndex, Term>();

  constructor(world: Environment) {
    this.#world = world;
    this.#service = new CoreService(world);
  }

  createMachine(identity: MachineIdentity): CoreReplica {
    const replica = new CoreReplica(this.#world, identity, { service: this.#service, listener: this });
    this.#replicas.push(replica);
    return replica;
  }

  committed(entry: Entry): void {
    const { operationTable, coverage } = this.#world;
    if (entry.type === "command" && recordCommit(operationTable, decodeCommand(entry.command), entry.index)) {
      coverage.increment("operations committed twice, applied once");
    }
  }

  sweep(): void {
    for (const { id, running } of this.#replicas) if (running !== undefined) checkSnapshotRoundTrip(id, running);
  }

  commandText(command: Uint8Array): Pick<TraceEntry, "text" | "key" | "operation"> {
    const { client, seq, kind, key, value } = decodeCommand(command);
    return { text: `${kind} k${key}=${value}`, key: `k${key}`, operation: operationIdOf({ client, seq }) };
  }

  contentsOf({ number }: SimulatedMachine, before: StoreContents | undefined): StoreContents | undefined {
    const running = this.#replicas[number]?.running;
    if (running === undefined) return undefined;
    const { store, appliedIndex } = running;
    const keys = store.keys();
    const values = keys.slice(0, VALUES_MAX).map((key) => [`k${key}`, store.get(key) ?? ""] as const);
    const ineffective = [...this.#ineffective]
      .filter(([index]) => index > (before?.appliedIndex ?? 0) && index <= appliedIndex)
      .map(([index, term]) => ({ index, term }));
    return { appliedIndex, values, keyCount: keys.length, ineffective };
  }

  // ---- StateMachineListener

  restored(replica: CoreReplica, running: CoreProcess, { lastIncludedIndex: index }: Snapshot): void {
    if (running.appliedIndex === index) this.#checkState(replica, running, index);
  }

  installed(replica: CoreReplica, running: CoreProcess, snapshot: Snapshot): void {
    this.#world.coverage.increment("snapshots installed");
    this.restored(replica, running, snapshot);
  }

  applied(replica: CoreReplica, running: CoreProcess, entry: Entry, result: WriteResult | undefined): void {
    const { index } = entry;
    checkApplyOrder(replica, running, index);
    this.#checkState(replica, running, index);
    if (entry.type === "command" && result !== undefined) {
      const { operationTable } = this.#world;
      const command = decodeCommand(entry.command);
      requireSameResult(operationTable, { command, result, id: replica.id });
      const isRepeated = (operationTable.get(command.client, command.seq).committedAt ?? index) < index;
      if (isRepeated || result === "refused" || result === "old") this.#ineffective.set(index, entry.term);
    }
    this.#world.applied(replica, index, running.store.hash);
    this.#service.applied(replica, running, entry, result);
  }

  readable(replica: CoreReplica, running: CoreProcess, read: ReadState): void {
    const message = this.#service.readable(replica, running, read);
    if (message === undefined) return;
    const facts = this.#world.operationTable.get(message.client, message.seq);
    const what = `${describeRequest(message.request)} of c${message.client + 1}`;
    checkReadIsFresh(facts, { id: replica.id, what, index: running.appliedIndex });
  }

  #checkState(replica: CoreReplica, running: CoreProcess, index: LogIndex): void {
    checkStatesEqual(this.#world.invariants.truth, replica, index, running.store.hash);
  }
}
