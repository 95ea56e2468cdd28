// The Ready loop of a core replica: take, persist, send, apply, compact. Each step takes virtual time, so Readys
// overlap, and the process may crash between any two steps.
import { assert } from "../../../base/index.ts";
import type { Entry, ReadState, Ready, Snapshot } from "../../../raft/index.ts";
import type { Environment } from "../machine/machine.ts";
import { decodeCommand } from "./command.ts";
import type { CoreLog } from "./core-log.ts";
import type { CoreMachine, CoreProcess, PendingReady } from "./core-process.ts";
import { KeyValueStore, type WriteResult } from "./key-value-store.ts";

/** Observes a state machine. Each method is called right after its event. */
export interface StateMachineListener {
  /** Called when the state machine has been restored from the local snapshot at startup. */
  restored(replica: CoreMachine, running: CoreProcess, snapshot: Snapshot): void;
  /** Called when a snapshot from the leader has been installed. */
  installed(replica: CoreMachine, running: CoreProcess, snapshot: Snapshot): void;
  /** Called when an entry has been applied. `result` is set if the entry is a command. */
  applied(replica: CoreMachine, running: CoreProcess, entry: Entry, result: WriteResult | undefined): void;
  /** Called when a read may be served. */
  readable(replica: CoreMachine, running: CoreProcess, read: ReadState): void;
}

/** Each replica has one pipeline, which survives restarts. The volatile state is in `running`. */
export class CorePipeline {
  readonly #replica: CoreMachine;
  readonly #world: Environment;
  readonly #listener: StateMachineListener;
  readonly #log: CoreLog;
  readonly #counts = { sync: 0, apply: 0 };

  constructor(
    replica: CoreMachine,
    { world, log, listener }: { world: Environment; log: CoreLog; listener: StateMachineListener },
  ) {
    this.#replica = replica;
    this.#world = world;
    this.#log = log;
    this.#listener = listener;
  }

  /** Takes the next Ready, after `gatherMs` and only if the pipeline is not full. */
  scheduleReady(running: CoreProcess): void {
    if (running.isReadyScheduled || running.pendingReadys.length >= this.#world.settings.process.pipelineMax) return;
    const gatherMs = this.#replica.isHealed ? 0 : this.#world.settings.process.gatherMs;
    if (gatherMs === 0) {
      this.#takeReady(running);
      return;
    }
    running.isReadyScheduled = true;
    this.#replica.runAfter(running, gatherMs, () => {
      running.isReadyScheduled = false;
      this.#takeReady(running);
    });
  }

  #takeReady(running: CoreProcess): void {
    const { node } = running;
    if (this.#replica.running !== running || !node.hasReady()) return;
    const ready = node.ready();
    running.pendingReadys.push({ ready, stage: "handed" });
    if (this.#replica.crashesAt("before sending")) return;
    for (const message of ready.messages) this.#world.sent(this.#replica, message);
    this.#writeNext(running);
    this.scheduleReady(running);
  }

  /** Starts the next disk write, unless a write is in progress. */
  #writeNext(running: CoreProcess): void {
    if (this.#replica.running !== running || running.writing) return;
    const next = running.pendingReadys.find(({ stage }) => stage === "handed");
    if (next === undefined) {
      if (running.compactionWanted) this.#compact(running);
      return;
    }
    const { ready } = next;
    const isEmpty = ready.snapshot === undefined && ready.entries.length === 0 && ready.hardState === undefined;
    if (isEmpty) {
      this.#onPersisted(running, next);
      return;
    }
    running.writing = true;
    this.#replica.durable.writing = [ready];
    this.#log.beginAppend(ready);
    if (this.#replica.crashesAt("before persisting")) return;
    this.#sync(running, () => {
      this.#world.invariants.recordPersisted(this.#replica, [ready]);
      this.#onPersisted(running, next);
    });
  }

  /** Completes the current write after the duration of a sync. A failed sync stops the process; it is never retried. */
  #sync(running: CoreProcess, done: () => void): void {
    const n = ++this.#counts.sync;
    const failure = this.#world.choices.syncError(this.#replica.number, n);
    this.#replica.runAfter(running, this.#replica.durationOf("sync", n), () => {
      running.writing = false;
      // A planned sync failure is skipped if the fault phase has ended.
      if (this.#log.finish({ fails: failure !== undefined && !this.#replica.isHealed })) {
        done();
        this.#writeNext(running);
      } else this.#replica.crash("sync error", { downMs: 0, damage: undefined, ...failure, processOnly: true });
    });
  }

  #onPersisted(running: CoreProcess, pending: PendingReady): void {
    pending.stage = "persisted";
    const { ready } = pending;
    if (this.#replica.crashesAt("after persisting")) return;
    for (const message of ready.messagesAfterPersist) this.#world.sent(this.#replica, message);
    pending.stage = "sent";
    if (this.#replica.crashesAt("before applying")) return;
    const isEmpty = ready.snapshot === undefined && ready.committedEntries.length === 0;
    const ms = isEmpty ? 0 : this.#replica.durationOf("apply", ++this.#counts.apply);
    this.#replica.runAfter(running, ms, () => this.#applyNext(running));
    this.#writeNext(running);
  }

  #applyNext(running: CoreProcess): void {
    const first = running.pendingReadys[0];
    assert(first?.stage === "sent", "Readys are applied in order, after they have been sent");
    const { ready } = first;
    this.#apply(running, ready);
    if (this.#replica.crashesAt("after applying")) return;
    running.pendingReadys.shift();
    running.node.advance(ready);
    this.#requestCompactionIfDue(running);
    this.scheduleReady(running);
    this.#writeNext(running);
  }

  #apply(running: CoreProcess, ready: Ready): void {
    const { snapshot } = ready;
    if (snapshot !== undefined) {
      running.store = KeyValueStore.decode(snapshot.state);
      running.appliedIndex = snapshot.lastIncludedIndex;
      running.appliedTerm = snapshot.lastIncludedTerm;
      this.#listener.installed(this.#replica, running, snapshot);
    }
    for (const entry of ready.committedEntries) {
      const result = entry.type === "command" ? running.store.apply(decodeCommand(entry.command)) : undefined;
      this.#listener.applied(this.#replica, running, entry, result);
      running.appliedIndex = entry.index;
      running.appliedTerm = entry.term;
    }
    for (const read of ready.readStates) this.#listener.readable(this.#replica, running, read);
  }

  #requestCompactionIfDue(running: CoreProcess): void {
    const { snapshotEvery } = this.#world.settings.process;
    if (running.appliedIndex - this.#replica.durable.log.baseIndex >= snapshotEvery) running.compactionWanted = true;
  }

  /** Persists a snapshot, then discards the log before it (§7). */
  #compact(running: CoreProcess): void {
    running.compactionWanted = false;
    const { appliedIndex: index, appliedTerm: term, store, node } = running;
    const { log } = this.#replica.durable;
    if (index <= log.baseIndex || index > log.lastIndex) return;
    const snapshot: Snapshot = {
      lastIncludedIndex: index,
      lastIncludedTerm: term,
      membership: log.membershipAt(index),
      state: store.encode(),
    };
    running.writing = true;
    this.#log.beginSnapshot(snapshot);
    if (this.#replica.crashesAt("before persisting")) return;
    const { keepEntries } = this.#world.settings.process;
    this.#sync(running, () => node.compact({ index, state: snapshot.state, keepEntries }));
  }
}
