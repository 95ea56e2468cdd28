// The client's errors, and the classification of failed calls that decides about retries.
import { RPC_CODES, type RpcCode, RpcError, WAS_APPLIED } from "../protocol/etcd/index.ts";
import { etcdCodeOf, etcdTextOf } from "./error-names.ts";
import type { CallFailure } from "./grpc/outcome.ts";

/**
 * A write whose outcome is unknown: it was sent, and may have been applied or may still be. Send it again only if it is
 * idempotent. `message` and `code` give the reason why there is no answer, or why a repeated attempt was refused.
 */
export class IndeterminateError extends RpcError {
  override readonly name = "IndeterminateError";
}

/**
 * A watcher cannot continue: its next revision was compacted. Start again at `compactRevision`, or read the keys again.
 */
export class CompactedError extends RpcError {
  override readonly name: "CompactedError" | "RestoredError" = "CompactedError";
  /** The oldest revision that can still be watched. */
  readonly compactRevision: number;

  constructor(compactRevision: number, message = etcdTextOf("compacted")) {
    super("out-of-range", message);
    this.compactRevision = compactRevision;
  }
}

/**
 * A watcher cannot continue: the cluster was restored from a backup, so its revisions aren't those that the watcher has
 * seen. Read the keys again. `compactRevision` is the cluster's next revision.
 */
export class RestoredError extends CompactedError {
  override readonly name = "RestoredError";

  constructor({ revision, seen }: { readonly revision: bigint; readonly seen: bigint }) {
    const message = `the cluster was restored from a backup: it is at revision ${revision}, and this watch has seen ${seen} before; read the keys again`;
    super(Number(revision) + 1, message);
  }
}

/** Why an endpoint wasn't reached. "refused-locally": by a loopback address. "silent": a timeout, or no route. */
export type Obstacle = "not-http2" | "unknown-host" | "refused-locally" | "refused" | "silent" | "other";

export interface Unreached {
  /** As the program gave it. */
  readonly endpoint: string;
  readonly reason: string;
  readonly obstacle: Obstacle;
}

/** No endpoint could be reached in time: nothing was sent. */
export class UnreachableError extends RpcError {
  /** One per endpoint. */
  readonly obstacles: readonly Obstacle[];

  constructor(endpoints: readonly Unreached[]) {
    const reasons = endpoints.map(({ endpoint, reason }) => `${endpoint}: ${reason}`);
    super("unavailable", `no endpoint can be reached; ${reasons.join("; ")}`);
    this.obstacles = endpoints.map(({ obstacle }) => obstacle);
  }
}

/** The error of a call on a closed client. `ended`: see `Connection.ended`. */
export function closedError(ended: AbortSignal): RpcError {
  return new RpcError("cancelled", ended.reason instanceof RpcError ? ended.reason.message : "the client is closed");
}

/** The classes of failed calls: whether the member certainly did nothing, and whether a retry could succeed. */
export type FailureMeaning =
  /** The server didn't process the request. */
  | "unsent"
  /** The member did nothing. A retry may succeed, at another member or later. */
  | "not-now"
  /** A final refusal: every member would give it. */
  | "refused"
  /** The request may or may not have been applied. */
  | "unknown";

const { cancelled, unknown, internal, unavailable, "deadline-exceeded": deadlineExceeded } = RPC_CODES;
const ABORTED = 10;
/** Members send these before they propose anything. "leader changed" and "request timed out" come after. */
const LEARNER = etcdTextOf("learner");
const NOT_NOW = [etcdTextOf("no-leader"), etcdTextOf("not-capable"), LEARNER];
/** Sent by members that are cut off or about to exit. etcd may append ", possibly due to connection lost". */
const DISCONNECTED = [etcdTextOf("timeout"), etcdTextOf("stopped")];
/** etcd sends these with the code UNKNOWN, also after it has proposed the request. */
const UNDECIDED = [etcdTextOf("timeout"), "etcdserver: request cancelled"];

const CODE_BY_STATUS = new Map<number, RpcCode>(
  Object.entries(RPC_CODES).map(([code, number]) => [number, code as RpcCode]),
);

/**
 * Whether a read failed because no member answered in time, so that a caller with more time may retry. A learner's
 * refusal has the same code, but doesn't count.
 */
export function isOutage(error: unknown): boolean {
  if (!(error instanceof RpcError) || error.message === LEARNER) return false;
  return error.code === "unavailable" || error.code === "deadline-exceeded";
}

/** Converts a failure to an RpcError. Codes that etcd never uses become "unknown". */
export function rpcErrorOf(failure: CallFailure | { readonly code: number; readonly details: string }): RpcError {
  if ("reason" in failure) return new RpcError("unavailable", failure.reason);
  const message = "explanation" in failure ? `${failure.details}: ${failure.explanation}` : failure.details;
  return new RpcError(CODE_BY_STATUS.get(statusOf(failure)) ?? "unknown", message);
}

/** The status code that the member sent, also if etcd's gRPC proxy has replaced it. */
function statusOf({ code, details }: { readonly code: number; readonly details: string }): number {
  return code === unknown ? RPC_CODES[etcdCodeOf(details) ?? "unknown"] : code;
}

/** Classifies a failure; the default is "unknown". `isOnlyOne`: the client knows no other member. */
export function meaningOf(failure: CallFailure, { isOnlyOne }: { readonly isOnlyOne: boolean }): FailureMeaning {
  if (failure.type !== "status") return failure.type === "unsent" ? "unsent" : "unknown";
  const { details } = failure;
  const code = statusOf(failure);
  // A learner remains one until an operator promotes it, so retrying there is pointless.
  if (isOnlyOne && details === LEARNER) return "refused";
  if (NOT_NOW.includes(details)) return "not-now"; // whatever the code: etcd 3.6 has another one for learners
  if (code === unavailable) return details === etcdTextOf("unhealthy") ? "refused" : "unknown";
  if (details.startsWith(WAS_APPLIED)) return "unknown";
  if (UNDECIDED.some((text) => details.startsWith(text))) return "unknown";
  if (code === unknown) return /^(etcdserver|election): /.test(details) ? "refused" : "unknown";
  return [cancelled, deadlineExceeded, internal, ABORTED].some((one) => one === code) ? "unknown" : "refused";
}

/** Whether this answer makes the client switch to another member. A lost connection does so in any case. */
export function leavesMember(failure: CallFailure): boolean {
  return failure.type === "status" && [...NOT_NOW, ...DISCONNECTED].some((text) => failure.details.startsWith(text));
}
