// The retry loop of a call.
//
// The invariant: a write that may have been applied is never sent again, unless it is idempotent, and is never reported
// as failed. `meaningOf` in errors.ts classifies each failed attempt, and the class determines the next step
// ("not-now" is a temporary rejection, such as "no leader", and "refused" is a permanent one):
//     failure           read    idempotent write   write
//     unsent, not-now   retry   retry              retry
//     unknown           retry   retry              IndeterminateError
//     refused           reject  reject             reject
//
// After one attempt with an unknown outcome, an idempotent write either succeeds or rejects with IndeterminateError. If
// a member rejects a later attempt, the earlier attempt may still have been applied.
import { types } from "node:util";
import { RpcError } from "../../protocol/etcd/index.ts";
import { onAbort } from "../abort.ts";
import { environment } from "../environment.ts";
import { errorNameOf, etcdTextOf } from "../error-names.ts";
import {
  abortedError,
  causeOf,
  closedError,
  IndeterminateError,
  leavesMember,
  meaningOf,
  rpcErrorOf,
  type UnreachableError,
} from "../errors.ts";
import type { CallFailure } from "../grpc/outcome.ts";
import { UNANSWERED_MS_MAX } from "../grpc/unanswered-calls.ts";
import type { CallOutcome } from "../grpc/unary-call.ts";
import { performance } from "../real-time.ts";
import { type Background, startResponseTimer, TIMER_MS_MAX, within } from "../within.ts";
import type { Deadline } from "./deadline.ts";
import type { MemberLink } from "./dial.ts";
import type { PickFirst } from "./pick-first.ts";
import { headersOf } from "./request-headers.ts";
import type { CallTrace } from "./tracing.ts";

export interface Request extends Background {
  /** The gRPC method path: "/package.Service/Method". */
  readonly path: string;
  readonly message: Uint8Array;
  readonly kind: "read" | "idempotent write" | "write";
  readonly requireLeader: boolean;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** If true, the request goes ahead of other requests that wait for a connection. */
  readonly isUrgent?: boolean | undefined;
  /** The deadline for reaching a member, as a `performance.now` timestamp. */
  readonly dialDeadlineMs: number;
  readonly deadline: Pick<Deadline, "timeMs">;
  readonly trace?: CallTrace | undefined;
  /** The caller's signal. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each attempt whose outcome is unknown. */
  readonly onUnknown?: (() => void) | undefined;
  /** Called for each attempt, once no later request on its connection can overtake it. */
  readonly onSent?: (() => void) | undefined;
  /** Called if the client leaves the member during an attempt, which may then hang until its deadline. */
  readonly onMemberLeft?: (() => void) | undefined;
  /** Called after each attempt that a member has rejected because it has no leader. */
  readonly onNoLeader?: (() => void) | undefined;
  /** Called with each failure that may be temporary, and with undefined after a response that needed a leader. */
  readonly onObstacle?: ((error: RpcError | undefined) => void) | undefined;
  /** Aborted when the client is closed. */
  readonly closed: AbortSignal;
}

/** The retry backoff. The first retry is immediate. The delay then starts at `initial`, and doubles up to `max`. */
const PAUSE_MS = { initial: 20, max: 500 };
/** The number of failed attempts at which the backoff starts. */
const BACKOFF_FROM_TRIES = 2;
/** The minimum timeout of one attempt, unless the call has less time left. */
const ATTEMPT_MS_MIN = 1000;
/** A timer that fires this late indicates an event-loop stall. */
export const STALL_MS = 100;
/** The code and text that etcd's clients use for a timeout. */
const TIMED_OUT: CallOutcome = { type: "status", code: 4, details: "context deadline exceeded" };
export const QUEUE_TIMEOUT = "the call timed out in the client's queue and was not sent";
const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
/** The outcome of an attempt that the caller's signal aborted. */
const CANCELLED: CallOutcome = { type: "lost", reason: "the call was aborted by its signal" };

/**
 * Sends a request, retries it as described above, and resolves with the encoded response. Rejects with the same errors
 * as `Connection.unary`. Pass `earlier` if an attempt with a previous auth token may have been applied.
 */
