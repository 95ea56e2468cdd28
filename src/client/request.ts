// One request with all its tries: which of them may follow another, and what is known when none does.
import { RpcError } from "../api/errors/index.ts";
import { IndeterminateError, leavesMember, meaningOf, rpcErrorOf, type UnreachableError } from "./errors.ts";
import type { Link } from "./grpc/dial.ts";
import type { Failure } from "./grpc/outcome.ts";
import type { Outcome } from "./grpc/unary-call.ts";
import type { PickFirst } from "./pick-first.ts";
import { headersOf } from "./request-headers.ts";
import { TIMER_MS_MAX, within } from "./within.ts";

export interface Request {
  /** "/package.Service/Method". */
  readonly path: string;
  readonly message: Uint8Array;
  readonly kind: "read" | "idempotent write" | "write";
  readonly requireLeader: boolean;
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** When to stop looking for a member, and when to stop waiting for an answer: times of performance.now. */
  readonly dialDeadlineMs: number;
  readonly deadlineMs: number;
  /** Aborted when the program gives up. */
  readonly signal?: AbortSignal | undefined;
  /** Aborted when the client is closed. */
  readonly closed: AbortSignal;
}

/** A pause before the third try and each further one; doubled each time. */
const PAUSE_MS = { first: 20, last: 500 };
/** A member that leaves a request unanswered for so long is left, though it may answer pings. */
const PATIENCE_MS = 500;
/** A timer that comes so late says that the program stood still. */
const STANDSTILL_MS = 100;
/** What etcd's clients say. */
const LATE: Outcome = { type: "status", code: 4, details: "context deadline exceeded" };
const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
const GIVEN_UP: Outcome = { type: "lost", reason: "the program gave up waiting for the answer" };

/** The answer's bytes. Rejects as `Connection.unary` does. */
export async function send(members: PickFirst, request: Request): Promise<Uint8Array> {
  const { kind, deadlineMs } = request;
  let { dialDeadlineMs } = request;
  /** An earlier try of an idempotent write may have been carried out: no later one can say that nothing was. */
  let doubt: IndeterminateError | undefined;
  /** What a member said that did nothing: a better reason than that no other one could be reached afterwards. */
  let refusal: RpcError | undefined;
  for (let tries = 1; ; tries++) {
    throwIfOver(request, doubt);
    const link = members.link ?? (await findMember(members, { ...request, dialDeadlineMs }, { doubt, refusal }));
    const sentMs = performance.now();
    const outcome = await attempt(link, request);
    if (outcome instanceof Uint8Array) return outcome;
    const meaning = isBusySignIn(request, outcome) ? "not-now" : meaningOf(outcome, link);
    if (meaning === "refused") throw Object.assign(rpcErrorOf(outcome), doubt && { cause: doubt });

    const nowMs = performance.now();
    if (leavesMember(outcome) || (outcome === LATE && nowMs - sentMs >= PATIENCE_MS)) members.leave(link);
    const error = cancellation(request) ?? rpcErrorOf(outcome);
    if (meaning === "not-now") refusal = error;
    if (meaning === "unknown" && kind !== "read") doubt = new IndeterminateError(error.code, error.message);
    const isFinal = (meaning === "unknown" && kind === "write") || nowMs >= deadlineMs || error.code === "cancelled";
    if (isFinal) throw doubt ?? error;
    dialDeadlineMs = deadlineMs; // the cluster is there: patience is worth it
    await pause(tries, request);
    // A try without time could only report a timeout, which would hide this cause.
    if (Math.max(nowMs + pauseMs(tries), performance.now()) >= deadlineMs)
      throw doubt ?? cancellation(request) ?? error;
  }
}

/** A member whose queue of sign-ins is full has room again when a burst has passed. */
function isBusySignIn({ path }: Request, failure: Failure): boolean {
  return path === AUTHENTICATE && failure.type === "status" && failure.details === "etcdserver: too many requests";
}

/** What is known from earlier tries of a request. */
interface Past {
  readonly doubt?: IndeterminateError | undefined;
  readonly refusal?: RpcError | undefined;
}

/**
 * Waits until a call can be made. Rejects when the time for that is over: with what is known of the `past`, else with UnreachableError. If the program
 * stood still meanwhile, the time begins again: no member could be heard.
 */
export async function findMember(members: PickFirst, request: Request, past: Past = {}): Promise<Link> {
  const { doubt, refusal } = past;
  const signals = [request.signal, request.closed];
  const patienceMs = request.dialDeadlineMs - performance.now();
  let timeMs = request.dialDeadlineMs;
  let unreachable: UnreachableError | undefined;
  for (let tries = 1; ; tries++) {
    throwIfOver(request, doubt);
    const { link } = members;
    if (link !== undefined) return link;
    const search = members.search().then(
      () => undefined,
      (error: UnreachableError) => error,
    );
    unreachable = (await within(search, { timeMs, signals })) ?? unreachable; // the last search may not end in time
    const nowMs = performance.now();
    if (nowMs - timeMs > STANDSTILL_MS) timeMs = Math.min(request.deadlineMs, nowMs + patienceMs);
    if (members.link === undefined && nowMs >= timeMs) throw doubt ?? refusal ?? unreachable ?? members.notInTime();
    if (members.link === undefined) await pause(tries + 1, { ...request, deadlineMs: timeMs }); // a longer one would look like a standstill
  }
}

/** One try. A request that is not waited for any longer is reset: a member that hangs must not carry it out when it wakes. */
function attempt({ channel, endpoint, isOnlyOne }: Link, request: Request): Promise<Outcome> {
  const { kind, signal, deadlineMs, message } = request;
  const headers = headersOf({ ...request, endpoint });
  return new Promise((resolve) => {
    const settle = (outcome: Outcome): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", giveUp);
      resolve(outcome);
    };
    const stream = channel.call(headers, message, { isMovable: kind !== "write", finished: settle });
    const stop = (outcome: Outcome): void => {
      stream.reset();
      settle(outcome);
    };
    const giveUp = (): void => stop(GIVEN_UP);
    signal?.addEventListener("abort", giveUp, { once: true });
    const waitMs = timeFor(deadlineMs - performance.now(), { isRepeatable: kind !== "write" && !isOnlyOne });
    // After a standstill of our own the sockets are read first, which happens between a timer and an immediate.
    const late = (): void => void setImmediate(() => stop(LATE));
    const timer = waitMs > TIMER_MS_MAX ? undefined : setTimeout(late, waitMs);
  });
}

/** How long one try may take, of the time that is left. What can be repeated leaves time for another member. */
function timeFor(leftMs: number, { isRepeatable }: { readonly isRepeatable: boolean }): number {
  return Math.max(0, Math.ceil(isRepeatable ? Math.min(leftMs, Math.max(1000, leftMs / 2)) : leftMs));
}

/** Nothing is sent after the end of the client, or of the program's patience. */
function throwIfOver(request: Request, doubt: IndeterminateError | undefined): void {
  const error = cancellation(request);
  if (error !== undefined) throw doubt ?? error;
}

function cancellation({ closed, signal }: Request): RpcError | undefined {
  if (closed.aborted) return new RpcError("cancelled", "the client is closed");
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
