// A plain Raft replica for virtual time, with a switch for each mistake that students make. Without a mistake it is
// correct.
import { Prng, unreachable } from "../../../src/base/index.ts";
import { BROADCAST, type JsonObject, NO_LEADER } from "../../../src/course/protocol.ts";
import type { VirtualReplica } from "../../../src/course/runner/index.ts";
import type { Codec } from "./dialects.ts";
import type { Deviation, Mistake } from "./mistakes.ts";
import type { Append, Appended, Entry, Request, RequestVote, Rpc, Vote } from "./rpcs.ts";
import type { Role, Truth } from "./truth.ts";

const HEARTBEAT_MS = 150;
const ELECTION_TIMEOUT_MS = { from: 400, to: 800 };
const ENTRIES_MAX = 50;
const DATAGRAM_BYTES_MAX = 65_507;

/** Mistakes that show only if a leader without a majority does not step down, which the paper allows. */
const UNCHECKED_QUORUM = new Set<Deviation | undefined>([
  "answers-before-commit",
  "commits-on-minority",
  "leads-with-minority",
  "never-steps-down",
  "reads-without-majority",
]);

/** The state that survives a restart. The log begins with a no-op at index 0. */
export interface Disk {
  currentTerm: number;
  votedFor: string | undefined;
  readonly log: Entry[];
  /** Stored so that a leader elected after a restart does not answer old requests again. */
  commitIndex: number;
}

/** Correct variations of replication. */
export interface Design {
  /** The limit of entries per append. Default: 50. */
  readonly entriesMax?: number;
  /** Moves nextIndex back by one per rejection, as in Figure 2. */
  readonly backsUpByOne?: boolean;
  /** After a rejection, sends all missing entries without waiting for replies. */
  readonly pipelines?: boolean;
  /** Acknowledges only the requests that it received in its current term. */
  readonly ignoresOldRequests?: boolean;
}

export interface PlantedOptions extends Design {
  readonly id: string;
  readonly others: readonly string[];
  readonly seed: string;
  readonly mistake: Deviation | undefined;
  readonly codec: Codec;
  readonly disk: Disk;
  /** Records what really happens inside the replica. */
  readonly truth: Truth;
}

/** The leader's view of one follower. */
interface Progress {
  nextIndex: number;
  matchIndex: number;
  round: number;
  heardAt: number;
  /** The last index in the latest append to this follower. Used only by the bug "confirms-last-sent". */
  sentIndex?: number;
  /** The first index of the last append that was sent after a rejection. */
  retriedFrom?: number;
  /** Whether the follower has rejected an append since the last heartbeat. Used only by the bug "backs-up-slowly". */
  isLagging?: boolean;
}

export function emptyDisk(): Disk {
  return { currentTerm: 0, votedFor: undefined, log: [{ term: 0 }], commitIndex: 0 };
}

export class PlantedReplica implements VirtualReplica {
  readonly #id: string;
  readonly #others: readonly string[];
  readonly #mistake: Deviation | undefined;
  readonly #codec: Codec;
  readonly #disk: Disk;
  readonly #truth: Truth;
  readonly #entriesMax: number;
  readonly #design: Design;
  readonly #random: Prng;
  readonly #store = new Map<string, string>();
  #outbox: object[] = [];
  #now = 0;
  /** When the next election or, on a leader, the next heartbeat is due. */
  #deadline = 0;
  #role: Role = "follower";
  #leader: string = NO_LEADER;
  #leaderHeardAt = 0;
  #lastApplied = 0;
  #votes: string[] = [];
  /** Requests that arrived while the leader was unknown or silent. */
  #queued: Request[] = [];
  #progress = new Map<string, Progress>();
  /** The first entry that has not been broadcast. */
  #broadcastIndex = 0;
  /** The length of the log when entries were last sent. */
  #replicatedLength = 0;
  /** The requests that this replica appended as the leader, and has not applied. */
  #proposed: { readonly request: Request; readonly index: number }[] = [];
  #round = 0;
  /** Gets that wait until a majority has confirmed their round. */
  #reads: { readonly request: Request; readonly round: number }[] = [];

