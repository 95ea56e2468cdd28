// Decides whether a member serves a call, delays it, or rejects it. admission.ts carries out the decisions.
//
// In most outages an etcd member exits, or hasn't opened its client port yet, and its clients move on. A Keelson member
// keeps running, because it can still serve some calls or recover automatically. So it must reject each of the other
// calls with an error that the particular client retries, or delay the call if there is no such error.
import type { RpcError } from "../../protocol/etcd/index.ts";
import type { ClientProfile } from "./client-profile.ts";
import type { MemberAvailability, Outage } from "./member.ts";
import { LOCAL_DATA, type MethodProperties } from "./methods.ts";
import { failoverError, firstCatchUpError, learnerError, noLeaderError } from "./rejection.ts";

export interface MemberState {
  readonly outage: Outage | undefined;
  /** See Member.isCatchingUp. "overdue" means that calls no longer wait for it. */
  readonly firstCatchUp: "awaited" | "overdue" | "done";
  /** "overdue" means that there has been no leader for `streamsWithoutLeaderMs`. */
  readonly leader: "awaited" | "overdue" | "known";
  readonly hasHadLeader: boolean;
  /** See MemberAvailability.hasCaughtUp. */
  readonly hasCaughtUp: boolean;
  readonly awaits?: MemberAvailability["awaits"];
  readonly isLearner: boolean;
  readonly isDiskSlow: boolean;
}

export interface CallState {
  /** A call is checked before and after authorization. An open stream is checked when the member's state changes. */
  readonly stage: "arrived" | "authorized" | "open";
  readonly method: MethodProperties;
  readonly client: ClientProfile;
  readonly isSerializableRead: boolean;
  /** Whether the call's last wait lasted the whole `limitMs`. */
  readonly hasWaited: boolean;
}

export type Decision =
  | { readonly type: "serve" }
  /** Decide again when the member's state changes, or after `limitMs`. */
  | { readonly type: "wait"; readonly limitMs?: number }
  /**
   * `isSlowDiskFailover` means that the member could serve the call slowly. SlowDiskFailover rate-limits these errors.
   */
  | { readonly type: "reject"; readonly error: RpcError; readonly isSlowDiskFailover?: true };

const SERVE: Decision = { type: "serve" };
const WAIT: Decision = { type: "wait" };
const CATCHING_UP: Outage = { cause: "catching-up", reason: undefined };

/** How long a call waits for a short outage to end. See `gracePeriodMs`. */
const GRACE = { minMs: 100, maxMs: 5000, shareOfTimeout: 1 / 20 };
/** The maximum wait for a call that has no deadline and that its client would not retry. */
const UNRETRIED_WAIT_MS = 60_000;
/** How long a call waits for the cluster's history to begin. It would wait as long for a leader in its handler. */
const HISTORY_WAIT_MS = 7000;

/** Returns what a member in this state does with the call. A call that is rejected before it is open has no effect. */
export function decide(member: MemberState, call: CallState): Decision {
  if (call.stage === "open") return decideOpenStream(member, call);
  const { method, client } = call;
  const lacksLeader = client.requiresLeader && member.leader !== "known";
  const mayAwaitLeader = lacksLeader && member.leader === "awaited";

  if (member.firstCatchUp === "awaited") return WAIT;
  if (member.firstCatchUp === "overdue")
    return reject(firstCatchUpError(client, { hasLeader: member.leader === "known" }));
  if (mayAwaitLeader && member.outage?.cause === "no-leader-yet") return WAIT;
  // Outages precede authorization, which may need a linearizable read.
  const outage = outageFor(member, call);
  if (outage !== undefined) return decideInOutage(outage, call);
  // Such a call must not wait in its handler, because it was authorized while authentication was still off.
  if (mustAwaitHistory(member, call)) {
    if (lacksLeader && !mayAwaitLeader) return reject(noLeaderError(client, member));
    if (method.kind === "bidi_stream") return WAIT; // some clients never open a watch again
    if (call.hasWaited) return reject(failoverError(client, method, { reason: undefined }));
    return { type: "wait", limitMs: HISTORY_WAIT_MS };
  }
  if (call.stage === "arrived") return SERVE;

  if (mayAwaitLeader && (!member.hasHadLeader || waitsForElection(call))) return WAIT;
  if (member.isLearner && !isServedByLearner(call)) return reject(learnerError(client, method));
  if (lacksLeader) return reject(noLeaderError(client, member));
  if (member.isDiskSlow && client.kind === "keelson" && waitsForDisk(call))
    return { type: "reject", error: failoverError(client, method, { reason: undefined }), isSlowDiskFailover: true };
  return SERVE;
}

