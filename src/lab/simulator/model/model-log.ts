// The committed log, replayed on the model. It keeps the result and the state after every entry, because members apply
// an entry at different times.
import { assert } from "../../../base/index.ts";
import type { AuthCommand, WithPrincipal } from "../../../db/auth/index.ts";
import type {
  Command,
  HashKv,
  KeyEvent,
  Lease,
  LeaseId,
  RangeRequest,
  Refused,
  RequestOp,
  StoreRangeResult,
} from "../../../db/mvcc/index.ts";
import { decodeProposal, type MemberCommand, type MemberCommandResult } from "../../../db/replica/index.ts";
import type { Entry, LogIndex, NodeId, Term } from "../../../raft/index.ts";
import { applyAuthChange, type ModelAccess, NO_ACCESS_CONTROL, permissionsFor, refusalOf } from "./access-model.ts";
import { ModelCluster, type ModelClusterState } from "./cluster-model.ts";
import { hashKvOf } from "./hash-model.ts";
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
  /** Set if the command is invalid: the reason why the leader should not have appended it. */
  readonly objection?: string | undefined;
  /** Undefined for a no-op, and for a member list before the bootstrap entry. */
  readonly result: MemberCommandResult | undefined;
  readonly state: ModelState;
  readonly access: ModelAccess;
  readonly cluster: ModelClusterState;
}

export class ModelLog {
  readonly #store = new ModelStore();
  readonly #cluster: ModelCluster;
  #access = NO_ACCESS_CONTROL;
  /** By log index. Index 0 has the state of a new store. */
  readonly #entries: ReplayedEntry[];

  constructor(firstVoters: readonly NodeId[]) {
    this.#cluster = new ModelCluster(firstVoters);
    this.#entries = [{ term: 0, command: undefined, result: undefined, ...this.#states() }];
  }

  /** The index of the last committed entry. */
  get lastIndex(): LogIndex {
    return this.#entries.length - 1;
  }

  /** Replays the next committed entry. */
  append(entry: Entry): ReplayedEntry {
    assert(entry.index === this.#entries.length, "entries are replayed in order, each once");
    const command = entry.type === "command" ? decodeProposal(entry.command) : undefined;
    const invalidReason = command && this.#cluster.whyInvalid(command);
    const result =
      entry.type === "membership" ? this.#cluster.changeMembership(entry.membership) : command && this.#apply(command);
    this.#entries.push({ term: entry.term, command, objection: invalidReason, result, ...this.#states() });
    return this.at(entry.index);
  }

  at(index: LogIndex): ReplayedEntry {
    const entry = this.#entries[index];
    assert(entry !== undefined, "only committed entries are applied");
    return entry;
  }

  /** Returns the expected result of a range request at applied index `index`. */
  range(request: RangeRequest, index: LogIndex): StoreRangeResult | Refused {
    return this.#store.range(request, this.at(index).state);
  }

  hashKv(revision: number, index: LogIndex): HashKv | Refused {
    return hashKvOf(this.#store, revision, this.at(index).state);
  }

  /** A copy of the keys as they were at `index`, on which a command can be tried. */
  storeAt(index: LogIndex): ModelStore {
    return this.#store.copyAt(this.at(index).state);
  }

  /** The changes of a revision, in order. */
  eventsOf(revision: number): readonly KeyEvent[] {
    return this.#store.eventsOf(revision);
  }

  /** The whole history, up to the last committed entry. */
  get history(): Pick<ModelStore, "changes" | "visibleAt" | "keysOf"> {
    return this.#store;
  }

  #apply(command: MemberCommand): MemberCommandResult | undefined {
    switch (command.type) {
      case "member-add":
      case "member-remove":
      case "member-promote":
      case "member-update":
      case "alarm": {
        const refused = refusalOf(this.#access, command.by, "root");
        return refused === undefined ? this.#cluster.apply(command) : { refused };
      }
      case "member-publish":
      case "bootstrap":
      case "cluster-version":
      case "begin-history":
        return this.#cluster.apply(command);
      case "auth":
        return this.#changeAccess(command);
      case "lease-checkpoint":
        return this.#store.apply(command).result;
      default:
        return this.#changeStore(command);
    }
  }

  #changeAccess({ change, by }: AuthCommand & WithPrincipal): MemberCommandResult {
    const changed = refusalOf(this.#access, by, "root") ?? applyAuthChange(this.#access, change);
    if (typeof changed === "string") return { refused: changed };
    this.#access = changed;
    return { type: "auth" };
  }

  #changeStore(command: Command & WithPrincipal): MemberCommandResult {
    const keysOf = (lease: LeaseId) => this.#store.keysOf(lease, this.#store.revision);
    const refused = refusalOf(
      this.#access,
      command.by,
      typeof command.by === "object" ? permissionsFor(command, keysOf) : [],
    );
    if (refused !== undefined) return { refused };
    const { alarms } = this.#cluster.state;
    if (alarms.some(({ type }) => type === "corrupt")) return { refused: "corrupt" };
    const needsSpace = command.type === "lease-grant" || command.type === "increment" || mayPut(command);
    if (needsSpace && alarms.some(({ type }) => type === "nospace")) return { refused: "no-space" };
    return this.#store.apply(command).result;
  }

  #states(): Pick<ReplayedEntry, "state" | "access" | "cluster"> {
    const { revision, compactRevision, leases } = this.#store;
    const state = { revision, compactRevision, leases: [...leases.values()] };
    return { state, access: this.#access, cluster: this.#cluster.state };
  }
}

/** Returns whether the command contains a put, in any branch. */
function mayPut(command: Command | RequestOp): boolean {
  if (command.type !== "txn") return command.type === "put";
  return [...command.request.success, ...command.request.failure].some(mayPut);
}
