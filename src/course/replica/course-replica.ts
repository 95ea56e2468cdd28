// One replica of the course's key-value store, as a function of its inputs: datagrams and ticks in, datagrams out. Raft
// itself is in src/raft. This file adds the course's rules on which replica serves a request, and which one answers it.
//
// Raft is driven in three steps. An event goes in: `step` (a message), `tick`, `propose` (a put). `ready` says what to
// do now: messages to send, entries to persist, committed entries to apply. `advance` says that it is done.
//
// Before a leader responds to a get, it must confirm that it still leads, because another leader could have been
// elected during a partition. `readIndex` requests this confirmation. It arrives in a later `ready` once a majority has
// responded, or immediately if a majority has responded recently (a lease). A slow network permits no lease, so nothing
// else may depend on one; see #isInTouch.
//
// A MID is the unique id of a client's request. Each put must be answered exactly once, even if the leader changes, so
// the replicas share a record of answered puts. A put is "open" if it is applied, but not known to be answered.
import { Prng } from "../../base/index.ts";
import { type Entry, type HardState, type Message, membershipOf, RaftNode, type Ready } from "../../raft/index.ts";
import {
  type AnswerDatagram,
  BROADCAST,
  type CourseAddress,
  type JsonObject,
  NO_LEADER,
  type RequestDatagram,
} from "../protocol.ts";
import { type Answered, Answers } from "./answers.ts";
import { LeaderSearch } from "./leader-search.ts";
import { type CoursePeerMessage, decodePeerMessage, encodePeerMessage, type Outgoing } from "./peer-messages.ts";
import { ProposedPuts } from "./proposed-puts.ts";
import { compareLogs, Rivals } from "./rivals.ts";
import { RoundTrip } from "./round-trip.ts";
import { courseSettings, type ReplicaSettings } from "./settings.ts";
import { CourseStore, decodePutCommand, encodePutCommand } from "./store.ts";
import { WaitingRequests } from "./waiting-requests.ts";

/** A request may wait this many round trips longer than `handOverMs`, enough for a ping or a read index with a retry. */
const roundTripsBeforeHandOver = 3;

/** The shortest election timeout. After half of it, a leader stops sending entries to a follower that is silent. */
const roundTripsPerElectionTimeout = 3;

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
  readonly restored?: DurableState;
  /**
   * Persists state before any message that depends on it is sent. A replica without this function must not be
   * restarted: it could vote twice in a term, lose entries that it has acknowledged, or answer a put again.
   */
  readonly persist?: (changes: DurableState) => void;
  /** Receives a short description of each action. */
  readonly log?: (event: string) => void;
  /** Default: courseSettings. */
  readonly settings?: ReplicaSettings;
}

/** The replica. After each call of `start`, `receive` or `tick`, send what `takeMessages` gives. */
export class CourseReplica {
  readonly #id: CourseAddress;
  readonly #others: readonly CourseAddress[];
  readonly #settings: ReplicaSettings;
  readonly #persist: (changes: DurableState) => void;
  readonly #log: (event: string) => void;
  readonly #node: RaftNode;
  readonly #store = new CourseStore();
  readonly #waiting = new WaitingRequests();
  readonly #roundTrip = new RoundTrip();
  readonly #rivals = new Rivals(this.#roundTrip);
  readonly #proposals = new ProposedPuts(this.#roundTrip);
  readonly #answers: Answers;
  #persistedAnswered: Answered;
  readonly #search: LeaderSearch;
  /**
   * The number of read indexes requested. Each uses its number as its context, so an old response never matches a new
   * request.
   */
  #reads = 0;
  /** The callback of each pending read index, by its context. */
  readonly #readCallbacks = new Map<string, (now: number) => void>();
  /** The MIDs of the requests whose read index is pending. */
  readonly #confirming = new Set<string>();
  /** The other replicas, ordered from least to most recently heard. */
  #bySilence: readonly CourseAddress[];
  /** Ticks are ignored until this time, so that no election starts before the other replicas are up (see quietMs). */
  #quietUntil: number;
  /** The last term in which this replica led. */
  #ledTerm = 0;
  /** When this replica last won an election. */
  #electedAt = Number.NEGATIVE_INFINITY;
  /** The fraction of a tick that Raft has not been given yet; see #tickRaft. */
  #partialTick = 0;
  #outgoing: Outgoing[] = [];
  /** The record of answered puts at an earlier tick. A tick later, its responses have been sent. */
  #sending: { readonly answered: Answered; readonly at: number } | undefined;

