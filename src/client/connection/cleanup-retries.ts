// Retries failed cleanup requests in the background: revocations of leases, and withdrawals of the claims of `once`.
//
// Without retries, a lock that is released during a short outage would block other clients for its whole TTL. The
// retries continue even after that TTL, because a restarted cluster gives every lease its full TTL again.
//
// A cleanup must be safe to apply repeatedly and at any later time. It must therefore name a random lease id or token
// that this client has generated.
import { type RpcCode, RpcError } from "../../protocol/etcd/index.ts";
import { UNNEEDED } from "../abort.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";
import type { Request } from "./request.ts";

export type Cleanup = Pick<Request, "path" | "message">;

/** The lease id or the token of the state that a cleanup removes. */
export type CleanupId = bigint | string;

interface Retry extends Cleanup {
  readonly id: CleanupId;
  readonly deadlineMs: number;
  readonly cancelled: AbortController;
}

/** Beyond these limits, a key is left to expire with its lease. */
const RETRY_MS_MAX = 600_000;
const PENDING_MAX = 10_000;
const BATCH_SIZE = 64;
const PAUSE_MS = 250;
/** The codes of errors that a retry would receive again. "not-found" means that the lease is already gone. */
const FINAL_CODES: readonly RpcCode[] = [
  "not-found",
  "permission-denied",
  "invalid-argument",
  "failed-precondition",
  "unimplemented",
];

/** Whether a cleanup that has failed with `error` may succeed later. */
export function isWorthRetrying(error: unknown): boolean {
  return error instanceof RpcError && !FINAL_CODES.includes(error.code);
}

type Send = (cleanup: Cleanup, signal: AbortSignal) => Promise<unknown>;

export class CleanupRetries {
  readonly #send: Send;
  readonly #closed: AbortSignal;
  /** Oldest first. */
  readonly #pending = new Map<CleanupId, Retry>();
  #isRunning = false;

  /** `send` must not keep the process alive. The retries stop when `closed` is aborted. */
  constructor(send: Send, closed: AbortSignal) {
    this.#send = send;
    this.#closed = closed;
  }

  /** The cleanups that have not succeeded yet. */
  get pending(): Iterable<Cleanup> {
    return this.#pending.values();
  }

  add(id: CleanupId, cleanup: Cleanup): void {
    if (this.#closed.aborted || this.#pending.has(id) || this.#pending.size >= PENDING_MAX) return;
    const deadlineMs = performance.now() + RETRY_MS_MAX;
    this.#pending.set(id, { ...cleanup, id, deadlineMs, cancelled: new AbortController() });
    if (!this.#isRunning) void this.#run();
  }

  /** Stops retrying a cleanup, if it is pending. */
  cancel(id: CleanupId): void {
    this.#pending.get(id)?.cancelled.abort(UNNEEDED);
    this.#pending.delete(id);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    await this.#pause();
    while (this.#pending.size > 0 && !this.#closed.aborted) {
      const batch = [...this.#pending.values()].slice(0, BATCH_SIZE);
      await Promise.all(batch.map((retry) => this.#attempt(retry)));
      if (batch.some(({ id }) => this.#pending.has(id))) await this.#pause();
    }
    this.#isRunning = false;
  }

  async #pause(): Promise<void> {
    await within(undefined, { timeMs: performance.now() + PAUSE_MS, signals: [this.#closed], isBackground: true });
  }

  async #attempt(retry: Retry): Promise<void> {
    try {
      if (performance.now() < retry.deadlineMs) await this.#send(retry, retry.cancelled.signal);
    } catch (error) {
      if (isWorthRetrying(error)) return;
    }
    this.#pending.delete(retry.id);
  }
}
