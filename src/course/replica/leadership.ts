// Whether the leader still leads. Another leader could have been elected during a partition or a pause, so a leader
// checks before it responds to a client. There are three checks:
//
// - `mayRead` proves that it leads now, because a majority has responded recently (a lease). Only this check permits a
//   get that bypasses the log.
// - `confirm` proves that it led when it asked. It requests a read index (§8), which a majority must grant.
// - `isInTouch` is an estimate that needs no message. It also works on a slow network, where every lease has expired by
//   the time that the responses arrive. If it errs, a request waits or is answered twice, but no value is wrong.
import type { RaftNode } from "../../raft/index.ts";
import type { Timeouts } from "./timeouts.ts";

/** This replica's latest term as the leader, and its pending read indexes. */
export class Leadership {
  readonly #node: RaftNode;
  readonly #timeouts: Timeouts;

  /** The last term in which this replica led. */
  #term = 0;
  #electedAt = Number.NEGATIVE_INFINITY;
  /** The index of the no-op that began that term. */
  #firstIndex = 0;
  /** Each read index uses its number as its context, so an old response never matches a new request. */
  #readIndexes = 0;
  /** The callback of each pending confirmation, by its context. */
  readonly #callbacks = new Map<string, (now: number) => void>();

  constructor(node: RaftNode, timeouts: Timeouts) {
    this.#node = node;
    this.#timeouts = timeouts;
  }

  /** Whether this replica has won an election since the last call of `begin`. */
  get isNewlyElected(): boolean {
    return this.#node.role === "leader" && this.#node.term !== this.#term;
  }

  /** Begins a term as the leader, and drops the pending confirmations of earlier terms. */
  begin(now: number): void {
    this.#term = this.#node.term;
    this.#electedAt = now;
    this.#firstIndex = this.#node.lastIndex;
    this.#callbacks.clear();
  }

  /** Whether this replica leads, and has heard from a majority so recently that a successor is very unlikely. */
  isInTouch(now: number): boolean {
    if (this.#node.role !== "leader") return false;
    const followedAt = Math.max(this.#node.ledAt, this.#electedAt);
    return now - followedAt < this.#timeouts.inTouchMs;
  }

  /** Whether the lease proves that no other replica leads, and the store holds every committed put (§8). */
  mayRead(now: number): boolean {
    const { lease, lastApplied, commitIndex } = this.#node;
    // `lease` respects the setting `leaseReads`, but holds for the time of Raft's last input.
    return lease && this.#node.leadsByClock(now) && lastApplied >= Math.max(commitIndex, this.#firstIndex);
  }

  /** Calls `onConfirmed` once a read index proves that this replica leads now. Never calls it otherwise. */
  confirm(now: number, onConfirmed: (now: number) => void): void {
    const context = this.#requestReadIndex(now);
    this.#callbacks.set(context, onConfirmed);
  }

  /** Handles a read index that Raft has granted. */
  confirmed(context: string, now: number): void {
    this.#callbacks.get(context)?.(now);
    this.#callbacks.delete(context);
  }

  /** Pings the leader from a follower. A read index request serves as the ping, because the leader responds to it. */
  ping(now: number): void {
    this.#requestReadIndex(now);
  }

  #requestReadIndex(now: number): string {
    const context = String(++this.#readIndexes);
    this.#node.readIndex(context, now);
    return context;
  }
}
