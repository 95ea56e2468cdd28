// Linearizable reads, batched into read-index rounds (dissertation §6.4).
//
// A read may only use a round that began after it arrived. So the reads that arrive during one round form a batch, and
// share the next. Member 1 leads, and clients of member 2 read:
//
//   read A       2 sends round 1 to member 1
//   reads B, C   round 1 is in flight: they form batch 2
//   1 -> 2       round 1 has index 7. A is served once 2 has applied entry 7, and round 2 is sent
//
// On a slow link, B and C would wait for up to two round trips. So the next round may begin after ROUND_GAP_MS, while
// the last is still in flight.
//
// A round also confirms all older batches, because it began after their reads had arrived. So only the newest round is
// ever retried. A lagging follower gets its responses only when it has the entries, and retrying every round would fill
// the link that it needs to catch up.
import type { LogIndex, RaftNode, ReadState, Term } from "../../raft/index.ts";
import type { ReplicaContext } from "./context.ts";
import type { ReplicaOutbox } from "./effects.ts";
import type { RequestId } from "./outcome.ts";

/** The maximum number of pending batches. */
const BATCHES_MAX = 10_000;
/** The minimum interval between two overlapping rounds. */
const ROUND_GAP_MS = 2;
/**
 * The interval between overlapping rounds is the age of the oldest round divided by this number. So the longer the
 * leader takes to respond, the less often a new round starts.
 */
const ROUNDS_PER_TRIP = 16;
/** Caps the interval, so that at least this many rounds can start within `retryMs`. */
const ROUNDS_PER_RETRY_MIN = 5;

export class Reads {
  private readonly node: RaftNode;
  private readonly outbox: ReplicaOutbox;
  private readonly retryMs: number;
  /**
   * The batches that have not been sent to the leader. New reads join the last batch. While no leader is known, a new
   * batch begins every `retryMs`.
   */
  private open: { readonly id: RequestId; readonly since: number }[] = [];
  /** The batches that await the leader's confirmation, in id order, each with the time at which it was last sent. */
  private readonly inFlight = new Map<RequestId, number>();
  /** The confirmed batches, which wait until the store has applied their `readIndex`. */
  private confirmed: { readonly id: RequestId; readonly readIndex: LogIndex }[] = [];
  private lastId = 0;
  /** The earliest time for the next round while another round is in flight. */
  private gapEndsAt = 0;
  private sentInTerm: Term = 0;

  constructor({ node, outbox, retryMs }: ReplicaContext) {
    this.node = node;
    this.outbox = outbox;
    this.retryMs = retryMs;
  }

  /** Adds a read to a batch and returns the batch's id, or undefined if too many batches are pending. */
  join(now: number): RequestId | undefined {
    if (this.open.length + this.inFlight.size + this.confirmed.length >= BATCHES_MAX) return undefined;
    const latest = this.open.at(-1);
    if (latest !== undefined && now - latest.since < this.retryMs) return latest.id;
    const id = ++this.lastId;
    this.open.push({ id, since: now });
    return id;
  }

  /** When the next round may start. Undefined unless a batch is waiting behind a round in flight. */
  get dueAt(): number | undefined {
    return this.open.length > 0 && this.inFlight.size > 0 ? this.gapEndsAt : undefined;
  }

  abandon(id: RequestId): void {
    this.open = this.open.filter((batch) => batch.id !== id);
    this.inFlight.delete(id);
    this.confirmed = this.confirmed.filter((batch) => batch.id !== id);
  }

  /**
   * Sends the open batches, unless a round has just begun. Retries after a timeout or a change of term. Called in every
   * event loop iteration.
   */
  askLeader(now: number): void {
    if (this.inFlight.size > 0) this.retryNewest(now);
    const hasRoundJustBegun = this.inFlight.size > 0 && now < this.gapEndsAt;
    if (this.open.length === 0 || hasRoundJustBegun) return;
    let sent = 0;
    for (const { id } of this.open) {
      if (!this.startRound(id, now)) break;
      sent++;
    }
    if (sent === 0) return;
    this.sentInTerm = this.node.term;
    this.open = this.open.slice(sent);
  }

  /** Records the read index of a batch and of all older batches. A second confirmation after a retry is ignored. */
  confirm({ context, readIndex }: ReadState): void {
    // `startRound` passes the batch id to Raft as the round's context.
    const newest = Number(context);
    if (Number.isNaN(newest)) return; // leases/leader-leases.ts started this round, with a non-numeric context
    for (const id of this.inFlight.keys()) {
      if (id > newest) return;
      this.inFlight.delete(id);
      this.confirmed.push({ id, readIndex });
    }
  }

  /** Releases the confirmed batches whose read index has been applied. */
  serve(appliedIndex: LogIndex): void {
    if (this.confirmed.length === 0) return;
    const served = this.confirmed.filter(({ readIndex }) => readIndex <= appliedIndex);
    if (served.length === 0) return;
    this.confirmed = this.confirmed.filter(({ readIndex }) => readIndex > appliedIndex);
    for (const read of served) this.outbox.reads.push(read);
  }

  /** Requests a read index. Returns false if Raft rejects the request. */
  private startRound(id: RequestId, now: number): boolean {
    const { accepted } = this.node.readIndex(String(id), now);
    if (!accepted) return false;
    this.inFlight.set(id, now);
    // A Map iterates in insertion order, so the first value belongs to the oldest batch. The map is not empty here.
    const oldestAt = this.inFlight.values().next().value ?? now;
    const gapMs = Math.max(ROUND_GAP_MS, (now - oldestAt) / ROUNDS_PER_TRIP);
    this.gapEndsAt = now + Math.min(gapMs, this.retryMs / ROUNDS_PER_RETRY_MIN);
    return true;
  }

  /** Resends the newest batch in flight if it has timed out or the term has changed. */
  private retryNewest(now: number): void {
    let newest = 0;
    for (const id of this.inFlight.keys()) newest = id; // ends at the last key, without copying the keys
    const sentAt = this.inFlight.get(newest);
    if (sentAt === undefined) return;
    const isDue = this.node.term !== this.sentInTerm || now - sentAt >= this.retryMs;
    if (!isDue) return;
    if (this.startRound(newest, now)) this.sentInTerm = this.node.term;
  }
}
