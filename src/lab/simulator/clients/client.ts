// A simulated client. It runs one operation at a time, retries at other replicas, and gives up after a timeout.

import type { EventQueue } from "../event-queue.ts";
import type { OperationRequest } from "../faults/decisions.ts";
import type { ClientSettings } from "../settings.ts";
import type { ClientAnswer, ClientRequest, ClientResponse } from "./client-messages.ts";

/** How an operation ended for its client. "failed": certainly without effect. */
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
  /** The replica asked last, by number. */
  target: number;
  /** Attempts that were neither refused nor answered: any of them may take effect at any time. */
  open: number;
}

/** A client's connection to the world. */
export interface ClientPort {
  send(request: ClientRequest, target: number): void;
  invoked(client: SimulatedClient, pending: PendingOperation): void;
  returned(client: SimulatedClient, pending: PendingOperation, outcome: OperationOutcome): void;
  /** A replica by its id; undefined if there is none. */
  numberOf(id: string): number | undefined;
  readonly replicaCount: number;
}

/** The backoff after a refusal, as a share of the attempt timeout. */
const BACKOFF_SHARE = 0.1;

export class SimulatedClient {
  readonly number: number;
  readonly name: string;
  /** The last value seen, by key. A cas uses it as the expected value. */
  readonly lastSeen = new Map<number, string>();
  readonly #settings: ClientSettings;
  readonly #queue: EventQueue;
  readonly #port: ClientPort;
  /** Whether the store deduplicates writes. If not, a write is retried only after a definite refusal. */
  readonly #repeatsWrites: boolean;
  #pending: PendingOperation | undefined;
  #seq = 0;

  constructor(
    number: number,
    options: { settings: ClientSettings; queue: EventQueue; port: ClientPort; repeatsWrites: boolean },
  ) {
    this.#repeatsWrites = options.repeatsWrites;
    this.number = number;
    this.name = `c${number + 1}`;
    this.#settings = options.settings;
    this.#queue = options.queue;
    this.#port = options.port;
  }

  get isIdle(): boolean {
    return this.#pending === undefined;
  }

  /** Starts an operation at a replica and returns true, unless one is pending. */
  invoke(request: OperationRequest, target: number): boolean {
    if (this.#pending !== undefined) return false;
    const seq = ++this.#seq;
    const pending: PendingOperation = { seq, request, invokedAt: this.#queue.now, attempt: 0, target, open: 0 };
    this.#pending = pending;
    this.#port.invoked(this, pending);
    this.#queue.after(this.#settings.giveUpMs, () => {
      if (this.#pending === pending) this.#giveUp(pending);
    });
    this.#ask(pending);
    return true;
  }

  receive({ seq, attempt, answer }: ClientResponse): void {
    const pending = this.#pending;
    if (pending === undefined || pending.seq !== seq) return;
    if (answer.type !== "refused") {
      this.#finish(pending, { type: "answered", answer });
      return;
    }
    pending.open--;
    if (attempt !== pending.attempt) return;
    const hinted = answer.leader === undefined ? undefined : this.#port.numberOf(answer.leader);
    const backoff = BACKOFF_SHARE * this.#settings.attemptMs;
    this.#retry(pending, { after: backoff, target: hinted ?? this.#next(pending.target) });
  }

  /** Gives up the pending operation at the end of the run. */
  abandon(): void {
    if (this.#pending !== undefined) this.#giveUp(this.#pending);
  }

  #ask(pending: PendingOperation): void {
    const { seq, request, target } = pending;
    const attempt = ++pending.attempt;
    pending.open++;
    this.#port.send({ type: "ClientRequest", client: this.number, seq, attempt, request }, target);
    if (request.kind !== "get" && !this.#repeatsWrites) return;
    // Exponential backoff: eager retries would fill the log with duplicates.
    const timeoutMs = this.#settings.attemptMs * 2 ** Math.min(attempt - 1, 4);
    this.#retry(pending, { after: timeoutMs, target: this.#next(target) });
  }

  #retry(pending: PendingOperation, { after, target }: { after: number; target: number }): void {
    const { attempt } = pending;
    this.#queue.after(after, () => {
      if (this.#pending !== pending || pending.attempt !== attempt) return;
      pending.target = target;
      this.#ask(pending);
    });
  }

  #next(target: number): number {
    return (target + 1) % this.#port.replicaCount;
  }

  #giveUp(pending: PendingOperation): void {
    this.#finish(pending, pending.open <= 0 ? { type: "failed" } : { type: "unknown" });
  }

  #finish(pending: PendingOperation, outcome: OperationOutcome): void {
    this.#pending = undefined;
    const { key, value } = pending.request;
    if (outcome.type === "answered") {
      const { answer } = outcome;
      const seen =
        answer.type === "value"
          ? answer.value
          : answer.type === "written" && answer.result !== "refused"
            ? value
            : undefined;
      if (seen !== undefined) this.lastSeen.set(key, seen);
    }
    this.#port.returned(this, pending, outcome);
  }
}
