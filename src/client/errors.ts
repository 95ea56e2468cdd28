// What can become of a call: an answer, a refusal, or no knowledge at all.
import { RPC_CODES, type RpcCode, RpcError } from "../protocol/etcd/index.ts";
import { etcdCodeOf } from "./etcd-codes.ts";
import type { CallFailure } from "./grpc/outcome.ts";

/**
 * A write of unknown outcome: it was sent, and no answer says whether it was applied. It may have been, or may be yet.
 * Send it again only if twice is as good as once. `message` and `code` say why there is no answer.
 */
export class IndeterminateError extends RpcError {
  override readonly name = "IndeterminateError";
}

/** A watcher cannot continue: its next revision was compacted. Start again at `compactRevision`, or read the keys again. */
export class CompactedError extends RpcError {
  override readonly name: string = "CompactedError";
  /** The oldest revision that can still be watched. */
  readonly compactRevision: number;

  constructor(compactRevision: number, message = "etcdserver: mvcc: required revision has been compacted") {
    super("out-of-range", message);
    this.compactRevision = compactRevision;
  }
}

/**
 * A watcher cannot go on: the cluster was restored from a backup, so its revisions no longer mean what the watcher has seen. Read the keys again.
 * `compactRevision` is the first revision after now.
 */
export class RestoredError extends CompactedError {
  override readonly name = "RestoredError";

  constructor({ revision, seen }: { readonly revision: bigint; readonly seen: bigint }) {
    const message = `the cluster was restored from a backup: it is at revision ${revision}, and this watch has seen ${seen} before; read the keys again`;
    super(Number(revision) + 1, message);
  }
}

/** No endpoint could be reached in time: nothing was sent. */
export class UnreachableError extends RpcError {
  /** `reasons`: by endpoint, as the program wrote it. */
  constructor(reasons: readonly (readonly [endpoint: string, reason: string])[]) {
    super("unavailable", `no endpoint can be reached; ${reasons.map((pair) => pair.join(": ")).join("; ")}`);
  }
}

/** What a failed call means: whether the member certainly did nothing, and whether another one would do better. */
export type FailureMeaning =
  /** The request was not looked at. */
  | "unsent"
  /** The member answered that it did nothing; another one, or the same one later, may. */
  | "not-now"
  /** An answer, and no other member would give another. */
  | "refused"
  /** No answer, or one that says nothing about what was done. */
  | "unknown";

const { cancelled, unknown, internal, unavailable, "deadline-exceeded": deadlineExceeded } = RPC_CODES;
const ABORTED = 10;
/** Said before anything is proposed; "leader changed" and "request timed out" are said after. */
const LEARNER = "etcdserver: rpc not supported for learner";
const NOT_NOW = ["etcdserver: no leader", "etcdserver: not capable", LEARNER];
/** Said by members that have lost touch with the others, or are about to exit; etcd may add ", possibly due to connection lost". */
const LOST_TOUCH = ["etcdserver: request timed out", "etcdserver: server stopped"];
/** etcd sends these with the code UNKNOWN, also after it has proposed the request. */
const UNDECIDED = ["etcdserver: request timed out", "etcdserver: request cancelled"];

const CODE_BY_STATUS = new Map<number, RpcCode>(
  Object.entries(RPC_CODES).map(([code, number]) => [number, code as RpcCode]),
);

/** Whether a read rejected because no member answered it in its time: who can wait longer may ask again. A learner's refusal has the same code. */
export function isOutage(error: unknown): boolean {
  if (!(error instanceof RpcError) || error.message === LEARNER) return false;
  return error.code === "unavailable" || error.code === "deadline-exceeded";
}

/** A failure as the API's error; codes that etcd never uses become "unknown". */
export function rpcErrorOf(failure: CallFailure | { readonly code: number; readonly details: string }): RpcError {
  if ("reason" in failure) return new RpcError("unavailable", failure.reason);
  return new RpcError(CODE_BY_STATUS.get(statusOf(failure)) ?? "unknown", failure.details);
}

/** The status code that the member sent, also if etcd's gRPC proxy has replaced it. */
function statusOf({ code, details }: { readonly code: number; readonly details: string }): number {
  return code === unknown ? RPC_CODES[etcdCodeOf(details) ?? "unknown"] : code;
}

/** When in doubt, "unknown". `isOnlyOne`: the client knows no other member to ask. */
export function meaningOf(failure: CallFailure, { isOnlyOne }: { readonly isOnlyOne: boolean }): FailureMeaning {
  if (failure.type !== "status") return failure.type === "unsent" ? "unsent" : "unknown";
  const { details } = failure;
  const code = statusOf(failure);
  // It remains a learner until someone promotes it: not worth waiting for.
  if (isOnlyOne && details === LEARNER) return "refused";
  if (NOT_NOW.includes(details)) return "not-now"; // whatever the code: etcd 3.6 has another one for learners
  if (code === unavailable) return details === "etcdserver: unhealthy cluster" ? "refused" : "unknown";
  if (UNDECIDED.some((text) => details.startsWith(text))) return "unknown";
  if (code === unknown) return /^(etcdserver|election): /.test(details) ? "refused" : "unknown";
  return [cancelled, deadlineExceeded, internal, ABORTED].some((one) => one === code) ? "unknown" : "refused";
}

/** Whether the member that answered so is to be left for another one. A lost connection is left by itself. */
export function leavesMember(failure: CallFailure): boolean {
  return failure.type === "status" && [...NOT_NOW, ...LOST_TOUCH].some((text) => failure.details.startsWith(text));
}
