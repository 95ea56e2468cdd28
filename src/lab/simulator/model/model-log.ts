// The committed log, replayed on the model. It keeps the result and the state after every entry, because members apply an entry at
// different times.
import { assert } from "../../../base/index.ts";
import type { KeyEvent, Lease, RangeRequest, Refused, StoreRangeResult } from "../../../db/mvcc/index.ts";
import { decodeProposal, type MemberCommand, type MemberCommandResult } from "../../../db/replica/index.ts";
import type { Entry, LogIndex, Term } from "../../../raft/index.ts";
import { ModelAccess } from "./access-model.ts";
import { ModelStore } from "./store-model.ts";

/** The state of the store after an entry, apart from its keys. */
export interface ModelState {
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: readonly Lease[];
}

export interface ReplayedEntry {
  readonly term: Term;
  /** Undefined for Raft's own entries. */
  readonly command: MemberCommand | undefined;
  /** Undefined also for commands about members, alarms and versions, whose results the model doesn't predict. */
  readonly result: MemberCommandResult | undefined;
  readonly state: ModelState;
}

export class ModelLog {
  readonly #store = new ModelStore();
  readonly #access = new ModelAccess();
  /** By log index. Index 0 has the state of a new store. */
  readonly #entries: ReplayedEntry[] = [{ term: 0, command: undefined, result: undefined, state: this.#state() }];

  /** Replays the next committed entry. */
  append(entry: Entry): void {
    assert(entry.index === this.#entries.length, "entries are replayed in order, each once");
    const command = entry.type === "command" ? decodeProposal(entry.command) : undefined;
    const result = command && this.#apply(command);
    this.#entries.push({ term: entry.term, command, result, state: this.#state() });
  }

  at(index: LogIndex): ReplayedEntry {
    const entry = this.#entries[index];
    assert(entry !== undefined, "only committed entries are applied");
    return entry;
  }

  /** The answer of a store that has applied the log up to `index`. */
  range(request: RangeRequest, index: LogIndex): StoreRangeResult | Refused {
    return this.#store.range(request, this.at(index).state);
  }

  /** The changes of a revision, in order. */
  eventsOf(revision: number): readonly KeyEvent[] {
    return this.#store.changes.filter(({ main }) => main === revision).map(({ event }) => event);
  }

  #apply(command: MemberCommand): MemberCommandResult | undefined {
    switch (command.type) {
      case "member-add":
      case "member-remove":
      case "member-promote":
      case "member-update":
      case "member-publish":
      case "bootstrap":
      case "cluster-version":
        return undefined;
      case "alarm":
        this.#access.changeAlarm(command);
        return undefined;
      case "auth":
        return this.#access.changeUsers(command);
      default: {
        const refused = this.#access.refusalOf(command);
        return refused === undefined ? this.#store.apply(command).result : { refused };
      }
    }
  }

  #state(): ModelState {
    const { revision, compactRevision, leases } = this.#store;
    return { revision, compactRevision, leases: [...leases.values()] };
  }
}
