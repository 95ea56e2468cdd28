// One replica of the course's key-value store, as a function of its inputs: datagrams and ticks in, datagrams out. This
// file routes each input to the part that handles it, and performs the effects of Raft, which is in src/raft.
//
// Raft is driven in three steps. An event goes in: `step` (a message), `tick`, `propose` (a put). `ready` says what to
// do now: messages to send, entries to persist, committed entries to apply. `advance` says that it is done.
//
// The path of a put through the leader:
// 1. `receive` passes the datagram to client-requests.ts, which proposes the put to Raft.
// 2. `#execute` sends the new entry to the followers, and persists it.
// 3. `receive` passes the followers' responses to Raft, which commits the entry once a majority has it.
// 4. `#apply` writes the value to the map in store.ts.
// 5. responses.ts responds to the client.
import { type Entry, type HardState, membershipOf, RaftNode, type Ready } from "../../raft/index.ts";
import type { CourseAddress, JsonObject, RequestDatagram } from "../protocol.ts";
import { type Answered, Answers } from "./answers.ts";
import { ClientRequests, isClientRequest } from "./client-requests.ts";
import { Elections } from "./elections.ts";
import { Leadership } from "./leadership.ts";
import { Notices } from "./notices.ts";
import { Outbox } from "./outbox.ts";
import { type CoursePeerMessage, decodePeerMessage, type Outgoing } from "./peer-messages.ts";
import { Peers } from "./peers.ts";
import { Responses } from "./responses.ts";
import { RoundTrip } from "./round-trip.ts";
import { courseSettings, type ReplicaSettings } from "./settings.ts";
import { CourseStore, decodeCommand } from "./store.ts";
import { Timeouts } from "./timeouts.ts";

/**
 * The state that survives a restart, or an update to it. In an update, each field replaces the stored value, except
 * that `entries` replace the log only from their first index on.
 */
export interface DurableState {
  readonly hardState?: HardState;
  readonly entries?: readonly Entry[];
  readonly answered?: Answered;
}

/** What a replica starts from. */
export interface CourseReplicaOptions {
  readonly id: CourseAddress;
  readonly others: readonly CourseAddress[];
  /** Seeds the election timeouts. */
  readonly seed: string;
  /** Monotonic clock, ms; the same for all replicas. */
  readonly now: number;
  /** What this replica persisted before a restart. Without it this is its first start. */
  readonly restored?: DurableState | undefined;
  /**
   * Persists state before any message that depends on it is sent. Without this function, the other replicas ignore
   * this one after a restart (peers.ts).
   */
  readonly persist?: (changes: DurableState) => void;
  /** Receives a short description of each action. */
  readonly log?: (event: string) => void;
  /** Default: courseSettings. */
  readonly settings?: ReplicaSettings;
}

/** The replica. After each call of `start`, `receive` or `tick`, send what `takeMessages` gives. */
export class CourseReplica {
  readonly #store = new CourseStore();
  readonly #roundTrip = new RoundTrip();
  readonly #node: RaftNode;
  readonly #peers: Peers;
  readonly #outbox: Outbox;
  readonly #leadership: Leadership;
  readonly #elections: Elections;
  readonly #responses: Responses;
  readonly #requests: ClientRequests;
  readonly #persist: (changes: DurableState) => void;

