// The retry loop of a call.
//
// The invariant: a write that may have been applied is never sent again, unless it is idempotent, and is never reported
// as failed. What follows a failed attempt depends on its class (`meaningOf`):
//     failure           read    idempotent write   write
//     unsent, not-now   retry   retry              retry
//     unknown           retry   retry              IndeterminateError
//     refused           reject  reject             reject
//
// After one attempt of unknown outcome, an idempotent write succeeds or rejects with IndeterminateError. A later
// refusal only shows that the later attempt wasn't applied.
import { types } from "node:util";
import { RpcError } from "../../protocol/etcd/index.ts";
import { onAbort } from "../abort.ts";
import { environment } from "../environment.ts";
import { etcdTextOf } from "../error-names.ts";
import {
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
import { expectAnswer, TIMER_MS_MAX, within } from "../within.ts";
import type { MemberLink } from "./dial.ts";
import type { PickFirst } from "./pick-first.ts";
import { headersOf } from "./request-headers.ts";

export interface Request {
  /** "/package.Service/Method". */
  readonly path: string;
  readonly message: Uint8Array;
  readonly kind: "read" | "idempotent write" | "write";
  readonly requireLeader: boolean;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** Goes first among the requests that wait for a connection. */
  readonly isUrgent?: boolean | undefined;
  /** The deadlines for finding a member and for the answer, in `performance.now` time. */
  readonly dialDeadlineMs: number;
  readonly deadlineMs: number;
  /** The caller's signal. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each attempt that may still be applied. */
  readonly onUnknown?: (() => void) | undefined;
  /** Aborted when the client is closed. */
  readonly closed: AbortSignal;
}

/** The pause before the third attempt. It doubles with each further one, up to `last`. */
const PAUSE_MS = { first: 20, last: 500 };
/** A timer that fires this late indicates an event-loop stall. */
const STALL_MS = 100;
/** The code and text that etcd's clients use for a timeout. */
const TIMED_OUT: CallOutcome = { type: "status", code: 4, details: "context deadline exceeded" };
const QUEUE_TIMEOUT =
  "the call timed out in the client's queue and was not sent; make fewer calls at once, or raise requestTimeoutMs";
const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
const CANCELLED: CallOutcome = { type: "lost", reason: "the program gave up waiting for the answer" };

/**
 * Resolves with the encoded response. Rejects as `Connection.unary` does. `earlier`: the outcome of attempts with
 * another token.
 */
export async function sendWithRetries(
  members: PickFirst,
  request: Request,
  earlier?: IndeterminateError,
): Promise<Uint8Array> {
  const { kind, deadlineMs } = request;
  let { dialDeadlineMs } = request;
  /** Set if an attempt of an idempotent write may have been applied. No later failure can rule that out. */
  let indeterminate = earlier;
  /** The last "not-now" answer. It explains more than a later failure to reach other members. */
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
    if (types.isUint8Array(outcome)) return outcome;
    const nowMs = performance.now();
    if (showsBadMember(link, outcome, { sentMs, endedMs: nowMs })) members.leave(link);
    const meaning = isBusySignIn(request, outcome) ? "not-now" : meaningOf(outcome, link);
    if (meaning === "refused") throw refusalAfter(indeterminate, rpcErrorOf(outcome));

    const error = cancellation(request) ?? rpcErrorOf(outcome);
    if (meaning === "unknown") request.onUnknown?.();
    if (meaning === "not-now") refusal = error;
    if (meaning === "unknown" && kind !== "read") indeterminate = new IndeterminateError(error.code, error.message);
    const isFinal = (meaning === "unknown" && kind === "write") || nowMs >= deadlineMs || error.code === "cancelled";
    if (isFinal) throw indeterminate ?? error;
    dialDeadlineMs = deadlineMs; // a member was reached, so only the request timeout applies
    // A proxy that limits the calls per connection refuses the surplus with each GOAWAY. Longer pauses would only leave
    // it idle.
    if (meaning === "unsent") tries = Math.min(tries, 2);
    await pause(tries, request);
    // An attempt without time left could only report a timeout, which would hide this cause.
    if (Math.max(nowMs + pauseMs(tries), performance.now()) >= deadlineMs)
      throw indeterminate ?? cancellation(request) ?? error;
  }
}

/** Opens a stream at the member in use. `open` runs in the turn in which the connection has a free stream. */
export async function openStream<T>(members: PickFirst, request: Request, open: (link: MemberLink) => T): Promise<T> {
  for (;;) {
    throwIfCancelled(request, undefined);
    const link = linkFor(members, request);
    if (link !== undefined) return open(link);
    await waitForLink(members, request, {});
  }
}

/**
 * The error of a refused call. It has the refusal's code and text, even if an `earlier` attempt leaves the outcome
 * unknown.
 */
function refusalAfter(earlier: IndeterminateError | undefined, refusal: RpcError): RpcError {
  if (earlier === undefined) return refusal;
  return Object.assign(new IndeterminateError(refusal.code, refusal.message), { cause: earlier });
}

/** Whether a failed attempt is a reason to switch members. */
function showsBadMember(
  { channel }: MemberLink,
  failure: CallFailure,
  times: { readonly sentMs: number; readonly endedMs: number },
): boolean {
  if (failure !== TIMED_OUT && failure !== CANCELLED) return leavesMember(failure);
  return channel.unanswered.add(times) || (failure === TIMED_OUT && times.endedMs - times.sentMs >= UNANSWERED_MS_MAX);
}

