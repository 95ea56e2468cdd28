// Sends releases (the calls that give up a lease, a lock or a leadership) after the writes that were started earlier.
//
// Problem: a job starts 5,000 puts under a lock. One fails, so `Promise.all` rejects and the job releases the lock. If
// the release overtook the queued puts, they would be applied under the next holder.
//
// So a release waits until the earlier writes have been sent. It needs no call slot and waits for no response, so
// neither later calls nor a write that blocks can delay it. Once a release waits, an abort no longer stops it, and
// `close` sends it.
//
// Later calls may overtake a waiting release, unless they might acquire what it gives up. Otherwise, Unlock followed by
// Lock would find the lock still held, succeed, and then lose the lock.
import { onAbort } from "../abort.ts";
import { IndeterminateError } from "../errors.ts";
import { performance } from "../real-time.ts";
import { startResponseTimer } from "../within.ts";
import { type CallLimiter, type LimitedCall, UnsentError } from "./call-limiter.ts";
import type { Cleanup } from "./cleanup-retries.ts";
import { cancellation, QUEUE_TIMEOUT, type Request } from "./request.ts";
import type { Token } from "./sign-in.ts";
import type { UnsentWrites } from "./unsent-writes.ts";

const OWNERSHIP_METHODS: ReadonlyMap<string, { readonly kind: string; readonly isRelease: boolean }> = new Map([
  ["/etcdserverpb.Lease/LeaseGrant", { kind: "lease", isRelease: false }],
  ["/etcdserverpb.Lease/LeaseRevoke", { kind: "lease", isRelease: true }],
  ["/v3lockpb.Lock/Lock", { kind: "lock", isRelease: false }],
  ["/v3lockpb.Lock/Unlock", { kind: "lock", isRelease: true }],
  ["/v3electionpb.Election/Campaign", { kind: "leadership", isRelease: false }],
  ["/v3electionpb.Election/Resign", { kind: "leadership", isRelease: true }],
]);

/** Follows a release even after its call was aborted. The owner must register the release with `atClose` itself. */
export interface ReleaseOwner {
  /** The release no longer waits for earlier writes. */
  waitEnded(): void;
  /** The release has failed with `error`, or has succeeded if `error` is undefined. */
  settled(error?: unknown): void;
}

interface CallOptions extends LimitedCall, Pick<Request, "onSent"> {
  readonly kind: Request["kind"];
  readonly waitedMs?: number;
  readonly releaseOwner?: ReleaseOwner | undefined;
}

interface OrderedConnection {
  readonly requestTimeoutMs: number;
  readonly ended: AbortSignal;
  readonly unsentWrites: UnsentWrites;
  readonly limiters: { readonly calls: CallLimiter };
  token(): Token | undefined;
  request(path: string, message: Uint8Array, options: CallOptions): Promise<Uint8Array>;
}

interface Call extends Cleanup {
  readonly options: CallOptions;
}

/** Whether the method with this gRPC path gives up ownership. */
export function isRelease(path: string): boolean {
  return OWNERSHIP_METHODS.get(path)?.isRelease === true;
}

export class ReleaseOrder {
  /** The delayed releases that `close` must send. */
  readonly pending = new Set<Cleanup>();
  private readonly connection: OrderedConnection;
  /** For each resource with delayed releases, resolves when all of them have ended. */
  private readonly delayed = new Map<string, Promise<unknown>>();

  constructor(connection: OrderedConnection) {
    this.connection = connection;
  }

  /** Sends a unary call like `Connection.request`, in the order described above. `request` is the decoded message. */
  send(call: Call, request: object): Promise<Uint8Array> {
    const method = OWNERSHIP_METHODS.get(call.path);
    if (method === undefined) return this.connection.request(call.path, call.message, call.options);
    // Leases are distinguished by their ids. All raw locks count as one resource, and so do all raw elections.
    const resource = "ID" in request ? `${method.kind} ${request.ID}` : method.kind;
    return method.isRelease ? this.release(call, resource) : this.acquire(call, resource);
  }

  private async acquire({ path, message, options }: Call, resource: string): Promise<Uint8Array> {
    const released = this.delayed.get(resource);
    if (released === undefined) return await this.connection.request(path, message, options);
    const onSent = this.connection.unsentWrites.add();
    try {
      const delayed = { ...options, onSent, remainingMs: await this.waitFor(released, options) };
      options.onDequeued?.();
      return await this.connection.request(path, message, delayed);
    } finally {
      onSent();
    }
  }