export async function sendWithRetries(
  members: PickFirst,
  request: Request,
  earlier?: IndeterminateError,
): Promise<Uint8Array> {
  const { kind } = request;
  let { dialDeadlineMs } = request;
  /** Set if an attempt of an idempotent write may have been applied. No later failure can rule that out. */
  let indeterminate = earlier;
  /** The latest "not-now" error. It is more informative than a later failure to reach other members. */
  let refusal: RpcError | undefined;
  for (let tries = 1; ; tries++) {
    throwIfCancelled(request, indeterminate);
    let link = linkFor(members, request);
    while (link === undefined) {
      await waitForLink(members, { ...request, dialDeadlineMs }, { indeterminate, refusal });
      throwIfCancelled(request, indeterminate);
      link = linkFor(members, request);
    }
    const sentMs = performance.now();
    const outcome = await attempt(link, request);
    if (types.isUint8Array(outcome)) {
      if (request.requireLeader) request.onObstacle?.(undefined);
      return outcome;
    }
    const nowMs = performance.now();
    if (shouldSwitchMember(link, outcome, { sentMs, endedMs: nowMs })) members.leave(link);
    const meaning = isBusySignIn(request, outcome) ? "not-now" : meaningOf(outcome, link);
    if (meaning === "refused") throw rejectionError(indeterminate, rpcErrorOf(outcome));

    const error = cancellation(request) ?? rpcErrorOf(outcome);
    if (error.code !== "cancelled") request.onObstacle?.(error);
    if (meaning === "unknown") request.onUnknown?.();
    if (meaning === "not-now") refusal = error;
    if (errorNameOf(error) === "no-leader") request.onNoLeader?.();
    if (meaning === "unknown" && kind !== "read")
      indeterminate = Object.assign(new IndeterminateError(error.code, error.message), causeOf(error));
    const deadlineMs = request.deadline.timeMs;
    const isUnsafeToRetry = meaning === "unknown" && kind === "write";
    const isFinal = isUnsafeToRetry || nowMs >= deadlineMs || error.code === "cancelled";
    if (isFinal) throw indeterminate ?? error;
    dialDeadlineMs = deadlineMs; // a member was reached, so only the request timeout applies
    // Keep the backoff at its minimum for unsent requests. A proxy that limits the calls per connection rejects the
    // excess calls with each GOAWAY, and longer delays would only leave that proxy idle.
    if (meaning === "unsent") tries = Math.min(tries, BACKOFF_FROM_TRIES);
    await pause(tries, request);
    // Stop if the backoff has reached the deadline. Another attempt would time out and hide the real error.
    const backoffEndMs = Math.max(nowMs + pauseMs(tries), performance.now());
    if (backoffEndMs >= request.deadline.timeMs) throw indeterminate ?? cancellation(request) ?? error;
  }
}

/** Waits for a connection with a free stream, and calls `open` synchronously, before another call can take it. */
export async function openStream<T>(members: PickFirst, request: Request, open: (link: MemberLink) => T): Promise<T> {
  for (;;) {
    throwIfCancelled(request, undefined);
    const link = linkFor(members, request);
    if (link !== undefined) return open(link);
    await waitForLink(members, request, {});
  }
}

/**
 * Returns the error to throw when a member has rejected a call. If an `earlier` attempt may have been applied, the
 * result is an IndeterminateError with the code and message of the rejection.
 */
function rejectionError(earlier: IndeterminateError | undefined, refusal: RpcError): RpcError {
  if (earlier === undefined) return refusal;
  return Object.assign(new IndeterminateError(refusal.code, refusal.message), { cause: earlier });
}

/** Returns whether a failed attempt is a reason to switch members. Also records attempts that got no response. */
function shouldSwitchMember(
  { channel }: MemberLink,
  failure: CallFailure,
  times: { readonly sentMs: number; readonly endedMs: number },
): boolean {
  // Only `attempt` returns these two objects, so a timeout that the server reports is not identical to TIMED_OUT.
  const wasAbandoned = failure === TIMED_OUT || failure === CANCELLED;
  if (!wasAbandoned) return leavesMember(failure);
  // `add` returns true if successive calls have together waited too long without a response.
  if (channel.unanswered.add(times)) return true;
  // A single long wait is enough if it ended in a timeout, rather than in a cancellation.
  return failure === TIMED_OUT && times.endedMs - times.sentMs >= UNANSWERED_MS_MAX;
}