/** A full sign-in queue drains when the burst has passed, so a retry may succeed. */
function isBusySignIn({ path }: Request, failure: CallFailure): boolean {
  return path === AUTHENTICATE && failure.type === "status" && failure.details === etcdTextOf("too-many-requests");
}

interface EarlierAttempts {
  readonly indeterminate?: IndeterminateError | undefined;
  readonly refusal?: RpcError | undefined;
}

/**
 * The connection for a request, or undefined if the request must wait. Valid until the next `await`: other calls may
 * then take its last stream.
 *
 * A write gets no connection that may be dead, until a ping has been acknowledged on it. If the write were lost there,
 * its outcome would be unknown, and it couldn't be retried.
 */
function linkFor({ link }: PickFirst, { kind }: Request): MemberLink | undefined {
  return kind === "write" && link?.channel.needsProof === true ? undefined : link;
}

/**
 * Waits until `linkFor` has a connection. On a timeout, rejects with the error of an earlier attempt, or else with
 * QUEUE_TIMEOUT if a member is connected, and with UnreachableError if none is.
 *
 * The dial timeout restarts after an event-loop stall, during which no member could be heard.
 */
async function waitForLink(
  members: PickFirst,
  request: Request,
  { indeterminate, refusal }: EarlierAttempts,
): Promise<void> {
  const { deadlineMs, isUrgent = false } = request;
  const signals = [request.signal, request.closed];
  const beganMs = performance.now();
  const dialTimeoutMs = request.dialDeadlineMs - beganMs;
  // The dial timeout is for a cluster that can't be reached, not for one that is busy.
  let timeMs = members.wasReachedSince(beganMs) ? deadlineMs : request.dialDeadlineMs;
  let unreachable: UnreachableError | undefined;
  for (let failures = 0; linkFor(members, request) === undefined; ) {
    const unproved = members.link?.channel;
    const queued = unproved === undefined ? members.enqueue({ isUrgent }) : undefined;
    const failure = await within(queued?.admitted ?? unproved?.prove().then(() => undefined), { timeMs, signals });
    queued?.leave();
    throwIfCancelled(request, indeterminate);
    unreachable = failure ?? unreachable; // the last search may not end in time
    const nowMs = performance.now();
    if (members.wasReachedSince(beganMs)) timeMs = deadlineMs;
    else if (nowMs - timeMs > STALL_MS) timeMs = Math.min(deadlineMs, nowMs + dialTimeoutMs);
    if (nowMs >= timeMs) {
      const isBacklogged = queued === undefined ? linkFor(members, request) !== undefined : members.isConnected;
      if (isBacklogged) throw indeterminate ?? refusal ?? new RpcError("unavailable", QUEUE_TIMEOUT);
      throw indeterminate ?? refusal ?? unreachable ?? members.notInTime();
    }
    // A longer pause would look like a stall.
    if (failure !== undefined) await pause(++failures + 1, { ...request, deadlineMs: timeMs });
    throwIfCancelled(request, indeterminate);
  }
}

/**
 * One attempt. After a timeout or a cancellation its stream is reset, so that a hung member doesn't apply the request
 * when it resumes.
 */
function attempt({ channel, endpoint, isOnlyOne }: MemberLink, request: Request): Promise<CallOutcome> {
  const { kind, signal, deadlineMs, message } = request;
  const headers = headersOf({ ...request, endpoint });
  environment?.sending(channel.socket, request.path);
  return new Promise((resolve) => {
    const settle = (outcome: CallOutcome): void => {
      stopWaiting?.();
      stopListening?.();
      resolve(outcome);
    };
    const stream = channel.call(headers, message, { isMovable: kind !== "write", finished: settle });
    const stop = (outcome: CallOutcome): void => {
      stream.reset();
      settle(outcome);
    };
    const stopListening = signal && onAbort(signal, () => stop(CANCELLED));
    const wait = ({ isRepeatable }: { readonly isRepeatable: boolean }): (() => void) | undefined => {
      const waitMs = timeFor(deadlineMs - performance.now(), { isRepeatable });
      if (waitMs > TIMER_MS_MAX) return undefined;
      return expectAnswer(waitMs, () => {
        // A long answer on a slow link would take as long from another member.
        if (isRepeatable && stream.hasResponse) stopWaiting = wait({ isRepeatable: false });
        else stop(TIMED_OUT);
      });
    };
    let stopWaiting = wait({ isRepeatable: kind !== "write" && !isOnlyOne });
  });
}

/** The share of the remaining time that one attempt may take. A retryable request leaves time for another member. */
export function timeFor(leftMs: number, { isRepeatable }: { readonly isRepeatable: boolean }): number {
  return Math.max(0, Math.ceil(isRepeatable ? Math.min(leftMs, Math.max(1000, leftMs / 2)) : leftMs));
}

/** Nothing is sent after the client is closed or the call is cancelled. */
function throwIfCancelled(request: Request, indeterminate: IndeterminateError | undefined): void {
  const error = cancellation(request);
  if (error !== undefined) throw indeterminate ?? error;
}

function cancellation({ closed, signal }: Request): RpcError | undefined {
  if (closed.aborted) return closedError(closed);
  return signal?.aborted === true ? new RpcError("cancelled", "the program gave up waiting for the answer") : undefined;
}

async function pause(tries: number, { signal, closed, deadlineMs }: Request): Promise<void> {
  if (tries < 2) return;
  const endMs = Math.min(deadlineMs, performance.now() + pauseMs(tries));
  await within(undefined, { timeMs: endMs, signals: [signal, closed] });
}

function pauseMs(tries: number): number {
  return tries < 2 ? 0 : Math.min(PAUSE_MS.last, PAUSE_MS.first * 2 ** (tries - 2));
}
