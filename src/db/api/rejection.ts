// How a member that cannot serve a call makes its client fail over to another member.
//
// The error texts are part of the protocol. Clients decide by the exact text whether to retry, and at which member.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { BoundMethod, Call } from "./service.ts";

type CallHeaders = Pick<Call, "metadata">;

export const NO_LEADER = ["unavailable", "etcdserver: no leader"] as const;
/** All releases of Keelson's client retry any call after this error, at another member if they know one. */
export const NOT_CAPABLE = ["unavailable", "etcdserver: not capable"] as const;
/**
 * No etcd server sends this text. etcd's Go client takes it for an error of its own load balancer, concludes that the
 * request was never sent, and retries even a write. That works with the clients of etcd 3.4 to 3.6.
 */
export const NO_CONNECTION = ["unavailable", "there is no connection available"] as const;

/** The unary methods that change nothing, and that a client calls to diagnose a member. */
const READS: readonly string[] = ["Range", "Status", "MemberList", "Authenticate"];

/** The JSON gateway closes the connection instead of sending this error. */
export class DisconnectError extends RpcError {}

/** NOT_CAPABLE with its reason in a gRPC trailer, which older releases of Keelson's client ignore. */
export class NotCapableError extends RpcError {
  readonly reason: string;

  constructor(reason: string) {
    super(...NOT_CAPABLE);
    this.reason = reason;
  }
}

/** A write was not proposed, because this member is being removed from its cluster. */
export class MemberRemovedError extends RpcError {
  constructor() {
    super(...NO_LEADER);
  }
}

/**
 * Returns the error that makes the caller use another member. Clients retry even a write after it, so use it only for a
 * call whose handler has not started, or for a stream that writes nothing.
 *
 * Keelson's client and etcd's Go client retry a write only after an exact text, so their writes get no `reason` in the
 * message. Patroni changes its member only after a connection error.
 */
export function failoverError(
  call: CallHeaders,
  { kind, name }: Pick<BoundMethod, "kind" | "name">,
  { reason, reasonInTrailer = false }: { readonly reason: string | undefined; readonly reasonInTrailer?: boolean },
): RpcError {
  const isRead = kind !== "unary" || READS.includes(name);
  if (isFromPatroni(call)) return new DisconnectError(...NOT_CAPABLE);
  if (isFromGoClient(call) && (!isRead || reason === undefined)) return new RpcError(...NO_CONNECTION);
  if (reason === undefined)
    return isFromKeelson(call) && kind === "unary" ? new RpcError(...NOT_CAPABLE) : new RpcError(...NO_LEADER);
  const [code, notCapable] = NOT_CAPABLE;
  if (!isFromKeelson(call)) return new RpcError(code, `etcdserver: ${reason}`);
  if (isRead) return new RpcError(code, `${notCapable}: ${reason}`);
  return reasonInTrailer ? new NotCapableError(reason) : new RpcError(code, notCapable);
}

/** Whether the client has asked to be rejected by a member that has no leader. */
export function requiresLeader(call: CallHeaders): boolean {
  return call.metadata("hasleader") === "true";
}

export function isFromKeelson(call: CallHeaders): boolean {
  return call.metadata("user-agent") === "keelson";
}

export function isFromGoClient(call: CallHeaders): boolean {
  return call.metadata("client-api-version") !== undefined;
}

export function isFromPatroni(call: CallHeaders): boolean {
  return call.metadata("user-agent")?.startsWith("Patroni/") === true;
}
