// The errors with which a member rejects a call that it cannot serve, in the form that each client understands.
//
// The error texts are part of the protocol. Clients decide by the exact text whether to retry, and at which member.
import { unreachable } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { ClientProfile } from "./client-profile.ts";
import type { MethodProperties } from "./methods.ts";

/** etcd's Go client and jetcd close a watch permanently after this error. */
const NO_LEADER = ["unavailable", "etcdserver: no leader"] as const;
/** All releases of Keelson's client retry any call after this error, at another member if they know one. */
const NOT_CAPABLE = ["unavailable", "etcdserver: not capable"] as const;
/**
 * No etcd server sends this text. etcd's Go client treats it as an error of its own load balancer, concludes that the
 * request was never sent, and retries even a write. That works with the clients of etcd 3.4 to 3.7.
 */
export const NO_CONNECTION = ["unavailable", "there is no connection available"] as const;
const LEARNER_TEXT = "etcdserver: rpc not supported for learner";

/** The JSON gateway closes the connection instead of sending this error. */
export class DisconnectError extends RpcError {}

/** NOT_CAPABLE with its reason in a gRPC trailer. */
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
 * Returns the error that makes the client use another member. Clients retry even a write after it, so use it only for a
 * call whose handler has not started, or for a stream that writes nothing. The message includes `reason` unless the
 * client needs an exact text.
 */
export function failoverError(
  client: ClientProfile,
  { kind, retry }: MethodProperties,
  { reason, reasonInTrailer = false }: { readonly reason: string | undefined; readonly reasonInTrailer?: boolean },
): RpcError {
  const [code, notCapable] = NOT_CAPABLE;
  switch (client.kind) {
    case "patroni": // before 4.1, it switches members only after a connection error
      return new DisconnectError(...NOT_CAPABLE);
    case "go": {
      // Before 3.4.28, the client retries Authenticate at the same endpoint, and moves on only after a final error.
      const needsExactText = retry === "write" || (retry === "authentication" && client.since !== "3.4");
      if (needsExactText || reason === undefined) return new RpcError(...NO_CONNECTION);
      return new RpcError(code, `etcdserver: ${reason}`);
    }
    case "keelson":
      if (reason === undefined) return kind === "unary" ? new RpcError(...NOT_CAPABLE) : new RpcError(...NO_LEADER);
      if (retry !== "write") return new RpcError(code, `${notCapable}: ${reason}`);
      return reasonInTrailer ? new NotCapableError(reason) : new RpcError(...NOT_CAPABLE);
    case "other":
      if (reason !== undefined) return new RpcError(code, `etcdserver: ${reason}`);
      return retry === "watch" ? new RpcError(...NOT_CAPABLE) : new RpcError(...NO_LEADER);
    default:
      return unreachable(client);
  }
}

/** Returns the error of a member that serves no calls yet (see Member.isCatchingUp). */
export function firstCatchUpError(client: ClientProfile, { hasLeader }: { readonly hasLeader: boolean }): RpcError {
  if (client.kind === "go") return new RpcError(...NO_CONNECTION);
  if (client.kind === "patroni") return new DisconnectError("unavailable", LEARNER_TEXT);
  if (client.kind === "other") return new RpcError("unavailable", LEARNER_TEXT);
  // Keelson's client would treat `LEARNER_TEXT` as final if it has only one endpoint.
  return client.requiresLeader && !hasLeader ? new RpcError(...NO_LEADER) : new RpcError(...NOT_CAPABLE);
}

/**
 * The Go client retries a learner's error only if it has the code of the client's own release, which changed in 3.6.
 * Streams keep the old code, because the new one would end a watch.
 */
export function learnerError(client: ClientProfile, { kind }: MethodProperties): RpcError {
  const needsNewCode = client.kind === "go" && client.since === "3.6" && kind === "unary";
  return new RpcError(needsNewCode ? "failed-precondition" : "unavailable", LEARNER_TEXT);
}

/**
 * etcd responds to no call before its first leader, so the Go client's watches survive a restart of all members. Here,
 * a longer text has the same effect: the client abandons a stream only after the exact text of NO_LEADER.
 */
export function noLeaderError(client: ClientProfile, { hasHadLeader }: { readonly hasHadLeader: boolean }): RpcError {
  const [code, text] = NO_LEADER;
  return new RpcError(code, client.kind === "go" && !hasHadLeader ? `${text} since this member started` : text);
}
