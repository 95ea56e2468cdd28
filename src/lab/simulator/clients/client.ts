// A simulated client. It runs one operation at a time, retries at other replicas, and gives up after a timeout.

import type { EventQueue } from "../event-queue.ts";
import type { OperationRequest } from "../faults/decisions.ts";
import type { ClientSettings } from "../settings.ts";
import type { ClientAnswer, ClientRequest, ClientResponse } from "./client-messages.ts";

/**
 * The outcome of an operation, as its client sees it:
 * - "answered": the client received the value or the write's result.
 * - "failed": every attempt was rejected, so the operation had no effect.
 * - "unknown": the operation timed out, or its connection broke.
 */
export type OperationOutcome =
  | { readonly type: "answered"; readonly answer: ClientAnswer }
  | { readonly type: "failed" }
  | { readonly type: "unknown" };

/** One operation from the client's side. */
export interface PendingOperation {
  readonly seq: number;
  readonly request: OperationRequest;
  readonly invokedAt: number;
  attempt: number;
  /** The number of the replica that received the latest attempt. */
  target: number;
  /** The number of attempts without a response. Any of them may still take effect. */
  unansweredAttempts: number;
}

/** A client's interface to the rest of the simulation. */
export interface ClientPort {
  send(request: ClientRequest, target: number): void;
  invoked(client: SimulatedClient, pending: PendingOperation): void;
  returned(client: SimulatedClient, pending: PendingOperation, outcome: OperationOutcome): void;
  /** Returns the number of the replica with this ID, or undefined if there is none. */
  numberOf(id: string): number | undefined;
  /** The replica to try after this one, by number. */
  replicaAfter(target: number): number;
}

/** The backoff after a rejection, as a fraction of the attempt timeout. */
const BACKOFF_SHARE = 0.1;

export class SimulatedClient {
  readonly number: number;
  readonly name: string;
  /** The last value seen, by key. A cas uses it as the expected value. */
  readonly lastSeen = new Map<number, string>();
  /** The number of the replica that served the last operation, or undefined if that operation did not complete. */
  answeredBy: number | undefined;
  readonly #settings: ClientSettings;
  readonly #queue: EventQueue;
  readonly #port: ClientPort;
  /** Whether the store deduplicates writes. If not, a write is retried only after a definite rejection. */
  readonly #repeatsWrites: boolean;
  #pending: PendingOperation | undefined;
  #giveUpMs: number;
  #seq = 0;

  constructor(
    number: number,
    options: { settings: ClientSettings; queue: EventQueue; port: ClientPort; repeatsWrites: boolean },
  ) {
    this.#repeatsWrites = options.repeatsWrites;
    this.number = number;
    this.name = `c${number + 1}`;
    this.#settings = options.settings;
    this.#giveUpMs = options.settings.giveUpMs;
    this.#queue = options.queue;
    this.#port = options.port;
  }

  get isIdle(): boolean {
    return this.#pending === undefined;
  }

  /** Whether a write that began before `since` waits for this replica, and can't be retried at another. */
  isWritingAt(target: number, since: number): boolean {
    const pending = this.#pending;
    return pending?.target === target && pending.invokedAt < since && !this.#isRetryable(pending);
  }

  /** Starts an operation at a replica and returns true, unless one is pending. */
  invoke(request: OperationRequest, target: number): boolean {
    if (this.#pending !== undefined) return false;
    const seq = ++this.#seq;
    const pending: PendingOperation = {
      seq,
      request,
      invokedAt: this.#queue.now,
      attempt: 0,
      target,
      unansweredAttempts: 0,
    };
    this.#pending = pending;
    this.#port.invoked(this, pending);
    this.#scheduleTimeout(pending);
    this.#sendAttempt(pending);
    return true;
  }

  receive({ seq, attempt, answer }: ClientResponse, from: number): void {
    const pending = this.#pending;
    if (pending === undefined || pending.seq !== seq) return;
    if (answer.type === "indeterminate") {
      this.#giveUp(pending);
      return;
    }
    if (answer.type !== "refused") {
      this.answeredBy = from;
      this.#finish(pending, { type: "answered", answer });
      return;
    }
    pending.unansweredAttempts--;
    if (attempt !== pending.attempt) return;
    const hinted = answer.leader === undefined ? undefined : this.#port.numberOf(answer.leader);
    const { attemptMs, connections } = this.#settings;
    const share = connections === true ? Math.min(1, BACKOFF_SHARE * attempt) : BACKOFF_SHARE;
    this.#retry(pending, { after: share * attemptMs, target: hinted ?? this.#port.replicaAfter(pending.target) });
  }

  /** Called when a replica crashes. A write pending there gets an unknown outcome, unless a response is in flight. */
  disconnect(target: number): void {
    const pending = this.#pending;
    if (pending?.target !== target || pending.unansweredAttempts === 0 || this.#isRetryable(pending)) return;
    const { attempt } = pending;
    this.#queue.after(this.#settings.attemptMs, () => {
      if (this.#pending === pending && pending.attempt === attempt && pending.unansweredAttempts > 0)
        this.#giveUp(pending);
    });
  }

  /** Lowers the timeout to at most `ms`, for the pending operation and all later operations. */
  shortenTimeout(ms: number): void {
    this.#giveUpMs = Math.min(ms, this.#giveUpMs);
    if (this.#pending !== undefined) this.#scheduleTimeout(this.#pending);
  }

  /** Gives up the pending operation at the end of the run. */
  abandon(): void {
    if (this.#pending !== undefined) this.#giveUp(this.#pending);
  }

  #sendAttempt(pending: PendingOperation): void {
    const { seq, request, target } = pending;
    const attempt = ++pending.attempt;
    pending.unansweredAttempts++;
    this.#port.send({ type: "ClientRequest", client: this.number, seq, attempt, request }, target);
    if (!this.#isRetryable(pending)) return;
    // Exponential backoff: eager retries would fill the log with duplicates.
    const { attemptMs, connections } = this.#settings;
    const doublings = connections === true ? Math.min(pending.unansweredAttempts - 1, 2) : Math.min(attempt - 1, 4);
    this.#retry(pending, { after: attemptMs * 2 ** doublings, target: this.#port.replicaAfter(target) });
  }

  #isRetryable({ request }: PendingOperation): boolean {
    return request.kind === "get" || this.#repeatsWrites;
  }

  #retry(pending: PendingOperation, { after, target }: { after: number; target: number }): void {
    const { attempt } = pending;
    this.#queue.after(after, () => {
      if (this.#pending !== pending || pending.attempt !== attempt) return;
      pending.target = target;
      this.#sendAttempt(pending);
    });
  }

  #scheduleTimeout(pending: PendingOperation): void {
    this.#queue.after(this.#giveUpMs, () => {
      if (this.#pending === pending) this.#giveUp(pending);
    });
  }

  #giveUp(pending: PendingOperation): void {
    this.answeredBy = undefined;
    this.#finish(pending, pending.unansweredAttempts <= 0 ? { type: "failed" } : { type: "unknown" });
  }

  #finish(pending: PendingOperation, outcome: OperationOutcome): void {
    this.#pending = undefined;
    const { key, value } = pending.request;
    if (outcome.type === "answered") {
      const { answer } = outcome;
      let seen: string | undefined;
      if (answer.type === "value") seen = answer.value;
      else if (answer.type === "written" && answer.result !== "refused") seen = value;
      if (seen !== undefined) this.lastSeen.set(key, seen);
    }
    this.#port.returned(this, pending, outcome);
  }
}
