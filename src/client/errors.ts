// The client's error classes, and the classification of failures that determines whether a call is retried.
import { RPC_CODES, type RpcCode, RpcError, WAS_APPLIED } from "../protocol/etcd/index.ts";
import { etcdCodeOf, etcdTextOf } from "./error-names.ts";
import type { CallFailure } from "./grpc/outcome.ts";

/**
 * Thrown when the outcome of a write is unknown. The write was sent, and may have been applied or may be applied later.
 * Retry it only if it is idempotent. `message` and `code` explain why no response arrived, or why a retry was rejected.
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

/**
 * The category of a connection failure. "refused-locally" means that a loopback address refused the connection.
 * "silent" means that the attempt timed out, or that there is no route to the host.
 */
export type Obstacle = "not-http2" | "unknown-host" | "refused-locally" | "refused" | "silent" | "other";

/** A failed attempt to connect to one endpoint. */
export interface Unreached {
  /** The endpoint string exactly as the application passed it. */
  readonly endpoint: string;
  readonly reason: string;
  readonly obstacle: Obstacle;
}

/** No endpoint could be reached in time: nothing was sent. */
export class UnreachableError extends RpcError {
  /** The category of each endpoint's failure. */
  readonly obstacles: readonly Obstacle[];

  constructor(endpoints: readonly Unreached[]) {
    const reasons = endpoints.map(({ endpoint, reason }) => `${endpoint}: ${reason}`);
    super("unavailable", `no endpoint can be reached; ${reasons.join("; ")}`);
    this.obstacles = endpoints.map(({ obstacle }) => obstacle);
  }
}

/** Returns the error for a call on a closed client. `ended` is the signal `Connection.ended`. */
export function closedError(ended: AbortSignal): RpcError {
  return new RpcError("cancelled", ended.reason instanceof RpcError ? ended.reason.message : "the client is closed");
}

export function abortedError({ reason }: AbortSignal, message = "the call was aborted by its signal"): RpcError {
  return Object.assign(new RpcError("cancelled", message), { cause: reason });
}

/** Returns the properties with which another error keeps the cause of `error`, if that has one. */
export function causeOf({ cause }: Error): ErrorOptions {
  return cause === undefined ? {} : { cause };
}

/** The classes of failed calls: whether the member certainly did nothing, and whether a retry could succeed. */
export type FailureMeaning =
  /** The server didn't process the request. */
  | "unsent"
  /** The member did nothing. A retry may succeed, at another member or later. */
  | "not-now"
  /** The member rejected the request, and every other member would do the same. */
  | "refused"
  /** The request may or may not have been applied. */
  | "unknown";

/** gRPC's ABORTED status code. */
const ABORTED = 10;
/** Status codes that can interrupt a request at any stage, even after it was applied. */
const INTERRUPTION_CODES: readonly number[] = [
  RPC_CODES.cancelled,
  RPC_CODES["deadline-exceeded"],
  RPC_CODES.internal,
  ABORTED,
];
const LEARNER = etcdTextOf("learner");
/**
 * Errors that a member returns before it proposes the request, so a retry is safe. "leader changed" and "request timed
 * out" are not listed, because they can follow a proposal.
 */
const NOT_NOW = [etcdTextOf("no-leader"), etcdTextOf("not-capable"), LEARNER];
/** Errors from members that are partitioned or shutting down. etcd may append ", possibly due to connection lost". */
const DISCONNECTED = [etcdTextOf("timeout"), etcdTextOf("stopped")];
/** Errors that leave the outcome unknown. etcd sends them with the code UNKNOWN, even after proposing the request. */
const UNDECIDED = [etcdTextOf("timeout"), "etcdserver: request cancelled"];

const CODE_BY_STATUS = new Map<number, RpcCode>(
  Object.entries(RPC_CODES).map(([code, number]) => [number, code as RpcCode]),
);

/**
 * Whether a call failed because the cluster was unavailable or too slow, so that a read may succeed later. A learner's
 * rejection also has the code "unavailable", but is not an outage.
 */
export function isOutage(error: unknown): boolean {
  if (!(error instanceof RpcError) || error.message === LEARNER) return false;
  return error.code === "unavailable" || error.code === "deadline-exceeded";
}

/** Converts a failure to an RpcError. Codes that etcd never uses become "unknown". */
export function rpcErrorOf(failure: CallFailure | { readonly code: number; readonly details: string }): RpcError {
  // Only unsent and lost calls have a `reason`. All other failures have a gRPC status.
  if ("reason" in failure) return new RpcError("unavailable", failure.reason);
  const message = "explanation" in failure ? `${failure.details}: ${failure.explanation}` : failure.details;
  return new RpcError(CODE_BY_STATUS.get(statusOf(failure)) ?? "unknown", message);
}

/** Returns the member's original status code, recovering it from the message if etcd's gRPC proxy has replaced it. */
function statusOf({ code, details }: { readonly code: number; readonly details: string }): number {
  if (code !== RPC_CODES.unknown) return code;
  return RPC_CODES[etcdCodeOf(details) ?? "unknown"];
}

/** Classifies a failure, as "unknown" if in doubt. `isOnlyOne` means that the client has no other address to try. */
export function meaningOf(failure: CallFailure, { isOnlyOne }: { readonly isOnlyOne: boolean }): FailureMeaning {
  if (failure.type === "unsent") return "unsent";
  if (failure.type === "lost") return "unknown";
  const { details } = failure;
  const code = statusOf(failure);
  // A learner rejects the request until an operator promotes it, so retrying on the same member is pointless.
  if (isOnlyOne && details === LEARNER) return "refused";
  // Match only the message, because etcd 3.6 uses a different code for the learner error.
  if (NOT_NOW.includes(details)) return "not-now";
  // "unhealthy cluster" rejects a membership change before it is proposed.
  if (code === RPC_CODES.unavailable) return details === etcdTextOf("unhealthy") ? "refused" : "unknown";
  // The member applied the write despite the error, so the write must not be reported as failed.
  if (details.startsWith(WAS_APPLIED)) return "unknown";
  if (UNDECIDED.some((text) => details.startsWith(text))) return "unknown";
  if (code === RPC_CODES.unknown) {
    const isRejectionByMember = /^(etcdserver|election): /.test(details);
    return isRejectionByMember ? "refused" : "unknown";
  }
  return INTERRUPTION_CODES.includes(code) ? "unknown" : "refused";
}

/** Whether this error status should make the client switch members. Lost connections are handled by PickFirst. */
export function leavesMember(failure: CallFailure): boolean {
  return failure.type === "status" && [...NOT_NOW, ...DISCONNECTED].some((text) => failure.details.startsWith(text));
}