  constructor(options: CourseReplicaOptions) {
    const { id, others, now, restored, persist = () => {}, log = () => {}, settings = courseSettings } = options;
    const seed = `${options.seed}/${id}`;
    const membership = membershipOf([id, ...others]);
    const isFirstStart = restored?.hardState === undefined;

    const node = new RaftNode({ id, seed, ...settings.raft }, { membership, ...restored }, now);
    const peers = new Peers({ id, others, isRestored: restored !== undefined }, now);
    const timeouts = new Timeouts(settings, this.#roundTrip);
    const answers = new Answers({ others, doubtMs: settings.doubtMs, answered: restored?.answered });
    const outbox = new Outbox({ id, node, answers, peers, log });
    const leadership = new Leadership(node, timeouts);
    const notices = new Notices({ node, peers, outbox, settings });
    const responses = new Responses({ node, answers, leadership, notices, outbox, settings });

    this.#node = node;
    this.#peers = peers;
    this.#outbox = outbox;
    this.#leadership = leadership;
    this.#elections = new Elections({ node, leadership, settings, timeouts, seed, isFirstStart }, now);
    this.#responses = responses;
    this.#requests = new ClientRequests({ node, store: this.#store, leadership, responses, outbox, timeouts, log });
    this.#persist = persist;
  }

  /** Sends hello, from which the simulator learns this replica's port. */
  start(now: number): void {
    this.#outbox.hello();
    this.#processReadys(now);
  }

  /** A datagram has arrived; anything that is not understood is ignored. */
  receive(datagram: JsonObject, now: number): void {
    if (isClientRequest(datagram)) this.#receiveRequest(datagram, now);
    else {
      const message = decodePeerMessage(datagram);
      const isLeader = this.#node.role === "leader";
      if (message !== undefined && this.#peers.admits(message, { isLeader })) this.#receivePeer(message, now);
    }
    this.#processReadys(now);
  }

  /** One tick of settings.raft.tickMs has passed. */
  tick(now: number): void {
    if (this.#elections.isQuiet(now)) return;
    this.#responses.confirmSent(now);
    this.#elections.tick(now, { clientsWait: this.#requests.areWaiting });
    if (this.#leadership.isInTouch(now)) {
      this.#responses.respondThrough(this.#node.lastApplied, now);
      this.#requests.serveAll(now);
    } else {
      if (this.#node.role === "leader") this.#responses.respondAfterDoubt(this.#node.lastApplied, now);
      this.#requests.redirectOverdue(this.#peers.mostSilent, now);
    }
    this.#processReadys(now);
  }

  /**
   * Whether a client waits, so that a lost message must be noticed soon. Otherwise ticks may come late, several at
   * once.
   */
  get isUrgent(): boolean {
    const { role, commitIndex, lastIndex } = this.#node;
    const owesResponses = role === "leader" && (commitIndex < lastIndex || this.#responses.hasOpen);
    return this.#elections.isSearching || this.#requests.areWaiting || owesResponses;
  }

  /** The datagrams to send, in order; empties the list. */
  takeMessages(): Outgoing[] {
    return this.#outbox.take();
  }

  /** Role, term, leader and indexes. */
  get raft(): Pick<RaftNode, "role" | "term" | "votedFor" | "leader" | "lastIndex" | "commitIndex" | "lastApplied"> {
    return this.#node;
  }

  #receiveRequest(request: RequestDatagram, now: number): void {
    const isNew = this.#requests.add(request, now);
    if (!isNew) return;
    this.#elections.endQuietPeriod(now);
    this.#serveOrFindLeader(request, now);
  }

  /** A leader serves the request. Any other replica redirects the client as soon as it hears from the leader. */
  #serveOrFindLeader(request: RequestDatagram, now: number): void {
    if (this.#node.role === "leader") this.#requests.serve(request, now);
    else this.#elections.searchLeader(now);
  }

  #receivePeer(message: CoursePeerMessage, now: number): void {
    const { from, raft, answered } = message;
    this.#peers.hear(message);
    this.#roundTrip.observe(message, now, { isLeader: this.#node.role === "leader" });
    this.#elections.endQuietPeriod(now);
    if (raft !== undefined) this.#elections.step(raft, now);
    if (this.#node.leader !== undefined) this.#peers.leaderKnown(now);
    if (this.#leadership.isNewlyElected) this.#beginToLead(now);
    this.#responses.hear(from, answered, now);
    if (from === this.#node.leader) {
      this.#elections.heardFromLeader(now);
      this.#requests.redirectAll(from, now);
    }
  }

  /** A new leader serves the clients that wait. Their requests travel with its first append. */
  #beginToLead(now: number): void {
    this.#leadership.begin(now);
    this.#elections.won(now);
    this.#requests.beginTerm(now);
  }

  /** Executes all pending Readys, and persists the record of answered commands if it has changed. */
  #processReadys(now: number): void {
    while (this.#node.hasReady()) this.#execute(this.#node.ready(), now);
    const answered = this.#responses.takeUnpersisted();
    if (answered !== undefined) this.#persist({ answered });
  }

  #execute(ready: Ready, now: number): void {
    const { entries, hardState, committedEntries } = ready;
    this.#outbox.sendRaft(ready.messages, now);
    this.#persist(hardState === undefined ? { entries } : { entries, hardState });
    this.#outbox.sendRaft(ready.messagesAfterPersist, now);
    for (const entry of committedEntries) this.#apply(entry, now);
    this.#node.advance(ready);
    if (ready.role !== "leader") return;
    // After `advance`, so that a confirmed get finds these entries applied, and need not go through the log.
    const lastEntry = committedEntries.at(-1);
    if (lastEntry !== undefined) this.#responses.respondThrough(lastEntry.index, now);
    for (const { context } of ready.readStates) this.#leadership.confirmed(context, now);
  }

  #apply(entry: Entry, now: number): void {
    // A request whose entry was replaced by another leader's was never applied, so it can be served again.
    for (const request of this.#responses.takeOverwritten(entry)) {
      this.#requests.addAgain(request, now);
      this.#serveOrFindLeader(request, now);
    }
    if (entry.type !== "command") return;
    const command = decodeCommand(entry.command);
    const isNew = this.#store.apply(command);
    if (!isNew) return;
    const result = command.value === undefined ? this.#store.get(command.key) : undefined;
    this.#responses.applied({ index: entry.index, term: entry.term, command, result });
  }
}
