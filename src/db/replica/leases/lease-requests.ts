// Keep-alive and time-to-live requests of this member's clients. Each is sent to the leader, and retried until the
// leader responds.

import type { NodeId, RaftNode, Term } from "../../../raft/index.ts";
import type { LeaseId } from "../../mvcc/index.ts";
import type { ReplicaContext, Self } from "../context.ts";
import type { ReplicaOutbox } from "../effects.ts";
import type { RequestId } from "../outcome.ts";
import type { LeaseAnswer, LeaseRequest } from "../peer-message.ts";
import type { LeaderLeases } from "./leader-leases.ts";

const REQUESTS_MAX = 100_000;

interface PendingRequest {
  readonly request: LeaseRequest;
  /** When the request was last sent to the leader. Undefined if it has not been sent yet. */
  sentAt: number | undefined;
}

export class LeaseRequests {
  private readonly self: Self;
  private readonly node: RaftNode;
  private readonly leases: LeaderLeases;
  private readonly outbox: ReplicaOutbox;
  private readonly retryMs: number;
  private readonly pending = new Map<RequestId, PendingRequest>();
  /** The requests to send next. A subset of `pending`, so it stays bounded while no leader is known. */
  private readonly unsent = new Map<RequestId, PendingRequest>();
  private lastId = 0;
  private sentToLeader: NodeId | undefined;
  private sentInTerm: Term = 0;

  constructor({ self, node, outbox, retryMs }: ReplicaContext, leases: LeaderLeases) {
    this.self = self;
    this.node = node;
    this.leases = leases;
    this.outbox = outbox;
    this.retryMs = retryMs;
  }

  /** Queues a request and returns its id, or undefined if too many requests are pending. */
  enqueue(action: LeaseRequest["action"], lease: LeaseId): RequestId | undefined {
    if (this.pending.size >= REQUESTS_MAX) return undefined;
    const id = ++this.lastId;
    const pending: PendingRequest = { request: { id, action, lease }, sentAt: undefined };
    this.pending.set(id, pending);
    this.unsent.set(id, pending);
    return id;
  }

  abandon(id: RequestId): void {
    this.pending.delete(id);
    this.unsent.delete(id);
  }

  /**
   * Sends the queued requests, or all pending requests if the leader has changed. Called in every event loop iteration.
   */
  askLeader(now: number): void {
    if (this.pending.size === 0) return;
    const { leader, term } = this.node;
    if (leader === undefined) return;
    const isNewLeader = leader !== this.sentToLeader || term !== this.sentInTerm;
    const due = isNewLeader ? this.pending : this.unsent;
    this.sentToLeader = leader;
    this.sentInTerm = term;
    if (due.size === 0) return;
    const requests = [...due.values()];
    this.unsent.clear();
    this.send(leader, requests, now);
  }

  /** Retries requests that have timed out. */
  tick(now: number): void {
    for (const [id, pending] of this.pending) {
      if (pending.sentAt !== undefined && now - pending.sentAt >= this.retryMs) this.unsent.set(id, pending);
    }
  }

  /** Completes requests with the leader's responses. Duplicates and responses to abandoned requests are ignored. */
  answered(answers: readonly LeaseAnswer[]): void {
    for (const answer of answers) {
      this.unsent.delete(answer.id);
      if (this.pending.delete(answer.id)) this.outbox.leases.push(answer);
    }
  }

  private send(leader: NodeId, pending: readonly PendingRequest[], now: number): void {
    for (const each of pending) each.sentAt = now;
    const requests = pending.map(({ request }) => request);
    const { node: from, incarnation } = this.self;
    // A leader queues its own requests directly. An undefined requester marks them as local.
    if (leader === from) this.leases.receive(undefined, requests, now);
    else this.outbox.messages.push({ type: "LeasesAsked", from, to: leader, incarnation, requests });
  }
}
