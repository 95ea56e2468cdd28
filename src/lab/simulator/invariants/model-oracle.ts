// The model oracle: compares answers, revisions and the state of every member with a model that replays the committed log.
//
// Problem: the other rules compare members with each other, and with their own history. If all members make the same mistake, such as a
// range deletion that takes one key too many, they agree, and the run passes.
//
// Idea: the log determines every result. A naive model, which shares no code with the store, computes them again. Watchers are compared
// with the ledger, and the ledger with the model, so every watch event is the model's.
import { decodeText } from "../../../base/index.ts";
import type { RangeRequest, Store, StoreRangeResult } from "../../../db/mvcc/index.ts";
import { type Effects, limitsOf, type PeerMessage, type RequestId } from "../../../db/replica/index.ts";
import type { Entry, LogIndex } from "../../../raft/index.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import type { DatabaseObserver } from "../database/observer.ts";
import { ModelLog, type ModelState } from "../model/model-log.ts";
import { electionMs, type RunSettings } from "../settings.ts";
import { violated } from "./ground-truth.ts";
import { LeaseDeadlines } from "./lease-deadlines.ts";
import { ALL_KEYS, haveSameBytes, type Ledger } from "./ledger.ts";
import type { LiveMember } from "./store-rules.ts";

/** The oracle's notes on one process. */
interface Notes {
  /** The applied index at which its state was last compared. */
  comparedAt: LogIndex | undefined;
  /** The unanswered renewals of its own clients, with their leases. */
  readonly renewals: Map<RequestId, bigint>;
  /** Those of the last term that it led. */
  deadlines: LeaseDeadlines | undefined;
}

export class ModelOracle implements DatabaseObserver {
  readonly #log = new ModelLog();
  readonly #electionMs: number;
  readonly #notes = new WeakMap<MemberIncarnation, Notes>();
  /** The first revision of the ledger that is not compared yet. */
  #nextRevision = 2;

  constructor(settings: RunSettings) {
    this.#electionMs = electionMs(settings);
  }

  committed(entry: Entry): void {
    this.#log.append(entry);
  }

  ticked(member: SimulatedMember): void {
    this.#deadlinesOf(member)?.ticked(member.clock);
  }

  received(member: SimulatedMember, message: PeerMessage): void {
    if (message.type !== "LeasesAsked") return;
    for (const { action, lease } of message.requests) {
      if (action === "keep-alive") this.#deadlinesOf(member)?.renewalArrived(lease);
    }
  }

  proposed(member: SimulatedMember, command: Uint8Array, index: LogIndex | undefined): void {
    this.#deadlinesOf(member)?.proposed(command, index);
  }

  askedToRenew({ running }: SimulatedMember, request: RequestId, lease: bigint): void {
    if (running !== undefined) this.#notesOn(running).renewals.set(request, lease);
  }

  turned(member: SimulatedMember, effects: Effects): void {
    const { id, running } = member;
    if (running === undefined) return;
    for (const outcome of effects.outcomes) {
      if (outcome.type !== "applied") continue;
      const { result } = this.#log.at(outcome.index);
      if (result !== undefined) requireAnswer(`${id}, entry ${outcome.index}`, outcome.result, result);
    }
    this.#requireState({ id, running });
    const { renewals } = this.#notesOn(running);
    const deadlines = this.#deadlinesOf(member);
    // A member repeats a renewal until it is answered, also to itself.
    for (const lease of renewals.values()) deadlines?.renewalArrived(lease);
    for (const answer of effects.leases) renewals.delete(answer.id);
    deadlines?.turned(member.clock);
  }