  constructor(options: CourseReplicaOptions) {
    const { id, others, seed, now, restored, persist, log, settings = courseSettings } = options;
    this.#id = id;
    this.#others = others.toSorted();
    this.#settings = settings;
    this.#persist = persist ?? (() => {});
    this.#log = log ?? (() => {});
    this.#node = new RaftNode(
      { id, seed: `${seed}/${id}`, ...settings.raft },
      { membership: membershipOf([id, ...others]), ...restored },
      now,
    );
    this.#answers = new Answers({ others, doubtMs: settings.doubtMs, answered: restored?.answered });
    this.#persistedAnswered = this.#answers.confirmed;
    this.#bySilence = this.#others;
    const isFirstStart = restored?.hardState === undefined;
    this.#quietUntil = isFirstStart ? now + settings.quietMs : now;
    this.#search = new LeaderSearch(settings, new Prng(`${seed}/${id}/search`), this.#roundTrip);
    this.#search.begin(this.#quietUntil); // no leader is known yet, so look for one as soon as the quiet period ends
  }

  /** Sends hello, from which the simulator learns this replica's port. */
  start(now: number): void {
    this.#send({ dst: BROADCAST, type: "hello" });
    this.#processReadys(now);
  }

  /** A datagram has arrived; anything that is not understood is ignored. */
  receive(datagram: JsonObject, now: number): void {
    if (isClientRequest(datagram)) this.#receiveRequest(datagram, now);
    else {
      const message = decodePeerMessage(datagram);
      if (message !== undefined && this.#others.includes(message.from)) this.#receivePeer(message, now);
    }
    this.#processReadys(now);
  }

  /** One tick of settings.raft.tickMs has passed. */
  tick(now: number): void {
    if (now < this.#quietUntil) return;
    this.#confirmSent(now);
    if (!this.#givesWay(now)) this.#tickRaft(now);
    this.#pingLeader(now);
    if (this.#search.isElectionDue(now) && !this.#givesWay(now)) this.#campaign(now);
    if (this.#isInTouch(now)) this.#retryHeld(now);
    else this.#redirectOverdue(now);
    this.#processReadys(now);
  }

  /**
   * Whether a client waits, so that a lost message must be noticed soon. Otherwise ticks may come late, several at
   * once.
   */
  get isUrgent(): boolean {
    const { role, commitIndex, lastIndex } = this.#node;
    const owesAnswers = role === "leader" && (commitIndex < lastIndex || this.#answers.hasOpen);
    return this.#search.isActive || !this.#waiting.isEmpty || owesAnswers;
  }

  /** The datagrams to send, in order; empties the list. */
  takeMessages(): Outgoing[] {
    const outgoing = this.#outgoing;
    this.#outgoing = [];
    return outgoing;
  }

  /** Role, term, leader and indexes. */
  get raft(): Pick<RaftNode, "role" | "term" | "votedFor" | "leader" | "lastIndex" | "commitIndex" | "lastApplied"> {
    return this.#node;
  }

  /**
   * Advances Raft's timers at a pace that suits the round trip. Raft waits one and a half round trips before it repeats
   * a message. If the election timeout is too short for the network, some ticks are skipped.
   */
  #tickRaft(now: number): void {
    const { raft, resendTicksMax } = this.#settings;
    const roundTripTicks = this.#roundTrip.ms / raft.tickMs;
    const shortestTicks = this.#roundTrip.shortestMs / raft.tickMs;
    this.#node.setResendTicks(Math.max(raft.resendTicks, Math.min(Math.ceil(1.5 * shortestTicks), resendTicksMax)));
    const timeoutTicks = Math.max(raft.electionTimeoutTicks, roundTripsPerElectionTimeout * roundTripTicks);
    this.#partialTick += raft.electionTimeoutTicks / timeoutTicks;
    if (this.#partialTick < 1) return;
    this.#partialTick--;
    this.#node.tick(now);
  }

  // ---- clients

  /**
   * Queues a client's request until a leader is confirmed, and ignores duplicates. A leader serves the request once it
   * knows that a majority still follows it. Any other replica redirects the client as soon as it hears from the leader.
   */
  #receiveRequest(request: RequestDatagram, now: number): void {
    const { MID, src, type, key } = request;
    if (this.#store.hasApplied(MID)) return;
    const isNew = this.#waiting.add(request, now);
    if (!isNew) return;
    this.#log(`${src} wants to ${type} ${key} (${MID})`);
    this.#endQuietPeriod(now);
    this.#serveOrFindLeader(request, now);
  }

  /** Ends the quiet period early, because a client or another replica has begun to send. */
  #endQuietPeriod(now: number): void {
    if (now >= this.#quietUntil) return;
    this.#quietUntil = now;
    this.#search.restart(now);
  }

  #serveOrFindLeader(request: RequestDatagram, now: number): void {
    if (this.#node.role === "leader") this.#serveWhenConfirmed(request, now);
    else this.#searchLeader(now);
  }

  /**
   * Whether this replica leads, and has heard from a majority as recently as the network permits. This is the leader
   * lease, extended by a round trip. It proves nothing, so a get still needs a read index. But a successor needs three
   * round trips after the lease to be elected and to commit, so it is very unlikely to have answered a client yet.
   */
  #isInTouch(now: number): boolean {
    if (this.#node.role !== "leader") return false;
    const { leaseTicks, tickMs, clockDriftMax } = this.#settings.raft;
    const leaseMs = leaseTicks * tickMs * (1 - clockDriftMax);
    return now - Math.max(this.#node.ledAt, this.#electedAt) < leaseMs + this.#roundTrip.ms;
  }

  /**
   * Serves a request after a read index. A put needs one only if the leader may be cut off, because a put can't be
   * redirected once it is in the log.
   */
  #serveWhenConfirmed(request: RequestDatagram, now: number): void {
    const { type, MID } = request;
    if (type === "put" && this.#isInTouch(now)) return this.#serve(request, now);
    if (this.#confirming.has(MID)) return;
    this.#confirming.add(MID);
    this.#confirmLeadership(now, (later) => {
      this.#confirming.delete(MID);
      // The confirmation may have waited in the socket of a paused process. The get would still be linearizable, but
      // the course expects the value of the put that was answered last, perhaps by a successor.
      if (type === "get" && !this.#isInTouch(later)) this.#serveWhenConfirmed(request, later);
      else this.#serve(request, later);
    });
  }

  /** Calls `onConfirmed` once a read index confirms that this replica leads now. */
  #confirmLeadership(now: number, onConfirmed: (now: number) => void): void {
    const context = String(++this.#reads);
    this.#readCallbacks.set(context, onConfirmed);
    this.#node.readIndex(context, now);
  }

  /** Serves a request as the leader. For a get, the store must hold all that was committed when the get arrived. */
  #serve(request: RequestDatagram, now: number): void {
    const { src: client, MID, type, key } = request;
    if (!this.#waiting.has(MID)) return; // it was served or redirected while the read index was pending
    if (this.#isHeld(request)) return; // it stays queued, and a tick retries it
    this.#waiting.remove(MID);
    if (type === "get") return this.#answer(client, { type: "ok", MID, value: this.#store.get(key) });
    const result = this.#node.propose(encodePutCommand({ client, MID, key, value: request.value }), now);
    if (result.accepted) this.#proposals.add({ index: result.index, term: result.term, at: now, request });
    else this.#answer(client, { type: "fail", MID });
  }

  /** Whether this is a get that must wait, because it would return the value of a put that is still unanswered. */
  #isHeld({ type, key }: RequestDatagram): boolean {
    return type === "get" && this.#answers.isOpen(key);
  }

  #answer(client: CourseAddress, answer: Pick<AnswerDatagram, "type" | "MID" | "value">): void {
    this.#send({ dst: client, ...answer });
    this.#log(`${answer.type} ${answer.MID} to ${client}`);
  }

  #redirect(requests: readonly RequestDatagram[], leader: CourseAddress): void {
    for (const { src, MID } of requests) {
      this.#send({ dst: src, type: "redirect", MID, leader });
      this.#log(`redirect ${MID} of ${src} to ${leader}`);
    }
  }

  /**
   * Starts an election. Raft ignores the call while the last leader's lease may be valid; the next tick then retries.
   */
  #campaign(now: number): void {
    this.#node.campaign(now);
    const hasElectionBegun = this.#node.role !== "follower";
    if (hasElectionBegun) this.#search.electionBegan(now, { clientsWait: !this.#waiting.isEmpty });
  }

  /** Whether this replica suspends its own campaign while another replica's election is in progress. */
  #givesWay(now: number): boolean {
    const { role } = this.#node;
    return (role === "follower" || role === "pre-candidate") && this.#rivals.mustGiveWay(now);
  }

  #searchLeader(now: number): void {
    this.#search.begin(now);
    this.#pingLeader(now);
  }

  /** Pings the leader if a ping is due. A read index request serves as the ping, because the leader responds to it. */
  #pingLeader(now: number): void {
    if (this.#search.takeDuePing(now)) this.#node.readIndex(String(++this.#reads), now);
  }

  /**
   * Retries the answers and requests that the leader has held back. A put is held while an earlier leader may have
   * answered it (answers.ts), and so are gets of its key.
   */
  #retryHeld(now: number): void {
    if (this.#answers.hasOpen) this.#answerWhenConfirmed(this.#node.lastApplied, now);
    for (const request of this.#waiting.list()) {
      if (!this.#isHeld(request)) this.#serveWhenConfirmed(request, now);
    }
  }

  /**
   * Redirects requests that have waited too long for a leader: this side of a partition probably has no majority. They
   * go to the replica that has been silent for longest, which may be on the other side.
   */
  #redirectOverdue(now: number): void {
    const [mostSilent] = this.#bySilence;
    if (mostSilent === undefined) return;
    const latestOverdueArrival = now - this.#settings.handOverMs - roundTripsBeforeHandOver * this.#roundTrip.ms;
    const overdue = this.#waiting.takeSince(latestOverdueArrival);
    this.#redirect(overdue, mostSilent);
  }

  // ---- other replicas

  #receivePeer({ from, answered, clock, raft: message }: CoursePeerMessage, now: number): void {
    this.#endQuietPeriod(now);
    this.#bySilence = [...this.#bySilence.filter((id) => id !== from), from];
    this.#roundTrip.observe({ clock, raft: message }, now);
    if (message !== undefined) this.#step(message, now);
    // Update the term before merging the sender's record of answered puts, so that its report counts for the new term.
    this.#answers.follow(this.#node, now);
    this.#answers.hear(from, answered);
    // A candidate with an older log won't get our vote. It suspects the leader, so check, and campaign if necessary.
    const isOutdated = message?.type === "PreVote" && compareLogs(message, this.#node) < 0;
    if (isOutdated && this.#node.role !== "leader" && !this.#search.hasJustEnded(now)) this.#searchLeader(now);
    if (from !== this.#node.leader) return;
    this.#search.end(now);
    this.#rivals.forget();
    const allWaiting = this.#waiting.takeSince(now);
    this.#redirect(allWaiting, from);
  }

  /** Passes a message to Raft, unless it would continue a campaign that this replica has suspended. */
  #step(message: Message, now: number): void {
    if (message.type === "PreVoteResponse" && message.voteGranted && this.#givesWay(now)) return;
    this.#node.step(message, now);
    if (message.type === "PreVote" || message.type === "RequestVote") this.#rivals.hear(message, this.#node, now);
    if (this.#node.role === "leader" && this.#node.term !== this.#ledTerm) this.#beginToLead(now);
  }

  // ---- effects of Raft

  /** Executes all pending Readys, and persists the record of answered puts. */
  #processReadys(now: number): void {
    while (this.#node.hasReady()) this.#execute(this.#node.ready(), now);
    this.#persistAnswered();
  }

  /** A new leader serves the clients that wait. Their puts travel with its first append. */
  #beginToLead(now: number): void {
    this.#ledTerm = this.#node.term;
    this.#electedAt = now;
    this.#search.end(now);
    this.#readCallbacks.clear(); // they belong to an earlier term
    this.#confirming.clear();
    for (const request of this.#waiting.list()) this.#serveWhenConfirmed(request, now);
  }

  #execute(ready: Ready, now: number): void {
    const leads = this.#node.role === "leader";
    this.#sendRaft(ready.messages, now);
    const { entries, hardState } = ready;
    this.#persist(hardState === undefined ? { entries } : { entries, hardState });
    this.#sendRaft(ready.messagesAfterPersist, now);
    for (const entry of ready.committedEntries) this.#apply(entry, now);
    const lastEntry = ready.committedEntries.at(-1);
    if (leads) {
      if (this.#answers.hasOpen && lastEntry !== undefined) this.#answerWhenConfirmed(lastEntry.index, now);
      for (const { context } of ready.readStates) this.#runReadCallback(context, now);
    }
    this.#node.advance(ready);
  }

  /** Runs the callback of a completed read index. Pings have no callback. */
  #runReadCallback(context: string, now: number): void {
    this.#readCallbacks.get(context)?.(now);
    this.#readCallbacks.delete(context);
  }

  #apply(entry: Entry, now: number): void {
    const command = entry.type === "command" ? decodePutCommand(entry.command) : undefined;
    // A put whose entry was replaced by another leader's was never applied, so its request can be served again.
    for (const request of this.#proposals.settle(entry, now)) {
      this.#waiting.addAgain(request, now);
      this.#serveOrFindLeader(request, now);
    }
    if (command === undefined) return;
    const isNew = this.#store.put(command);
    if (isNew) this.#answers.applied({ index: entry.index, term: entry.term, command });
  }

  /**
   * Answers the applied puts. A leader that is out of touch first confirms that it still leads: if this process was
   * paused, another replica may lead by now and have answered them.
   */
  #answerWhenConfirmed(lastApplied: number, now: number): void {
    if (this.#isInTouch(now)) this.#answerPuts(lastApplied, now);
    else this.#confirmLeadership(now, (later) => this.#answerPuts(lastApplied, later));
  }

  /**
   * Responds to the puts up to index `through`. It also notifies a follower, so that the next leader won't respond
   * again, unless requests are so frequent that the next append will do that.
   */
  #answerPuts(through: number, now: number): void {
    const due = this.#answers.takeDue(through, now);
    for (const { client, MID } of due) this.#answer(client, { type: "ok", MID });
    const areRequestsRare = this.#waiting.gapMs >= this.#settings.noticeGapMs;
    if (due.length > 0 && areRequestsRare) this.#reportAnswers(due.length, now);
  }

  /**
   * Sends the record of answered puts to the most up-to-date follower, which can win the next election. More followers
   * receive it if links are lossy, or if several puts were answered at once.
   */
  #reportAnswers(count: number, now: number): void {
    const matchIndex = (id: CourseAddress) => this.#node.matchIndexOf(id) ?? 0;
    const mostUpToDateFirst = this.#others.toSorted((a, b) => matchIndex(b) - matchIndex(a));
    const areLinksLossy = this.#proposals.areOftenSlow;
    const needsRedundancy = count > 1 || areLinksLossy;
    const copies = needsRedundancy ? this.#settings.noticesUnderLoss : 1;
    for (const id of mostUpToDateFirst.slice(0, copies)) this.#sendPeer(id, undefined, now);
  }

  #confirmSent(now: number): void {
    if (this.#sending !== undefined) {
      if (this.#outgoing.length > 0 || now - this.#sending.at < this.#settings.raft.tickMs) return;
      this.#answers.confirmSent(this.#sending.answered);
    }
    this.#sending = { answered: this.#answers.answered, at: now };
  }

  /** Persists the record of answered puts if it has changed, so that a restart causes no duplicate responses. */
  #persistAnswered(): void {
    const answered = this.#answers.confirmed;
    if (answered === this.#persistedAnswered) return;
    this.#persistedAnswered = answered;
    this.#persist({ answered });
  }

  // ---- sending

  #sendRaft(messages: readonly Message[], now: number): void {
    for (const message of messages) this.#sendPeer(message.to, message, now);
  }

  /** Sends the record of answered puts to another replica, together with a Raft message if there is one. */
  #sendPeer(to: CourseAddress, raft: Message | undefined, now: number): void {
    const { term, leader = NO_LEADER } = this.#node;
    const answered = { term, ...this.#answers.answered };
    this.#outgoing.push(encodePeerMessage({ from: this.#id, answered, clock: now, raft }, { to, leader }));
  }

  #send(message: { readonly dst: CourseAddress; readonly type: string } & JsonObject): void {
    this.#outgoing.push({ src: this.#id, leader: this.#node.leader ?? NO_LEADER, ...message });
  }
}

/** Whether a datagram is a well-formed get or put. */
function isClientRequest(message: JsonObject): message is JsonObject & RequestDatagram {
  const { type, src, MID, key, value } = message;
  const hasCommonFields = typeof src === "string" && typeof MID === "string" && typeof key === "string";
  return hasCommonFields && (type === "get" || (type === "put" && typeof value === "string"));
}
