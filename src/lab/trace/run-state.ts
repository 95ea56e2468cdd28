// The visible state of a run, reconstructed event by event. Keyframes store it, and viewers show it.
import type { TraceEvent } from "./event.ts";
import type { MessageView, OperationView, PartitionView, RunView } from "./keyframe.ts";
import type { TraceRole } from "./replica-events.ts";
import { ReplicaState } from "./replica-state.ts";
import type { TraceNodeId } from "./values.ts";

/** Follows a run from its first event, or from a keyframe. */
export class RunState {
  readonly #replicas = new Map<TraceNodeId, ReplicaState>();
  #partition: PartitionView | undefined;
  readonly #inFlight = new Map<number, MessageView>();
  readonly #operations = new Map<number, OperationView>();

  constructor(view?: RunView) {
    if (view === undefined) return;
    for (const [id, replica] of Object.entries(view.replicas)) this.#replicas.set(id, new ReplicaState(replica));
    this.#partition = view.partition;
    for (const message of view.underway) this.#inFlight.set(message.id, message);
    for (const operation of view.operations) this.#operations.set(operation.operation, operation);
  }

  /** A replica's role; undefined until the trace reports it. */
  roleOf(replica: TraceNodeId): TraceRole | undefined {
    return this.#replicas.get(replica)?.role;
  }

  /** A replica's term; undefined until the trace reports it. */
  termOf(replica: TraceNodeId): number | undefined {
    return this.#replicas.get(replica)?.term;
  }

  /** The replica IDs, in order of first appearance. */
  get replicas(): readonly TraceNodeId[] {
    return [...this.#replicas.keys()];
  }

  /** A live view of a replica, not a copy; undefined until the trace names it. */
  replica(replica: TraceNodeId): VisibleReplica | undefined {
    return this.#replicas.get(replica);
  }

  /** The operation with this number, while it is open. */
  openOperation(operation: number): OperationView | undefined {
    return this.#operations.get(operation);
  }

  /** Updates the state with the next event. */
  apply(event: TraceEvent): void {
    switch (event.type) {
      case "run":
        for (const id of event.replicas) this.#getOrCreateReplica(id);
        return;
      case "send":
        return this.#send(event);
      case "deliver":
      case "drop":
        this.#inFlight.delete(event.id);
        return;
      case "client-invoke":
        return this.#invoke(event);
      case "client-return":
        this.#operations.delete(event.operation);
        return;
      case "partition":
        return this.#setPartition(event);
      case "heal":
        this.#partition = undefined;
        return;
      case "annotation":
      case "violation":
      case "probe":
      case "verdict":
      case "replica-output":
      case "clock":
        return;
      default:
        return this.#applyReplicaEvent(event);
    }
  }

  /** A copy of the run's known state. */
  view(): RunView {
    return {
      replicas: Object.fromEntries([...this.#replicas].map(([id, replica]) => [id, replica.view()])),
      ...(this.#partition && { partition: this.#partition }),
      underway: [...this.#inFlight.values()],
      operations: [...this.#operations.values()],
    };
  }

  #applyReplicaEvent(event: Extract<TraceEvent, { type: "state" | "timer" | "persist" | LifecycleEventType }>): void {
    const replica = this.#getOrCreateReplica(event.replica);
    switch (event.type) {
      case "state":
        return replica.update(event);
      case "timer":
        return replica.timer(event);
      case "persist":
        return replica.persist(event);
      case "restart":
        return replica.restart(event);
      case "kill":
      case "crash":
        return replica.die();
      case "pause":
      case "resume":
        replica.setPaused(event.type === "pause");
    }
  }

  #send({ id, from, to, message, at, heartbeat }: Extract<TraceEvent, { type: "send" }>): void {
    const view = { id, from, to, message, sentAt: at };
    this.#inFlight.set(id, heartbeat === true ? { ...view, heartbeat } : view);
  }

  #invoke({ operation, client, name, key, value, at }: Extract<TraceEvent, { type: "client-invoke" }>): void {
    const view = { operation, client, name, key, invokedAt: at };
    this.#operations.set(operation, value === undefined ? view : { ...view, value });
  }

  #setPartition({ groups, oneWay }: Extract<TraceEvent, { type: "partition" }>): void {
    this.#partition = oneWay === undefined ? { groups } : { groups, oneWay };
  }

  #getOrCreateReplica(id: TraceNodeId): ReplicaState {
    const known = this.#replicas.get(id);
    if (known !== undefined) return known;
    const replica = new ReplicaState();
    this.#replicas.set(id, replica);
    return replica;
  }
}

/** The read-only view of a replica. */
export type VisibleReplica = Pick<ReplicaState, "role" | "term" | "leader" | "commitIndex" | "log" | "durableIndex">;

type LifecycleEventType = "kill" | "crash" | "restart" | "pause" | "resume";
