// Backpressure: a limit on the unary calls that a client has in flight, and a FIFO queue for the other calls.
//
// Problem: if an application starts 30,000 puts at once, all their timeouts run while the member works through them.
// Most puts fail, many with an unknown outcome, and lease renewals wait behind them.
//
// Idea: each call needs a slot, and each response passes a slot to the next queued call. A response also restarts the
// timeouts of all queued calls, so they fail only if the cluster stops responding. They are then known to be unsent.
//
// While no responses arrive, the queue sends only single calls, as probes. If a probe overtakes all calls in flight,
// those calls are stuck, and no longer count towards the limit:
//
//    0.0 s   member 1 hangs, with a write in every slot
//    0.8 s   the client switches to member 2; the writes cannot be resent, so they keep waiting for member 1
//    1.0 s   member 2 responds to a probe, and the queue continues at full speed
//   10.0 s   the stuck writes time out
//
// Without a quorum, calls that wait for a leader fill all slots, although members can still serve local reads, such as
// serializable ones. While the queue is stuck, local reads therefore bypass it, up to the same limit. Their responses
// say nothing about the calls that they have passed, and don't restart those calls' timeouts.
import { RpcError } from "../../protocol/etcd/index.ts";
import { onAbort } from "../abort.ts";
import { is, type OptionRules } from "../arguments.ts";
import { causeOf, IndeterminateError, isOutage } from "../errors.ts";
import { type Linked, LinkedList } from "../linked-list.ts";
import { performance } from "../real-time.ts";
import { startResponseTimer } from "../within.ts";
import type { Deadline } from "./deadline.ts";
import { cancellation, QUEUE_TIMEOUT, type Request, STALL_MS } from "./request.ts";

/** A number of calls, and the total size of their requests. */
export interface Load {
  calls: number;
  bytes: number;
}

/** Enough to saturate a member, and little enough for the member to complete well within the request timeout. */
export const IN_FLIGHT_MAX: Readonly<Load> = { calls: 1024, bytes: 32 * 1024 * 1024 };
const PROBE_INTERVAL_MS = 1000;
/** How often a non-empty queue checks for timeouts. One timer for all calls keeps a large burst cheap. */
const CHECK_INTERVAL_MS = 50;

const EXEMPT_METHODS: ReadonlySet<string> = new Set([
  // These can block for a long time, even until a later call has completed.
  "/v3lockpb.Lock/Lock",
  "/v3electionpb.Election/Campaign",
  "/etcdserverpb.KV/Compact",
  "/etcdserverpb.Maintenance/Defragment",
  // Other clients are waiting for these. They wait only for earlier writes (see release-order.ts).
  "/v3lockpb.Lock/Unlock",
  "/v3electionpb.Election/Resign",
  "/etcdserverpb.Lease/LeaseRevoke",
  // Authentication and health checks must also work during a burst.
  "/etcdserverpb.Auth/Authenticate",
  "/etcdserverpb.Maintenance/Status",
]);

export interface QueueOptions {
  /** @internal If true, the call is sent immediately, and does not count towards the limit. */
  readonly skipsQueue?: boolean | undefined;
  /** @internal Cancels the call in place of `signal` while it is in the queue. */
  readonly queueSignal?: AbortSignal | undefined;
  /** @internal Called if the call had to wait in the queue, just before it is sent. */
  readonly onDequeued?: (() => void) | undefined;
  /** @internal The deadline of a call that has already waited. It replaces `timeoutMs`. */
  readonly deadline?: Deadline | undefined;
}

export const QUEUE_OPTIONS: OptionRules<QueueOptions> = {
  skipsQueue: { ...is.flag, isInternal: true },
  queueSignal: { ...is.signal, isInternal: true },
  onDequeued: { ...is.callback, isInternal: true },
  deadline: { ...is.object, isInternal: true },
};

export interface LimitedCall extends QueueOptions {
  readonly kind?: Request["kind"];
  readonly requireLeader?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** A limit on the total time, including the time in the queue. */
  readonly timeoutMs?: number | undefined;
}

/** Permission to send one call. Pass it to `release` when the call has ended. */
export interface CallSlot {
  /** The load that includes this call. */
  readonly load: Load;
  readonly isLocalRead?: boolean;
  readonly bytes: number;
}

interface Waiter extends Linked<Waiter> {
  readonly call: LimitedCall;
  readonly bytes: number;
  readonly deadline: Deadline;
  readonly resolve: (slot: CallSlot) => void;
  readonly reject: (error: unknown) => void;
  readonly stopListening: (() => void) | undefined;
  isQueued: boolean;
  /** Defined for a local read. */
  localEntry: LocalEntry | undefined;
}

interface LocalEntry extends Linked<LocalEntry> {
  readonly waiter: Waiter;
}

/** A call was cancelled or has timed out in the queue, so it was never sent. */
export class UnsentError extends RpcError {}

/** Whether a call needs a slot. A call that asks for no timeout is assumed to block. */
export function isLimited(path: string, { skipsQueue, timeoutMs }: LimitedCall): boolean {
  return skipsQueue !== true && timeoutMs !== Number.POSITIVE_INFINITY && !EXEMPT_METHODS.has(path);
}

