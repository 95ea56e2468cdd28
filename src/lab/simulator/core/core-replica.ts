// A replica of the simulated system `core`: a RaftNode, driven as docs/reference/raft.md describes, with a small store
// as its state machine. It exercises features that the database never uses: joint consensus, lease reads, and snapshots
// in several chunks.
import { AssertionError } from "../../../base/index.ts";
import type { Recovered } from "../../../db/wal/index.ts";
import type { Logger, Message, Snapshot } from "../../../raft/index.ts";
import type { ClientRequest } from "../clients/client-messages.ts";
import { WatchedNode } from "../invariants/watched-node.ts";
import { observeNode } from "../invariants/watched-replica.ts";
import { type Environment, type MachineIdentity, SimulatedMachine } from "../machine/machine.ts";
import type { CrashDamage, CrashOptions } from "../machine/machine-disk.ts";
import { CoreLog } from "./core-log.ts";
import type { CoreProcess } from "./core-process.ts";
import type { CoreService } from "./core-service.ts";
import { KeyValueStore } from "./key-value-store.ts";
import { CorePipeline, type StateMachineListener } from "./ready-pipeline.ts";

/** Treats every warning as a bug, because all messages here come from members and no disk loses synced data. */
const logger: Logger = {
  info: () => {},
  warn: (line) => {
    throw new AssertionError(line);
  },
};

export class CoreReplica extends SimulatedMachine<CoreProcess> {
  readonly #log = new CoreLog();
  readonly #pipeline: CorePipeline;
  readonly #service: CoreService;
  readonly #listener: StateMachineListener;

  constructor(
    world: Environment,
    identity: MachineIdentity,
    { service, listener }: { service: CoreService; listener: StateMachineListener },
  ) {
    super(world, identity);
    this.#service = service;
    this.#listener = listener;
    this.#pipeline = new CorePipeline(this, { world, listener, log: this.#log });
  }

  get isWriting(): boolean {
    return this.#log.isWriting;
  }

  receive(message: Message): void {
    this.turn(({ node }) => node.step(message, this.clock));
  }

  serve(request: ClientRequest): void {
    this.#service.receive(this, request);
  }

  protected boot(seed: string): { readonly running: CoreProcess; readonly recovered: Recovered } {
    const recovered = this.#log.open();
    this.recordRecovered(recovered);
    const { hardState, snapshot, entries } = recovered;
    const state = this.#stateFor(snapshot);
    const initialState = {
      membership: this.membership,
      ...(hardState && { hardState }),
      ...(snapshot && { snapshot }),
      entries,
      lastApplied: state.appliedIndex,
    };
    const options = { ...this.world.settings.raft, id: this.id, seed, logger };
    const node = new WatchedNode(this.nodeListener, options, initialState, this.clock);
    const running = {
      ...observeNode(node, this.durable, state.appliedIndex),
      pendingReadys: [],
      writing: false,
      ...state,
      isReadyScheduled: false,
      compactionWanted: false,
    };
    if (snapshot !== undefined) this.#listener.restored(this, running, snapshot);
    return { running, recovered };
  }

  protected shutDown(options: CrashOptions): CrashDamage {
    return this.#log.crash(options);
  }

  protected loseDisk(): void {
    this.#log.wipe();
  }

  protected tick({ node }: CoreProcess): void {
    node.tick(this.clock);
  }

  /** Returns the time of the next tick. Missed ticks are made up in quick succession. */
  protected nextTick(due: number): number {
    return Math.max(due + this.tickMs, this.clock + 0.1 * this.tickMs);
  }

  protected processEffects(running: CoreProcess): void {
    this.#pipeline.scheduleReady(running);
  }

  /** The initial state machine: the previous one if it survives crashes, or else the snapshot's. */
  #stateFor(snapshot: Snapshot | undefined): Pick<CoreProcess, "store" | "appliedIndex" | "appliedTerm"> {
    const index = snapshot?.lastIncludedIndex ?? 0;
    const surviving = this.previous;
    const commit = Math.max(this.durable.hardState?.commitIndex ?? 0, index);
    if (this.world.settings.process.stateSurvives && surviving !== undefined && surviving.appliedIndex >= index) {
      const { store, appliedIndex, appliedTerm } = surviving;
      if (appliedIndex <= commit) return { store, appliedIndex, appliedTerm };
    }
    const store = snapshot === undefined ? new KeyValueStore() : KeyValueStore.decode(snapshot.state);
    return { store, appliedIndex: index, appliedTerm: snapshot?.lastIncludedTerm ?? 0 };
  }
}