  constructor({ id, others, seed, mistake, codec, disk, truth, entriesMax = ENTRIES_MAX, ...design }: PlantedOptions) {
    this.#id = id;
    this.#others = others;
    this.#mistake = mistake;
    this.#codec = codec;
    this.#disk = disk;
    this.#truth = truth;
    this.#entriesMax = entriesMax;
    this.#design = design;
    this.#random = new Prng(seed);
  }

  start(now: number): void {
    this.#now = now;
    this.#post(BROADCAST, { type: "hello" });
    this.#apply();
    this.#resetElectionTimer();
  }

  tick(now: number): void {
    this.#now = now;
    if (!this.#waitsForDatagram()) this.#checkTimer();
  }

  receive({ src, dst: _dst, leader: _leader, ...fields }: JsonObject, now: number): void {
    this.#now = now;
    const from = String(src);
    if (this.#others.includes(from)) this.#onRpc(from, this.#codec.decode(fields));
    else if (fields["type"] !== "hello") this.#onRequest({ src: from, ...fields } as Request);
    if (this.#waitsForDatagram()) this.#checkTimer();
  }

  takeMessages(): readonly object[] {
    return this.#outbox.splice(0);
  }

  #waitsForDatagram(): boolean {
    if (this.#mistake === "times-out-only-at-datagram") return this.#role !== "leader";
    if (this.#mistake === "follower-waits-for-datagram") return this.#role === "follower";
    return this.#mistake === "has-no-timers";
  }

  #checkTimer(): void {
    if (this.#now < this.#deadline) return;
    if (this.#role === "leader") {
      if (this.#mistake !== "sends-no-heartbeats") this.#heartbeat();
    } else if (this.#mistake !== "never-suspects-leader" || this.#leader === NO_LEADER) this.#campaign();
  }

  #onRpc(from: string, rpc: Rpc): void {
    if (this.#mistake === "never-steps-down" && this.#role === "leader" && rpc.term !== this.#disk.currentTerm) return;
    if (rpc.term > this.#disk.currentTerm) {
      this.#disk.currentTerm = rpc.term;
      if (this.#mistake !== "keeps-vote-in-new-term") this.#disk.votedFor = undefined;
      this.#follow(NO_LEADER);
    }
    switch (rpc.type) {
      case "RequestVote":
        return this.#onRequestVote(from, rpc);
      case "Vote":
        return this.#onVote(from, rpc);
      case "Append":
        return this.#onAppend(from, rpc);
      case "Appended":
        return this.#onAppended(from, rpc);
      default:
        return unreachable(rpc);
    }
  }

  // Clients

  #onRequest(request: Request): void {
    if (request.type === "get" && this.#readsLocally()) this.#answer(request);
    else if (this.#role === "leader") this.#serve(request);
    else if (this.#leader !== NO_LEADER && this.#now - this.#leaderHeardAt <= HEARTBEAT_MS) this.#redirect(request);
    else if (this.#mistake === "fails-without-leader") this.#post(request.src, { type: "fail", MID: request.MID });
    else if (this.#mistake !== "drops-requests-without-leader" || this.#leader !== NO_LEADER)
      this.#queued.push(request);
  }

  #readsLocally(): boolean {
    if (this.#role !== "leader") return this.#mistake === "follower-answers-gets";
    if (this.#mistake === "reads-without-majority") return this.#hasCommittedInTerm();
    return this.#mistake === "reads-before-own-commit" && !this.#hasCommittedInTerm();
  }

  #serve(request: Request): void {
    const { logsGets, batches } = this.#codec.dialect;
    if (request.type === "get" && !logsGets) this.#reads.push({ request, round: ++this.#round });
    else this.#proposed.push({ request, index: this.#disk.log.push({ term: this.#disk.currentTerm, request }) - 1 });
    if (this.#mistake === "answers-before-commit" && request.type === "put") this.#answer(request);
    if (this.#mistake === "applies-before-commit" && request.value) this.#store.set(request.key, request.value);
    if (!batches) this.#replicate();
  }

  #redirect(request: Request): void {
    const leader = this.#mistake === "redirects-to-itself" ? this.#id : this.#leader;
    this.#post(request.src, { type: "redirect", MID: request.MID, leader });
    if (this.#mistake === "answers-after-redirect") this.#answer(request);
  }

  #answer(request: Request): void {
    const { type, src, MID, key } = request;
    if (type === "put" && this.#mistake === "never-answers-puts") return;
    const value = type === "get" && this.#mistake !== "omits-value" ? (this.#store.get(key) ?? "") : undefined;
    this.#post(src, { type: "ok", MID, value });
    this.#truth.answers.push({ replica: this.#id, request, role: this.#role, confirmers: this.#confirmers(request) });
  }

  /** The followers that have confirmed a request's entry to this leader. */
  #confirmers(request: Request): readonly string[] {
    const index = this.#disk.log.findLastIndex((entry) => entry.request?.MID === request.MID);
    return index === -1 ? [] : this.#others.filter((id) => (this.#progress.get(id)?.matchIndex ?? 0) >= index);
  }

  // Elections

  #campaign(): void {
    const { log } = this.#disk;
    const term = ++this.#disk.currentTerm;
    this.#disk.votedFor = this.#mistake === "forgets-own-vote" ? undefined : this.#id;
    this.#become("candidate", NO_LEADER);
    if (this.#mistake !== "keeps-earlier-votes" || this.#votes.length === 0) this.#votes = [this.#id];
    this.#truth.votes.push({ voter: this.#id, candidate: this.#id, term });
    this.#resetElectionTimer();
    const lastLogIndex = log.length - 1;
    for (const to of this.#codec.dialect.broadcasts ? [BROADCAST] : this.#others) {
      this.#send(to, { type: "RequestVote", term, lastLogIndex, lastLogTerm: this.#termAt(lastLogIndex) });
    }
  }

  #onRequestVote(candidate: string, { term, lastLogIndex, lastLogTerm }: RequestVote): void {
    const { currentTerm, votedFor, log } = this.#disk;
    const termLead = this.#mistake === "compares-lengths" ? 0 : lastLogTerm - this.#termAt(log.length - 1);
    const lead = termLead || lastLogIndex - (log.length - 1);
    const isUpToDate = lead >= 0 || this.#mistake === "votes-for-outdated-log";
    const isFree = (votedFor ?? candidate) === candidate || this.#mistake === "votes-twice";
    const granted = term === currentTerm && isFree && isUpToDate;
    if (granted) {
      this.#disk.votedFor = candidate;
      this.#resetElectionTimer();
      this.#truth.votes.push({ voter: this.#id, candidate, term });
    }
    this.#send(candidate, { type: "Vote", term: currentTerm, granted });
  }

  #onVote(voter: string, { term, granted }: Vote): void {
    if (this.#role !== "candidate") return;
    if (term !== this.#disk.currentTerm && this.#mistake !== "counts-older-votes") return;
    const isNew = !this.#votes.includes(voter) || this.#mistake === "counts-voter-twice";
    if (granted && isNew && this.#mistake !== "ignores-votes") this.#votes.push(voter);
    if (this.#votes.length >= this.#quorum({ tooFew: "leads-with-minority", all: "needs-every-vote" })) this.#lead();
  }

  #lead(): void {
    const { log, currentTerm: term } = this.#disk;
    const progress = { nextIndex: log.length, matchIndex: 0, round: 0, heardAt: this.#now };
    this.#progress = new Map(this.#others.map((id) => [id, { ...progress }]));
    this.#broadcastIndex = log.length;
    this.#truth.elections.push({ leader: this.#id, term, voters: [...this.#votes], log: [...log] });
    log.push({ term });
    this.#become("leader", this.#id);
    this.#heartbeat();
  }

  #follow(leader: string): void {
    if (this.#role === "leader") this.#resetElectionTimer();
    this.#queued.push(...this.#reads.splice(0).map(({ request }) => request));
    this.#become("follower", leader);
  }

  #become(role: Role, leader: string): void {
    const forgets = role === "leader" ? "winner-forgets-requests" : "loser-forgets-requests";
    if (this.#mistake === forgets && this.#leader === NO_LEADER && leader !== NO_LEADER) this.#queued = [];
    if (leader !== NO_LEADER) this.#votes = [];
    this.#role = role;
    this.#leader = leader;
    if (leader !== NO_LEADER) for (const request of this.#queued.splice(0)) this.#onRequest(request);
  }

  #resetElectionTimer(): void {
    const isFixed = this.#mistake === "same-election-timeout";
    // Fixed timeouts end on a common grid, as they do after a broadcast.
    const now = isFixed ? this.#now - (this.#now % 100) : this.#now;
    this.#deadline = now + (isFixed ? ELECTION_TIMEOUT_MS.from : this.#random.integer(ELECTION_TIMEOUT_MS));
  }

  // Replication

  #heartbeat(): void {
    this.#deadline = this.#now + HEARTBEAT_MS;
    const heardAt = this.#reachedBy(this.#quorum(), ({ heardAt }) => heardAt);
    const checksQuorum = !UNCHECKED_QUORUM.has(this.#mistake);
    if (checksQuorum && this.#now - heardAt > ELECTION_TIMEOUT_MS.to) return this.#follow(NO_LEADER);
    for (const [id, progress] of this.#progress) {
      if (!progress.isLagging) continue;
      progress.isLagging = false;
      progress.nextIndex = Math.max(1, progress.nextIndex - 1);
      this.#sendAppend(id, progress.nextIndex);
    }
    if (this.#mistake === "never-resends" && this.#replicatedLength === this.#disk.log.length) this.#sendEmptyAppends();
    else this.#replicate();
  }

  /** Heartbeats that every follower accepts, and that therefore start no repair. */
  #sendEmptyAppends(): void {
    for (const [id, { matchIndex }] of this.#progress) this.#sendAppend(id, matchIndex + 1, 0);
  }

  #replicate(): void {
    this.#replicatedLength = this.#disk.log.length;
    if (this.#codec.dialect.broadcasts) this.#broadcastIndex += this.#sendAppend(BROADCAST, this.#broadcastIndex);
    else for (const [id, { nextIndex }] of this.#progress) this.#sendAppend(id, nextIndex);
  }

  /** Returns the number of entries sent. */
  #sendAppend(to: string, nextIndex: number, entriesMax = this.#entriesMax): number {
    const { currentTerm: term, log, commitIndex: leaderCommit } = this.#disk;
    const entries = log.slice(nextIndex, this.#mistake === "sends-all-entries" ? undefined : nextIndex + entriesMax);
    const previous = { prevLogIndex: nextIndex - 1, prevLogTerm: this.#termAt(nextIndex - 1) };
    this.#send(to, { type: "Append", term, ...previous, entries, leaderCommit, round: this.#round });
    for (const [id, progress] of this.#progress)
      if (to === id || to === BROADCAST) progress.sentIndex = previous.prevLogIndex + entries.length;
    return entries.length;
  }

  #onAppend(leader: string, { term, prevLogIndex, prevLogTerm, entries, leaderCommit, round }: Append): void {
    const { currentTerm, log, commitIndex } = this.#disk;
    const reply = (success: boolean, index: number) =>
      // A reply to a request from an older term must not confirm a read round in the current term.
      this.#send(leader, {
        type: "Appended",
        term: currentTerm,
        success,
        index,
        round: term < currentTerm ? 0 : round,
      });
    if (term < currentTerm && this.#mistake !== "accepts-older-terms") return reply(false, commitIndex);
    this.#leaderHeardAt = this.#now;
    this.#follow(leader);
    if (this.#mistake !== "never-resets-timer") this.#resetElectionTimer();
    if (this.#mistake === "accepts-gaps") while (log.length <= prevLogIndex) log.push({ term: prevLogTerm });
    if (this.#mistake === "ignores-previous-term") {
      if (prevLogIndex >= log.length) return reply(false, log.length - 1);
    } else if (log[prevLogIndex]?.term !== prevLogTerm) return reply(false, commitIndex);
    this.#storeEntries(prevLogIndex, entries);
    const matchIndex = prevLogIndex + entries.length;
    // Only a mistake can truncate committed entries; the replica then carries on with the shorter log.
    this.#disk.commitIndex = Math.min(Math.max(commitIndex, Math.min(leaderCommit, matchIndex)), log.length - 1);
    this.#apply();
    reply(true, this.#mistake === "confirms-log-length" ? log.length - 1 : matchIndex);
  }

  #storeEntries(prevLogIndex: number, entries: readonly Entry[]): void {
    const { log, commitIndex } = this.#disk;
    const cuts =
      this.#mistake === "cuts-at-every-append" ||
      (this.#mistake === "cuts-at-append-with-entries" && entries.length > 0) ||
      (this.#mistake === "cuts-above-commit-index" && prevLogIndex >= commitIndex);
    if (cuts) log.splice(prevLogIndex + 1);
    for (const [offset, entry] of entries.entries()) {
      const index = prevLogIndex + 1 + offset;
      if (this.#mistake === "never-truncates") log[index] ??= entry;
      else if (this.#mistake === "keeps-entries-after-conflict") log[index] = entry;
      else if (log[index]?.term !== entry.term) log.splice(index, log.length, entry);
      else if (this.#mistake === "stores-entry-twice") log.push(entry);
    }
  }

  #onAppended(follower: string, { term, success, index, round }: Appended): void {
    const progress = this.#progress.get(follower);
    if (this.#role !== "leader" || progress === undefined) return;
    if (term !== this.#disk.currentTerm && this.#mistake !== "counts-older-replies") return;
    progress.heardAt = this.#now;
    progress.round = Math.max(progress.round, round);
    if (success) {
      progress.matchIndex = Math.max(progress.matchIndex, this.#confirmedBy(progress, index));
      progress.nextIndex = progress.matchIndex + 1;
      this.#commit();
    } else if (this.#mistake === "backs-up-slowly") {
      progress.isLagging = true;
    } else if (this.#mistake !== "never-backs-up") {
      this.#backUp(follower, progress, index);
    }
    this.#answerReads();
  }

  /** Returns the index that this leader treats as acknowledged by a successful reply. */
  #confirmedBy({ sentIndex = 0 }: Progress, index: number): number {
    if (this.#mistake === "confirms-whole-log") return this.#disk.log.length - 1;
    return this.#mistake === "confirms-last-sent" ? sentIndex : index;
  }

  #backUp(follower: string, progress: Progress, followerCommit: number): void {
    if (this.#design.backsUpByOne) {
      progress.nextIndex = Math.max(progress.matchIndex + 1, progress.nextIndex - 1);
      this.#sendAppend(follower, progress.nextIndex);
      return;
    }
    const nextIndex = Math.min(Math.max(followerCommit, progress.matchIndex) + 1, this.#disk.log.length);
    // With an injected bug, even committed entries can differ, and the same append would be rejected forever.
    progress.nextIndex = nextIndex === progress.retriedFrom ? Math.max(1, nextIndex - this.#entriesMax) : nextIndex;
    progress.retriedFrom = progress.nextIndex;
    let next = progress.nextIndex;
    do next += this.#sendAppend(follower, next);
    while (this.#design.pipelines && next < this.#disk.log.length);
  }

  #commit(): void {
    const quorum = this.#quorum({ tooFew: "commits-on-minority", all: "needs-every-follower" });
    const index = this.#reachedBy(quorum, ({ matchIndex }) => matchIndex);
    // §5.4.2: only an entry of the current term commits by counting replicas.
    const isCountable = this.#termAt(index) === this.#disk.currentTerm || this.#mistake === "commits-older-terms";
    if (index <= this.#disk.commitIndex || !isCountable) return;
    this.#disk.commitIndex = index;
    this.#apply();
  }

  #apply(): void {
    const isLeader = this.#role === "leader";
    if (!isLeader && this.#mistake === "applies-only-as-leader") return;
    while (this.#lastApplied < this.#disk.commitIndex - (this.#mistake === "applies-one-late" ? 1 : 0)) {
      const request = this.#disk.log[++this.#lastApplied]?.request;
      if (request === undefined || (!isLeader && this.#mistake === "only-leader-applies")) continue;
      const { type, key, value = "" } = request;
      const isIgnored = this.#mistake === "keeps-first-value" && this.#store.has(key);
      if (type === "put" && !isIgnored) this.#store.set(key, value);
      if (this.#design.ignoresOldRequests && this.#termAt(this.#lastApplied) < this.#disk.currentTerm) continue;
      if (isLeader && (type === "get" || this.#mistake !== "answers-before-commit")) this.#answer(request);
    }
    this.#serveReplaced();
  }

  /** Serves a request again once another entry is committed in its place. */
  #serveReplaced(): void {
    const decided = this.#proposed.filter(({ index }) => index <= this.#lastApplied);
    this.#proposed = this.#proposed.filter(({ index }) => index > this.#lastApplied);
    if (this.#mistake === "drops-held-requests" || this.#mistake === "answers-before-commit") return;
    for (const { request, index } of decided) {
      if (this.#disk.log[index]?.request?.MID !== request.MID) this.#onRequest(request);
    }
  }

  #answerReads(): void {
    if (!this.#hasCommittedInTerm()) return;
    const confirmed = this.#reachedBy(this.#quorum(), ({ round }) => round);
    for (const { request, round } of this.#reads) if (round <= confirmed) this.#answer(request);
    this.#reads = this.#reads.filter(({ round }) => round > confirmed);
  }

  #hasCommittedInTerm(): boolean {
    return this.#termAt(this.#disk.commitIndex) === this.#disk.currentTerm;
  }

  /** Returns the quorum size, which is a majority unless one of the bugs in `miscounts` is injected. */
  #quorum(miscounts?: { readonly tooFew: Mistake; readonly all: Mistake }): number {
    const replicas = this.#others.length + 1;
    const majority = Math.floor(replicas / 2) + 1;
    if (miscounts === undefined) return majority;
    if (this.#mistake === miscounts.all) return replicas;
    return this.#mistake === miscounts.tooFew ? majority - 1 : majority;
  }

  /** The highest value that `quorum` replicas have reached; the leader counts as one of them. */
  #reachedBy(quorum: number, measure: (progress: Progress) => number): number {
    return [...this.#progress.values()].map(measure).sort((one, other) => other - one)[quorum - 2] ?? 0;
  }

  #termAt(index: number): number {
    return this.#disk.log[index]?.term ?? 0;
  }

  #send(to: string, rpc: Rpc): void {
    const fields = this.#codec.encode(rpc);
    if (fields !== undefined && JSON.stringify(fields).length <= DATAGRAM_BYTES_MAX) this.#post(to, fields);
  }

  #post(dst: string, fields: object): void {
    this.#outbox.push({ src: this.#id, dst, leader: this.#leader, ...fields });
  }
}