  read({ id, running }: SimulatedMember, request: RangeRequest, found: StoreRangeResult): void {
    if (running === undefined) return;
    const { appliedIndex } = running.replica;
    const where = `${id}, read of ${decodeText(request.key)} at index ${appliedIndex}`;
    requireAnswer(where, found, this.#log.range(request, appliedIndex));
  }

  sweep(members: readonly LiveMember[], ledger: Ledger): void {
    for (; this.#nextRevision < ledger.next; this.#nextRevision++) {
      const revision = this.#nextRevision;
      const difference = differenceOf(ledger.at(revision), this.#log.eventsOf(revision), "events");
      if (difference !== undefined) violated("events match the model", `revision ${revision}: ${difference}`);
    }
    for (const { id, running } of members) {
      const { appliedIndex, watchable } = running.replica;
      const keys = watchable.store.range(ALL_KEYS);
      requireStore(`${id} at index ${appliedIndex}`, keys, this.#log.range(ALL_KEYS, appliedIndex));
    }
  }

  /** Revisions and leases are few, so they are compared whenever the applied index has changed. The keys wait for a sweep. */
  #requireState({ id, running }: LiveMember): void {
    const { appliedIndex, watchable } = running.replica;
    const { store } = watchable;
    const notes = this.#notesOn(running);
    if (notes.comparedAt === appliedIndex || store.isApplying || store.isReplaced) return;
    notes.comparedAt = appliedIndex;
    requireStore(`${id} at index ${appliedIndex}`, sorted(stateOf(store)), sorted(this.#log.at(appliedIndex).state));
  }

  /** Undefined unless the member leads. */
  #deadlinesOf({ running, limits }: SimulatedMember): LeaseDeadlines | undefined {
    if (running?.node.role !== "leader") return undefined;
    const notes = this.#notesOn(running);
    if (notes.deadlines?.term !== running.node.term) {
      const settings = { ...limitsOf({ limits }), electionMs: this.#electionMs };
      notes.deadlines = new LeaseDeadlines(running, this.#log, settings);
    }
    return notes.deadlines;
  }

  #notesOn(running: MemberIncarnation): Notes {
    const known = this.#notes.get(running);
    if (known !== undefined) return known;
    const notes: Notes = { comparedAt: undefined, renewals: new Map(), deadlines: undefined };
    this.#notes.set(running, notes);
    return notes;
  }
}

function stateOf(store: Store): ModelState {
  return { revision: store.revision, compactRevision: store.compactRevision, leases: store.leases() };
}

/** The order of a store's leases depends on when it was opened. */
function sorted(state: ModelState): ModelState {
  return { ...state, leases: state.leases.toSorted((one, other) => (one.id < other.id ? -1 : 1)) };
}

function requireAnswer(where: string, found: object, expected: object): void {
  const difference = differenceOf(found, expected, "result");
  if (difference !== undefined) violated("answers match the model", `${where}: ${difference}`);
}

function requireStore(where: string, found: object, expected: object): void {
  const difference = differenceOf(found, expected, "store");
  if (difference !== undefined) violated("stores match the model", `${where}: ${difference}`);
}

/** The first difference between two pieces of plain data, for example "result.deleted is 3, in the model 2". */
function differenceOf(found: unknown, expected: unknown, path: string): string | undefined {
  if (found === expected) return undefined;
  if (!hasFields(found) || !hasFields(expected)) {
    const isSame = found instanceof Uint8Array && expected instanceof Uint8Array && haveSameBytes(found, expected);
    return isSame ? undefined : `${path} is ${textOf(found)}, in the model ${textOf(expected)}`;
  }
  for (const name of Object.keys({ ...expected, ...found })) {
    const difference = differenceOf(found[name], expected[name], `${path}.${name}`);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

function hasFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !(value instanceof Uint8Array);
}

function textOf(value: unknown): string {
  if (value === undefined) return "absent";
  if (value instanceof Uint8Array) return `"${decodeText(value)}"`;
  if (!hasFields(value)) return String(value);
  const fields = Object.entries(value).map(([name, field]) => `${name}: ${textOf(field)}`);
  return `{${fields.join(", ")}}`;
}