function isLocalRead({ kind, requireLeader }: LimitedCall): boolean {
  return kind === "read" && requireLeader === false;
}

function addLoad(load: Load, calls: number, bytes: number): void {
  load.calls += calls;
  load.bytes += bytes;
}

export class CallLimiter {
  /** The simulator lowers these limits, so that small workloads use the queue. */
  inFlightMax = IN_FLIGHT_MAX;
  /** When the timeouts of the queued calls last restarted, as a `performance.now` timestamp. */
  restartedMs = Number.NEGATIVE_INFINITY;
  /** When a response last advanced the queue or showed that the cluster has a leader. */
  progressMs = Number.NEGATIVE_INFINITY;
  /**
   * The total time for which starting large bursts has blocked the event loop. A loop that starts 500,000 calls runs
   * for seconds, during which not even its first request is written. Default timeouts therefore exclude this time.
   */
  stalledMs = 0;
  private isMeasuringStall = false;
  private readonly closed: AbortSignal;
  private readonly waiters = new LinkedList<Waiter>();
  private inFlight: Load = { calls: 0, bytes: 0 };
  /** The local reads among `waiters`, and all local reads in flight. */
  private readonly localWaiters = new LinkedList<LocalEntry>();
  private readonly localInFlight: Load = { calls: 0, bytes: 0 };
  /** The reads in flight that have bypassed the queue. They are not part of `inFlight`. */
  private readonly bypassing: Load = { calls: 0, bytes: 0 };
  /** When a read that bypassed the queue last got a response. */
  private bypassRespondedMs = Number.NEGATIVE_INFINITY;
  /** Whether a member has reported "no leader", or a probe has become due, since the last response. */
  private isStuck = false;
  /** No queued call times out before this time, so that most checks need not visit the calls. */
  private nextTimeoutMs = Number.POSITIVE_INFINITY;
  /** When the next probe is due. A response clears this time, and the next check sets it. */
  private nextProbeMs: number | undefined;
  /** The probes in flight that were sent since the last response. */
  private readonly probes = new Set<CallSlot>();
  /** The most recent outage error since the last response. */
  private outage: RpcError | undefined;
  private cancelCheck: (() => void) | undefined;

  constructor(closed: AbortSignal) {
    this.closed = closed;
  }

  /** Returns a slot for a request of this size, or undefined if the call must wait for one with `enqueue`. */
  tryAcquire(bytes: number, call: LimitedCall = {}): CallSlot | undefined {
    return this.waiters.first === undefined && this.isBelowLimit(this.inFlight)
      ? this.occupy(this.inFlight, { call, bytes })
      : undefined;
  }

  /** Waits for a slot. Rejects with UnsentError, whose code is "cancelled", or "unavailable" after a timeout. */
  enqueue(bytes: number, call: LimitedCall, deadline: Deadline): Promise<CallSlot> {
    const signal = call.queueSignal ?? call.signal;
    if (this.closed.aborted || signal?.aborted) return Promise.reject(this.errorFor(call));
    if (this.waiters.first === undefined) this.scheduleCheck();
    void this.measureStall();
    this.nextTimeoutMs = Math.min(this.nextTimeoutMs, deadline.timeMs);
    const { promise, resolve, reject } = Promise.withResolvers<CallSlot>();
    const stopListening = signal && onAbort(signal, () => this.fail(waiter));
    const waiter: Waiter = {
      call,
      bytes,
      deadline,
      resolve,
      reject,
      stopListening,
      isQueued: true,
      localEntry: undefined,
      previous: undefined,
      next: undefined,
    };
    this.waiters.append(waiter);
    if (isLocalRead(call)) {
      waiter.localEntry = { waiter, previous: undefined, next: undefined };
      this.localWaiters.append(waiter.localEntry);
      this.admitLocalReads();
    }
    return promise;
  }

  /** Lets local reads bypass the queue until another call gets a response. */
  readonly markStuck = (): void => {
    this.isStuck = true;
    this.admitLocalReads();
  };

  /** Frees the slot of a call that has ended. `error` is undefined if the call has succeeded. */
  release(slot: CallSlot, error: RpcError | undefined): void {
    addLoad(slot.load, -1, -slot.bytes);
    if (slot.isLocalRead) addLoad(this.localInFlight, -1, -slot.bytes);
    const wasProbe = this.probes.delete(slot);
    if (isOutage(error)) this.outage = error;
    else if (error?.code !== "cancelled" && !(error instanceof IndeterminateError))
      this.recordResponse(slot, { wasProbe });
    while (this.waiters.first !== undefined && this.isBelowLimit(this.inFlight)) {
      // During an outage, the queued calls stay unsent, so that they survive it or fail with a known outcome.
      if (this.outage !== undefined && this.inFlight.calls > 0) break;
      this.admit(this.waiters.first);
    }
    this.admitLocalReads();
  }

  /** Rejects all queued calls. Call this after `closed` has been aborted. */
  close(): void {
    while (this.waiters.first !== undefined) this.fail(this.waiters.first);
  }

