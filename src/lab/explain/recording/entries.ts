// The history of each log entry: its first appearance, its commit, and the disks that hold it.
import type { RunState, StateEvent, TraceEntry, TraceNodeId } from "../../trace/index.ts";
import type { Disks } from "./disks.ts";

/** The first appearance of an entry, in the log of the leader that created it. */
export interface EntryOrigin {
  readonly entry: TraceEntry;
  readonly event: number;
  readonly replica: TraceNodeId;
}

/** The first time that any replica reported an entry as committed. */
export interface EntryCommit {
  readonly index: number;
  readonly term: number;
  readonly event: number;
  readonly at: number;
  readonly replica: TraceNodeId;
  /** The replicas whose disks held it at that moment, or whose logs did if the trace has no disk events. */
  readonly holders: readonly TraceNodeId[];
}

/** Entries are identified by index and term, which Raft never reuses (§5.3). */
export class EntryHistory {
  readonly #disks: Disks;
  readonly #origins = new Map<string, EntryOrigin>();
  readonly #byOperation = new Map<number, EntryOrigin>();
  readonly #commits = new Map<number, EntryCommit>();
  readonly #committedBy = new Map<number, EntryCommit[]>();
  readonly #repeated: EntryOrigin[] = [];
  #last: EntryCommit | undefined;
  #commitIndex = 0;

  constructor(disks: Disks) {
    this.#disks = disks;
  }

  /** Second entries for the same operation, caused by a client's retry. */
  get repeated(): readonly EntryOrigin[] {
    return this.#repeated;
  }

  /** The last entry that committed. */
  get last(): EntryCommit | undefined {
    return this.#last;
  }

  origin({ index, term }: { readonly index: number; readonly term: number }): EntryOrigin | undefined {
    return this.#origins.get(`${index}@${term}`);
  }

  /** The first entry of a client's operation. */
  ofOperation(operation: number): EntryOrigin | undefined {
    return this.#byOperation.get(operation);
  }

  /** All entries of a client's operation, in the order of their creation. */
  allOfOperation(operation: number): readonly EntryOrigin[] {
    const first = this.ofOperation(operation);
    return first === undefined ? [] : [first, ...this.#repeated.filter(({ entry }) => entry.operation === operation)];
  }

  /** The commit at an index; undefined until a replica reports it. */
  commitOf(index: number): EntryCommit | undefined {
    return this.#commits.get(index);
  }

  /** The entries that an event committed for the first time. */
  committedBy(event: number): readonly EntryCommit[] {
    return this.#committedBy.get(event) ?? [];
  }

  /** Records a state event, which must already have been applied to `state`. */
  observe(state: RunState, { event, number }: { readonly event: StateEvent; readonly number: number }): void {
    for (const change of event.log ?? []) {
      if (change.kind !== "append") continue;
      for (const entry of change.entries) {
        const name = `${entry.index}@${entry.term}`;
        if (this.#origins.has(name)) continue;
        const origin = { entry, event: number, replica: event.replica };
        this.#origins.set(name, origin);
        const { operation } = entry;
        if (operation === undefined) continue;
        if (this.#byOperation.has(operation)) this.#repeated.push(origin);
        else this.#byOperation.set(operation, origin);
      }
    }
    if (event.commitIndex !== undefined && event.commitIndex > this.#commitIndex) {
      this.#commit(state, { event, number, to: event.commitIndex });
    }
  }

  #commit(state: RunState, { event, number, to }: { event: StateEvent; number: number; to: number }): void {
    const { replica, at } = event;
    const log = state.replica(replica)?.log;
    if (log === undefined) return;
    const commits: EntryCommit[] = [];
    for (let index = Math.max(this.#commitIndex, log.snapshotIndex) + 1; index <= to; index++) {
      const term = log.entryAt(index)?.term;
      // A follower may learn of a commit before it shows the entry.
      if (term === undefined) break;
      this.#commitIndex = index;
      const holders = state.replicas.filter((id) => {
        const other = state.replica(id);
        const isInLog = other?.log?.entryAt(index)?.term === term && (other.durableIndex ?? index) >= index;
        return this.#disks.holds(id, { index, term }, number) ?? isInLog;
      });
      const commit = { index, term, event: number, at, replica, holders };
      this.#commits.set(index, commit);
      this.#last = commit;
      commits.push(commit);
    }
    if (commits.length > 0) this.#committedBy.set(number, commits);
  }
}