/** Until the history has begun, a member only describes itself, and not even that if it will require a login. */
function mustAwaitHistory({ awaits }: MemberState, { method }: CallState): boolean {
  return awaits === "authentication" || (awaits === "history" && method.precedesHistory !== true);
}

/** Ends the streams that would otherwise stay open without receiving anything. */
function decideOpenStream(member: MemberState, call: CallState): Decision {
  const { client } = call;
  const outage = outageFor(member, call);
  if (outage !== undefined && !isRestartOutage(outage) && (outage.cause !== "disk-hung" || client.requiresLeader))
    return decideInOutage(outage, call);
  return client.requiresLeader && member.leader === "overdue" ? reject(noLeaderError(client, member)) : SERVE;
}

/** Returns the outage that prevents the call from being served, if any. */
function outageFor(member: MemberState, { method, client, isSerializableRead }: CallState): Outage | undefined {
  // Patroni reads its leader key with serializable reads, and stops a healthy primary if the key is outdated.
  const needsCurrentData = client.kind === "patroni";
  const outage = member.outage ?? (needsCurrentData && !member.hasCaughtUp ? CATCHING_UP : undefined);
  if (outage === undefined) return undefined;
  const servedDuring = isSerializableRead && !needsCurrentData ? LOCAL_DATA : method.servedDuring;
  if (servedDuring.includes(outage.cause)) return undefined;
  if (!isRestartOutage(outage)) return outage;
  if (outage.cause === "no-leader-yet" && client.requiresLeader) return undefined; // the call gets "no leader" instead
  // A client that may not retry is better off waiting in the handler.
  const retries = client.kind === "keelson" ? client.requiresLeader : client.kind !== "other";
  return retries ? outage : undefined;
}

function decideInOutage(outage: Outage, call: CallState): Decision {
  const { method, client, hasWaited } = call;
  if (!isRestartOutage(outage) || hasWaited)
    return reject(failoverError(client, method, { reason: outage.reason, reasonInTrailer: true }));
  if (outage.isLockedOut) return { type: "wait", limitMs: GRACE.minMs }; // a longer wait cannot help
  if (client.kind === "go" && method.retry === "never")
    return client.timeoutMs === undefined ? { type: "wait", limitMs: UNRETRIED_WAIT_MS } : WAIT;
  return { type: "wait", limitMs: gracePeriodMs(outage, call) };
}

/**
 * A member that is catching up has a leader, so another member can serve the call. But if a member has no leader yet,
 * the whole cluster may be down, and the Go client gives up a unary call after 100 attempts. Each attempt therefore
 * takes a twentieth of the remaining time. The attempts then last for nearly all of a timeout of up to five minutes.
 *
 * The Go client uses all members in turn, so this delay recurs even if the other members have a quorum. A member whose
 * peers are silent cannot tell.
 */
function gracePeriodMs({ cause }: Outage, { method, client }: CallState): number {
  if (cause !== "no-leader-yet" || client.kind !== "go" || method.kind !== "unary") return GRACE.minMs;
  const shareMs = Math.ceil((client.timeoutMs ?? Number.POSITIVE_INFINITY) * GRACE.shareOfTimeout);
  return Math.min(GRACE.maxMs, Math.max(GRACE.minMs, shareMs));
}

/**
 * Whether a call that requires a leader waits for the successor of a lost one.
 *
 * etcd's clients abandon a watch or a lease permanently after "no leader". If leader 1 crashes, they move their streams
 * to member 2 within milliseconds. In etcd, 2 still trusts the dead leader then, and accepts them. Here, 2 has already
 * noticed the crash, so the streams must wait. So must the Authenticate call that the Go client sends before each
 * stream. Other calls are rejected immediately, which is how a client leaves a partitioned member.
 */
function waitsForElection({ method, client }: CallState): boolean {
  if (method.kind === "unary") return client.kind === "go" && method.retry === "authentication";
  return client.kind !== "keelson";
}

function waitsForDisk(call: CallState): boolean {
  const { kind, servedDuring } = call.method;
  return kind === "unary" && !servedDuring.includes("disk-hung") && !isServedByLearner(call);
}

function isServedByLearner({ method, isSerializableRead }: CallState): boolean {
  return method.onLearner === "always" || (method.onLearner === "if serializable" && isSerializableRead);
}

/** Whether the outage is part of a normal restart. */
function isRestartOutage({ cause }: Outage): boolean {
  return cause === "no-leader-yet" || cause === "catching-up";
}

function reject(error: RpcError): Decision {
  return { type: "reject", error };
}