/** Whether Authenticate failed because the member's queue was full. That queue drains, so a retry may succeed. */
function isBusySignIn({ path }: Request, failure: CallFailure): boolean {
  return path === AUTHENTICATE && failure.type === "status" && failure.details === etcdTextOf("too-many-requests");
}

interface EarlierAttempts {
  readonly indeterminate?: IndeterminateError | undefined;
  readonly refusal?: RpcError | undefined;
}

/**
 * Returns a connection for the request, or undefined if the request must wait. The result is valid only until the next
 * `await`, after which other calls may have taken its last stream.
 *
 * If the connection may be dead, a write must wait until a ping is acknowledged. A write that was lost on a dead
 * connection would have an unknown outcome, and could not be retried.
 */
function linkFor({ link }: PickFirst, { kind }: Request): MemberLink | undefined {
  if (link === undefined) return undefined;
  const mustPingFirst = kind === "write" && link.channel.needsProof;
  return mustPingFirst ? undefined : link;
}

/**
 * Waits until `linkFor` returns a connection. On a timeout, rejects with the error of an earlier attempt if there is
 * one. Otherwise rejects with QUEUE_TIMEOUT if a member is connected, and with UnreachableError if none is.
 *
 * The dial timeout restarts after an event-loop stall, because no response could be read during the stall.
 */
async function waitForLink(
  members: PickFirst,
  request: Request,
  { indeterminate, refusal }: EarlierAttempts,
): Promise<void> {
  const { isUrgent = false, isBackground } = request;
  const signals = [request.signal, request.closed];
  const beganMs = performance.now();
  const dialTimeoutMs = request.dialDeadlineMs - beganMs;
  // The dial timeout is for a cluster that can't be reached, not for one that is busy.
  let giveUpAtMs = members.wasReachedSince(beganMs) ? request.deadline.timeMs : request.dialDeadlineMs;
  let unreachable: UnreachableError | undefined;
  let failedSearches = 0;
  while (linkFor(members, request) === undefined) {
    const { link } = members;
    let failure: UnreachableError | undefined;
    if (link === undefined) {
      const queued = members.enqueue({ isUrgent });
      failure = await within(queued.admitted, { timeMs: giveUpAtMs, signals, isBackground });
      queued.leave();
    } else {
      // A stream is free, but a ping must first confirm that the connection is alive.
      const pinged = link.channel.prove().then(() => undefined);
      await within(pinged, { timeMs: giveUpAtMs, signals, isBackground });
    }
    if (failure !== undefined) request.onObstacle?.(refusal ?? failure);
    throwIfCancelled(request, indeterminate);
    // Remember the error, because the next search may not finish before the timeout.
    unreachable = failure ?? unreachable;
    const nowMs = performance.now();
    const deadlineMs = request.deadline.timeMs;
    const hasStalled = nowMs - giveUpAtMs > STALL_MS;
    if (members.wasReachedSince(beganMs)) giveUpAtMs = deadlineMs;
    else if (hasStalled) giveUpAtMs = Math.min(deadlineMs, nowMs + dialTimeoutMs);
    if (nowMs >= giveUpAtMs) {
      const earlierError = indeterminate ?? refusal;
      if (earlierError !== undefined) throw earlierError;
      const wasMemberBusy = link === undefined && members.isConnected;
      // The wait was for a ping, and a connection has become usable only now that the time is up.
      const wasPingLate = link !== undefined && linkFor(members, request) !== undefined;
      if (wasMemberBusy || wasPingLate)
        throw new RpcError("unavailable", `${QUEUE_TIMEOUT}; make fewer calls at once, or raise requestTimeoutMs`);
      throw unreachable ?? members.dialTimeoutError();
    }
    if (failure !== undefined) {
      // End the backoff at `giveUpAtMs`. Sleeping past it would be mistaken for an event-loop stall above.
      await pause(BACKOFF_FROM_TRIES + failedSearches, request, giveUpAtMs);
      failedSearches++;
    }
    throwIfCancelled(request, indeterminate);
  }
}

