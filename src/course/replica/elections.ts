// Decides when this replica campaigns. The rules of an election are Raft's (src/raft/election.ts). This file only
// controls its timing, which Raft's safety doesn't depend on:
//
// - A new replica is quiet until the others have had time to start.
// - While a client waits, a follower campaigns much sooner than that timer would (leader-search.ts).
// - A replica suspends its campaign while a better competitor's is in progress (competitors.ts).
import { Prng } from "../../base/index.ts";
import type { Message, RaftNode } from "../../raft/index.ts";
import { Competitors, compareLogs } from "./competitors.ts";
import { LeaderSearch } from "./leader-search.ts";
import type { Leadership } from "./leadership.ts";
import type { ReplicaSettings } from "./settings.ts";
import type { Timeouts } from "./timeouts.ts";

/** Passes ticks and messages to Raft, and starts, delays and suspends its elections. */
export class Elections {
  readonly #node: RaftNode;
  readonly #leadership: Pick<Leadership, "ping">;
  readonly #timeouts: Timeouts;

  readonly #search: LeaderSearch;
  readonly #competitors: Competitors;
  /** No election starts before this time, because the other replicas may not be up yet (see quietMs). */
  #quietUntil: number;

  constructor(
    parts: {
      node: RaftNode;
      leadership: Leadership;
      settings: ReplicaSettings;
      timeouts: Timeouts;
      seed: string;
      isFirstStart: boolean;
    },
    now: number,
  ) {
    const { node, leadership, settings, timeouts, seed, isFirstStart } = parts;
    this.#node = node;
    this.#leadership = leadership;
    this.#timeouts = timeouts;
    this.#search = new LeaderSearch(settings, new Prng(`${seed}/search`), timeouts);
    this.#competitors = new Competitors(timeouts);
    this.#quietUntil = isFirstStart ? now + settings.quietMs : now;
    this.#search.begin(this.#quietUntil); // no leader is known yet, so look for one as soon as the quiet period ends
  }

  isQuiet(now: number): boolean {
    return now < this.#quietUntil;
  }

  /** Ends the quiet period early, because a client or another replica has begun to send. */
  endQuietPeriod(now: number): void {
    if (!this.isQuiet(now)) return;
    this.#quietUntil = now;
    this.#search.restart(now);
  }

  get isSearching(): boolean {
    return this.#search.isActive;
  }

  /** Pings the leader until it is heard. If it stays silent, a later tick starts an election. */
  searchLeader(now: number): void {
    this.#search.begin(now);
    this.#pingIfDue(now);
  }

  heardFromLeader(now: number): void {
    this.#search.end(now);
    this.#competitors.forget();
  }

  /** Ends the search, because this replica has become the leader. */
  won(now: number): void {
    this.#search.end(now);
  }

  tick(now: number, { clientsWait }: { readonly clientsWait: boolean }): void {
    this.#node.setResendTicks(this.#timeouts.resendTicks);
    if (!this.#givesWay(now)) this.#node.tick(now);
    this.#pingIfDue(now);
    if (this.#search.isElectionDue(now) && !this.#givesWay(now)) this.#campaign(now, { clientsWait });
  }

  /** Passes a message to Raft, unless it would continue a campaign that this replica has suspended. */
  step(message: Message, now: number): void {
    if (message.type === "PreVoteResponse" && message.voteGranted && this.#givesWay(now)) return;
    this.#node.step(message, now);
    if (message.type === "PreVote" || message.type === "RequestVote") this.#competitors.hear(message, this.#node, now);
    // A candidate with an older log won't get our vote. It suspects the leader, so check, and campaign if necessary.
    const isOutdated = message.type === "PreVote" && compareLogs(message, this.#node) < 0;
    if (isOutdated && this.#node.role !== "leader" && !this.#search.hasJustEnded(now)) this.searchLeader(now);
  }

  #pingIfDue(now: number): void {
    if (this.#search.takeDuePing(now)) this.#leadership.ping(now);
  }

  /** Starts an election. Raft ignores the call while the last leader's lease may be valid; the next tick retries. */
  #campaign(now: number, { clientsWait }: { readonly clientsWait: boolean }): void {
    this.#node.campaign(now);
    const hasElectionBegun = this.#node.role !== "follower";
    if (hasElectionBegun) this.#search.electionBegan(now, { clientsWait });
  }

  /** Whether this replica suspends its own campaign while another replica's election is in progress. */
  #givesWay(now: number): boolean {
    const { role } = this.#node;
    return (role === "follower" || role === "pre-candidate") && this.#competitors.mustGiveWay(now);
  }
}