  private isBelowLimit({ calls, bytes }: Load): boolean {
    return calls < this.inFlightMax.calls && bytes < this.inFlightMax.bytes;
  }

  private occupy(load: Load, { call, bytes }: Pick<Waiter, "call" | "bytes">): CallSlot {
    const slot = { load, isLocalRead: isLocalRead(call), bytes };
    addLoad(load, 1, bytes);
    if (slot.isLocalRead) addLoad(this.localInFlight, 1, bytes);
    return slot;
  }

  private admitLocalReads(): void {
    while (this.isStuck && this.localWaiters.first !== undefined && this.isBelowLimit(this.localInFlight))
      this.admit(this.localWaiters.first.waiter, { isBypass: true });
  }

  private recordResponse(slot: CallSlot, { wasProbe }: { readonly wasProbe: boolean }): void {
    const nowMs = performance.now();
    if (slot.load === this.bypassing) {
      this.bypassRespondedMs = nowMs;
      return;
    }
    // The slots of the stuck calls refer to the old object, so releasing them later does not affect the new count.
    if (wasProbe) this.inFlight = { calls: 0, bytes: 0 };
    if (this.probes.size > 0) this.probes.clear();
    this.outage = undefined;
    this.nextProbeMs = undefined;
    this.isStuck = false;
    const hasQueue = this.waiters.first !== undefined;
    if (hasQueue) this.restartedMs = nowMs;
    if (hasQueue || !slot.isLocalRead) this.progressMs = nowMs;
  }

  /** Adds to `stalledMs` if the code that is starting calls keeps blocking the event loop. */
  async measureStall(): Promise<void> {
    if (this.isMeasuringStall) return;
    this.isMeasuringStall = true;
    const beganMs = performance.now();
    await Promise.resolve(); // resumes when the application's code has returned
    const blockedMs = performance.now() - beganMs;
    if (blockedMs > STALL_MS) this.stalledMs += blockedMs;
    this.isMeasuringStall = false;
  }

  /** Returns a queued call's deadline, after reporting the queue's progress to it. */
  private deadlineOf({ call, deadline }: Waiter): Deadline {
    deadline.restart(isLocalRead(call) ? Math.max(this.restartedMs, this.bypassRespondedMs) : this.restartedMs);
    return deadline;
  }

  /** Gives a queued call a slot, or rejects the call if it has no time left. */
  private admit(waiter: Waiter, { isProbe = false, isBypass = false } = {}): void {
    if (!this.deadlineOf(waiter).tryDequeue()) return this.fail(waiter);
    const slot = this.occupy(isBypass ? this.bypassing : this.inFlight, waiter);
    if (isProbe) this.probes.add(slot);
    this.remove(waiter);
    waiter.call.onDequeued?.();
    waiter.resolve(slot);
  }

  /** Rejects a queued call that was cancelled or has timed out. */
  private fail(waiter: Waiter): void {
    // Reading a lease's `lost` signal can abort it, so failing one call may fail others that `failExpired` visits next.
    if (!waiter.isQueued) return;
    this.remove(waiter);
    waiter.reject(this.errorFor(waiter.call));
  }

  private errorFor({ queueSignal, signal }: LimitedCall): UnsentError {
    const cancelled = cancellation({ closed: this.closed, signal: queueSignal ?? signal });
    if (cancelled !== undefined)
      return Object.assign(new UnsentError(cancelled.code, cancelled.message), causeOf(cancelled));
    const cause = this.outage === undefined ? "" : `; an earlier call failed with: ${this.outage.message}`;
    return new UnsentError("unavailable", `${QUEUE_TIMEOUT}, so it can be retried${cause}`);
  }

  private remove(waiter: Waiter): void {
    waiter.isQueued = false;
    this.waiters.remove(waiter);
    if (waiter.localEntry !== undefined) this.localWaiters.remove(waiter.localEntry);
    waiter.stopListening?.();
    if (this.waiters.first === undefined) this.cancelCheck?.();
  }

  private scheduleCheck(): void {
    this.cancelCheck = startResponseTimer(CHECK_INTERVAL_MS, () => this.check());
  }

  /** Rejects the calls that have timed out, and sends a probe if one is due. */
  private check(): void {
    const nowMs = performance.now();
    if (nowMs >= this.nextTimeoutMs) this.failExpired(nowMs);
    if (this.waiters.first === undefined) return;
    this.scheduleCheck();
    this.nextProbeMs ??= nowMs + PROBE_INTERVAL_MS;
    if (nowMs < this.nextProbeMs) return;
    this.nextProbeMs = nowMs + PROBE_INTERVAL_MS;
    this.markStuck();
    if (this.waiters.first !== undefined) this.admit(this.waiters.first, { isProbe: true });
  }

  private failExpired(nowMs: number): void {
    this.nextTimeoutMs = Number.POSITIVE_INFINITY;
    for (let waiter = this.waiters.first; waiter !== undefined; waiter = waiter.next) {
      const deadlineMs = this.deadlineOf(waiter).timeMs;
      if (deadlineMs <= nowMs) this.fail(waiter);
      else this.nextTimeoutMs = Math.min(this.nextTimeoutMs, deadlineMs);
    }
  }
}