/**
 * Sends the request once. After a timeout or a cancellation, the stream is reset, so that a hung member does not apply
 * the request when it resumes.
 */
function attempt({ channel, endpoint, isOnlyOne }: MemberLink, request: Request): Promise<CallOutcome> {
  const { kind, signal, message, onMemberLeft, path, requireLeader, metadata, trace } = request;
  if (trace !== undefined) Object.assign(trace, { endpoint: endpoint.authority, attempts: trace.attempts + 1 });
  const headers = headersOf({ endpoint, path, requireLeader, metadata });
  environment?.sending(channel.socket, path);
  return new Promise((resolve) => {
    const settle = (outcome: CallOutcome): void => {
      cancelTimer?.();
      stopListening?.();
      resolve(outcome);
    };
    const isSafeToResend = kind !== "write";
    const stream = channel.call(headers, message, { isMovable: isSafeToResend, finished: settle, onMemberLeft });
    if (request.onSent !== undefined) stream.whenSent(request.onSent);
    const stop = (outcome: CallOutcome): void => {
      stream.reset();
      settle(outcome);
    };
    const stopListening = signal && onAbort(signal, () => stop(CANCELLED));
    const startTimer = ({ isRepeatable }: { readonly isRepeatable: boolean }): (() => void) | undefined => {
      const deadlineMs = request.deadline.timeMs;
      const waitMs = attemptTimeoutMs(deadlineMs - performance.now(), { isRepeatable });
      if (waitMs > TIMER_MS_MAX) return undefined; // too long for a timer, so wait indefinitely
      const onTimeout = (): void => {
        // If the response has started to arrive, give it all the remaining time. A large response on a slow network
        // would take just as long from another member.
        if (isRepeatable && stream.hasResponse) cancelTimer = startTimer({ isRepeatable: false });
        else if (request.deadline.timeMs > deadlineMs) cancelTimer = startTimer({ isRepeatable });
        else stop(TIMED_OUT);
      };
      return startResponseTimer(waitMs, onTimeout, request);
    };
    const hasOtherAddress = !isOnlyOne;
    let cancelTimer = startTimer({ isRepeatable: isSafeToResend && hasOtherAddress });
  });
}

/** Returns the timeout of one attempt in milliseconds. A retryable request leaves time to try another member. */
export function attemptTimeoutMs(leftMs: number, { isRepeatable }: { readonly isRepeatable: boolean }): number {
  const limitMs = isRepeatable ? Math.max(ATTEMPT_MS_MIN, leftMs / 2) : leftMs;
  return Math.max(0, Math.ceil(Math.min(leftMs, limitMs)));
}

/** Throws if the client is closed or the call is cancelled, so that nothing more is sent. */
function throwIfCancelled(request: Request, indeterminate: IndeterminateError | undefined): void {
  const error = cancellation(request);
  if (error !== undefined) throw indeterminate ?? error;
}

/** Returns the error for a call whose client is closed or whose signal is aborted, and otherwise undefined. */
export function cancellation({ closed, signal }: Pick<Request, "closed" | "signal">): RpcError | undefined {
  if (closed.aborted) return closedError(closed);
  return signal?.aborted ? abortedError(signal) : undefined;
}

/** Sleeps for the backoff after `tries` failed attempts. A cancellation or the deadline ends the sleep early. */
async function pause(tries: number, request: Request, deadlineMs = request.deadline.timeMs): Promise<void> {
  const { signal, closed, isBackground } = request;
  if (tries < BACKOFF_FROM_TRIES) return;
  const endMs = Math.min(deadlineMs, performance.now() + pauseMs(tries));
  await within(undefined, { timeMs: endMs, signals: [signal, closed], isBackground });
}

function pauseMs(tries: number): number {
  if (tries < BACKOFF_FROM_TRIES) return 0;
  return Math.min(PAUSE_MS.max, PAUSE_MS.initial * 2 ** (tries - BACKOFF_FROM_TRIES));
}