  private release(call: Call, resource: string): Promise<Uint8Array> {
    const { ended, unsentWrites } = this.connection;
    const { signal, skipsQueue, releaseOwner: owner } = call.options;
    const earlierWrites = skipsQueue || signal?.aborted || ended.aborted ? undefined : unsentWrites.barrier();
    if (earlierWrites === undefined) owner?.waitEnded();
    const response =
      earlierWrites === undefined
        ? this.connection.request(call.path, call.message, call.options)
        : this.releaseAfter(earlierWrites, call);
    if (owner !== undefined) response.then(() => owner.settled(), owner.settled);
    if (earlierWrites === undefined) return response;
    const settled: Promise<unknown> = Promise.allSettled([this.delayed.get(resource), response]).then(() => {
      if (this.delayed.get(resource) === settled) this.delayed.delete(resource);
    });
    this.delayed.set(resource, settled);
    return this.unlessCancelled(response, signal);
  }

  private async releaseAfter(earlierWrites: Promise<void>, call: Call): Promise<Uint8Array> {
    const { connection } = this;
    const { releaseOwner: owner, timeoutMs } = call.options;
    const beganMs = performance.now();
    if (owner === undefined) this.pending.add(call);
    try {
      // A request's timeout starts only after authentication, so the wait includes the token.
      const ready = earlierWrites.then(() => connection.token());
      const remainingMs = await this.waitFor(ready, { timeoutMs }).finally(owner?.waitEnded);
      const waitedMs = performance.now() - Math.max(beganMs, connection.limiters.calls.progressMs);
      const options = { ...call.options, signal: undefined, remainingMs, waitedMs };
      return await connection.request(call.path, call.message, options);
    } finally {
      this.pending.delete(call);
    }
  }

  /** Rejects as soon as the caller cancels. The release is still sent, so its outcome is unknown. */
  private unlessCancelled(response: Promise<Uint8Array>, signal: AbortSignal | undefined): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    response.then(resolve, reject);
    return promise.finally(this.onCancel(signal, (reason) => reject(new IndeterminateError("cancelled", reason))));
  }

  /**
   * Waits for `event`, and resolves with what is left of the call's timeout, in milliseconds. As in the call queue,
   * responses restart the default timeout. Rejects with UnsentError after a timeout or a cancellation.
   */
  private async waitFor(
    event: Promise<unknown>,
    { timeoutMs, signal }: Pick<CallOptions, "timeoutMs" | "signal">,
  ): Promise<number> {
    const { requestTimeoutMs, limiters } = this.connection;
    const { calls } = limiters;
    const beganMs = performance.now();
    const stalledBeforeMs = calls.stalledMs;
    const leftMs = (): number => {
      if (timeoutMs !== undefined) return beganMs + timeoutMs - performance.now();
      const restartedMs = Math.max(beganMs + calls.stalledMs - stalledBeforeMs, calls.progressMs);
      return restartedMs + requestTimeoutMs - performance.now();
    };
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    event.then(resolve, reject);
    const timedOut = () => new UnsentError("unavailable", `${QUEUE_TIMEOUT}, because it waited for earlier calls`);
    let cancelTimer: (() => void) | undefined;
    const checkTimeout = (): void => {
      const waitMs = leftMs();
      if (waitMs > 0) cancelTimer = startResponseTimer(Math.ceil(waitMs), checkTimeout);
      else reject(timedOut());
    };
    checkTimeout();
    const stopListening = this.onCancel(signal, (reason) => reject(new UnsentError("cancelled", reason)));
    try {
      await promise;
    } finally {
      cancelTimer?.();
      stopListening();
    }
    const remainingMs = leftMs();
    if (remainingMs <= 0) throw timedOut();
    return remainingMs;
  }

  /** Calls `listener` if the signal is aborted or the client is closed, until the returned function is called. */
  private onCancel(signal: AbortSignal | undefined, listener: (reason: string) => void): () => void {
    const closed = this.connection.ended;
    const check = (): void => {
      const error = cancellation({ closed, signal });
      if (error !== undefined) listener(error.message);
    };
    const listeners = [signal, closed].map((source) => source && onAbort(source, check));
    check();
    return () => {
      for (const stopListening of listeners) stopListening?.();
    };
  }
}
