// The errors ("endings") with which a unary call can fail. The checkers use this table as an independent specification
// of each error's text, its status code, and whether the write may have been applied.
import type { RpcCode } from "../../client/index.ts";

export interface CallErrorSpec {
  readonly text: RegExp;
  readonly code: RpcCode;
  /**
   * The outcome of a write that fails with this error. "either" means that it depends on whether the request was sent.
   */
  readonly outcome: "not applied" | "unknown" | "either";
}

export const CALL_ERRORS = {
  // The client and its connection.
  "deadline exceeded": { text: /^context deadline exceeded$/, code: "deadline-exceeded", outcome: "unknown" },
  cancelled: { text: /^the call was aborted by its signal/, code: "cancelled", outcome: "either" },
  "client closed": { text: /^the client is closed/, code: "cancelled", outcome: "either" },
  "connection lost": outage(/^the connection was lost$/),
  "no member reached": refusal("unavailable", /^(no endpoint can be reached|the call timed out in the client's queue)/),

  // The member and its cluster.
  "timed out": outage(/request timed out$/),
  "timed out, with a likely cause": outage(/request timed out, possibly/),
  "no leader": refusal("unavailable", /^etcdserver: no leader$/),
  "member not ready": refusal("unavailable", /not capable/),
  "member is a learner": refusal("unavailable", /not supported for learner$/),
  "too many requests": refusal("resource-exhausted", /too many requests$/),
  "no space": refusal("resource-exhausted", /database space exceeded$/),
  "corrupt cluster": refusal("data-loss", /corrupt cluster$/),

  // The store.
  "request too large": refusal("invalid-argument", /request is too large/),
  "message too large": refusal("resource-exhausted", /message larger than max/),
  "revision compacted": refusal("out-of-range", /has been compacted$/),
  "future revision": refusal("out-of-range", /is a future revision$/),
  "key not found": refusal("invalid-argument", /key not found$/),
  "key not provided": refusal("invalid-argument", /key is not provided$/),
  "value provided": refusal("invalid-argument", /value is provided$/),
  "lease provided": refusal("invalid-argument", /lease is provided$/),
  "duplicate key": refusal("invalid-argument", /duplicate key given/),
  "too many operations": refusal("invalid-argument", /too many operations/),
  "lease not found": refusal("not-found", /requested lease not found$/),
  "lease exists": refusal("failed-precondition", /lease already exists$/),
  "TTL too large": refusal("out-of-range", /too large lease TTL$/),

  // Users and roles.
  "permission denied": refusal("permission-denied", /permission denied$/),
  "invalid token": refusal("unauthenticated", /invalid auth token$/),
  "not signed in": refusal("invalid-argument", /user name is empty$/),
  "wrong password": refusal("invalid-argument", /authentication failed/),
  "root is needed": refusal("invalid-argument", /invalid auth management$/),
  "user or role exists": refusal("failed-precondition", /name already exists$/),
  "user or role not found": refusal("failed-precondition", /name not found$/),
  "not granted": refusal("failed-precondition", /is not granted to/),

  // Membership changes and leadership transfers.
  "unhealthy cluster": refusal("unavailable", /unhealthy cluster$/),
  "member exists": refusal("failed-precondition", /(member ID|Peer URLs) already exist/),
  "member not found": refusal("not-found", /member not found$/),
  "promotion refused": refusal("failed-precondition", /can only promote a learner/),
  "member doesn't lead": refusal("failed-precondition", /^etcdserver: not leader$/),
  "bad transferee": refusal("failed-precondition", /bad leader transferee$/),

  // The Lock and Election services.
  "session expired": { text: /session is expired$/, code: "unknown", outcome: "either" },
  "candidate doesn't lead": refusal("unknown", /^election: not leader$/),
  "election without a leader": refusal("unknown", /^election: no leader$/),
} as const satisfies Record<string, CallErrorSpec>;

export type CallErrorName = keyof typeof CALL_ERRORS;

export const CALL_ERROR_NAMES = Object.keys(CALL_ERRORS) as readonly CallErrorName[];

/** Identifies an error by its message. Returns undefined if the table has no matching entry. */
export function findCallError({ message }: { readonly message: string }): CallErrorName | undefined {
  return CALL_ERROR_NAMES.find((name) => CALL_ERRORS[name].text.test(message));
}

function refusal(code: RpcCode, text: RegExp): CallErrorSpec {
  return { text, code, outcome: "not applied" };
}

function outage(text: RegExp): CallErrorSpec {
  return { text, code: "unavailable", outcome: "unknown" };
}
