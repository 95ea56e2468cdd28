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
// A round also confirms all older batches, because it began after their reads had arrived. So only the newest is ever
// retried. A lagging follower gets its responses only when it has the entries, and retrying every round would fill the
// link that it needs to catch up.
import type { LogIndex, RaftNode, ReadState, Term } from "../../raft/index.ts";
import type { ReplicaContext } from "./context.ts";
import type { ReplicaOutbox } from "./effects.ts";
import type { RequestId } from "./outcome.ts";

/** Pending batches; each holds the reads that share one round. */
const BATCHES_MAX = 10_000;
const ROUND_GAP_MS = 2;
/** The rounds in flight are spread over the age of the oldest, so a silent leader receives ever fewer. */
const ROUNDS_PER_TRIP = 16;

export class Reads {
  private readonly node: RaftNode;
  private readonly outbox: ReplicaOutbox;
  private readonly retryMs: number;
  /**
   * Batches still accepting reads; not yet sent to the leader. While no leader is known, a new one begins every
   * `retryMs`.
   */
  private open: { readonly id: RequestId; readonly since: number }[] = [];
  /** Sent to the leader, and when; in the order of their ids. */
  private readonly asked = new Map<RequestId, number>();
  /** Confirmed by the leader; waiting until the store has applied `readIndex`. */
  private confirmed: { readonly id: RequestId; readonly readIndex: LogIndex }[] = [];
  private lastId = 0;
  private gapEndsAt = 0;
  private askedInTerm: Term = 0;

  constructor({ node, outbox, retryMs }: ReplicaContext) {
    this.node = node;
    this.outbox = outbox;
    this.retryMs = retryMs;
  }

  /** The batch that this read joins. */
  join(now: number): RequestId | undefined {
    if (this.open.length + this.asked.size + this.confirmed.length >= BATCHES_MAX) return undefined;
    const latest = this.open.at(-1);
    if (latest !== undefined && now - latest.since < this.retryMs) return latest.id;
    const id = ++this.lastId;
    this.open.push({ id, since: now });
    return id;
  }

  /** When a batch that waits for the gap can be sent. */
  get dueAt(): number | undefined {
    return this.open.length > 0 && this.asked.size > 0 ? this.gapEndsAt : undefined;
  }

  abandon(id: RequestId): void {
    this.open = this.open.filter((batch) => batch.id !== id);
    this.asked.delete(id);
    this.confirmed = this.confirmed.filter((batch) => batch.id !== id);
  }

  /**
   * Sends the open batches, unless a round has just begun. Retries after a timeout or a change of term. Called once per
   * turn.
   */
  askLeader(now: number): void {
    if (this.asked.size > 0) this.askAgain(now);
    if (this.open.length === 0 || (this.asked.size > 0 && now < this.gapEndsAt)) return;
    const refused = this.open.findIndex(({ id }) => !this.ask(id, now));
    if (refused === 0) return;
    this.askedInTerm = this.node.term;
    this.open = refused < 0 ? [] : this.open.slice(refused);
  }

  /** The leader has confirmed a batch, and with it the older ones. One that was sent twice may be confirmed twice. */
  confirm({ context, readIndex }: ReadState): void {
    const newest = Number(context);
    if (Number.isNaN(newest)) return; // a round of leader-leases.ts
    for (const id of this.asked.keys()) {
      if (id > newest) return;
      this.asked.delete(id);
      this.confirmed.push({ id, readIndex });
    }
  }

  /** Serves the confirmed reads up to this index. */
  serve(appliedIndex: LogIndex): void {
    if (this.confirmed.length === 0) return;
    const served = this.confirmed.filter(({ readIndex }) => readIndex <= appliedIndex);
    if (served.length === 0) return;
    this.confirmed = this.confirmed.filter(({ readIndex }) => readIndex > appliedIndex);
    for (const read of served) this.outbox.reads.push(read);
  }

  /** Requests a read index. Returns false if Raft refuses. */
  private ask(id: RequestId, now: number): boolean {
    const { accepted } = this.node.readIndex(String(id), now);
    if (!accepted) return false;
    this.asked.set(id, now);
    const [oldestAt = now] = this.asked.values();
    this.gapEndsAt = now + Math.min(Math.max(ROUND_GAP_MS, (now - oldestAt) / ROUNDS_PER_TRIP), this.retryMs / 5);
    return true;
  }

  private askAgain(now: number): void {
    let id = 0;
    for (const newer of this.asked.keys()) id = newer;
    const askedAt = this.asked.get(id);
    if (askedAt === undefined) return;
    const isDue = this.node.term !== this.askedInTerm || now - askedAt >= this.retryMs;
    if (isDue && this.ask(id, now)) this.askedInTerm = this.node.term;
  }
}
