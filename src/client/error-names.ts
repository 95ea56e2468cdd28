// Symbolic names for the errors that members send. Many errors share a status code, so only the message identifies an
// error on the wire. Use these names instead of repeating the messages in other files.
import {
  COUNTER_OVERFLOW,
  NOT_A_COUNTER,
  type RpcCode,
  RpcError,
  UNSUPPORTED_BY_MEMBERS,
  WAS_APPLIED,
} from "../protocol/etcd/index.ts";

/** The status code and message of each error in etcd's api/v3rpc/rpctypes, without the "etcdserver: " prefix. */
const ETCD_ERRORS = {
  "empty-key": ["invalid-argument", "key is not provided"],
  "key-not-found": ["invalid-argument", "key not found"],
  "value-provided": ["invalid-argument", "value is provided"],
  "lease-provided": ["invalid-argument", "lease is provided"],
  "too-many-operations": ["invalid-argument", "too many operations in txn request"],
  "duplicate-key": ["invalid-argument", "duplicate key given in txn request"],
  "invalid-sort": ["invalid-argument", "invalid sort option"],
  "request-too-large": ["invalid-argument", "request is too large"],
  "invalid-member-urls": ["invalid-argument", "given member URLs are invalid"],
  "empty-user": ["invalid-argument", "user name is empty"],
  "empty-role": ["invalid-argument", "role name is empty"],
  "wrong-password": ["invalid-argument", "authentication failed, invalid user ID or password"],
  "invalid-auth-management": ["invalid-argument", "invalid auth management"],
  "old-auth-revision": ["invalid-argument", "revision of auth store is old"],
  "lease-not-found": ["not-found", "requested lease not found"],
  "member-not-found": ["not-found", "member not found"],
  "permission-denied": ["permission-denied", "permission denied"],
  "no-space": ["resource-exhausted", "mvcc: database space exceeded"],
  "too-many-requests": ["resource-exhausted", "too many requests"],
  "lease-exists": ["failed-precondition", "lease already exists"],
  "member-exists": ["failed-precondition", "member ID already exist"],
  "peer-url-exists": ["failed-precondition", "Peer URLs already exists"],
  "too-few-started": ["failed-precondition", "re-configuration failed due to not enough started members"],
  "not-learner": ["failed-precondition", "can only promote a learner member"],
  "learner-not-ready": ["failed-precondition", "can only promote a learner member which is in sync with leader"],
  "too-many-learners": ["failed-precondition", "too many learner members in cluster"],
  "no-root-user": ["failed-precondition", "root user does not exist"],
  "no-root-role": ["failed-precondition", "root user does not have root role"],
  "user-exists": ["failed-precondition", "user name already exists"],
  "user-not-found": ["failed-precondition", "user name not found"],
  "role-exists": ["failed-precondition", "role name already exists"],
  "role-not-found": ["failed-precondition", "role name not found"],
  "role-not-granted": ["failed-precondition", "role is not granted to the user"],
  "permission-not-granted": ["failed-precondition", "permission is not granted to the role"],
  "auth-not-enabled": ["failed-precondition", "authentication is not enabled"],
  "not-leader": ["failed-precondition", "not leader"],
  "bad-transferee": ["failed-precondition", "bad leader transferee"],
  compacted: ["out-of-range", "mvcc: required revision has been compacted"],
  "future-revision": ["out-of-range", "mvcc: required revision is a future revision"],
  "ttl-too-large": ["out-of-range", "too large lease TTL"],
  "no-leader": ["unavailable", "no leader"],
  "leader-changed": ["unavailable", "leader changed"],
  "not-capable": ["unavailable", "not capable"],
  stopped: ["unavailable", "server stopped"],
  timeout: ["unavailable", "request timed out"],
  "timeout-leader-failed": ["unavailable", "request timed out, possibly due to previous leader failure"],
  "timeout-connection-lost": ["unavailable", "request timed out, possibly due to connection lost"],
  "timeout-not-applied": ["unavailable", "request timed out, waiting for the applied index took too long"],
  unhealthy: ["unavailable", "unhealthy cluster"],
  learner: ["unavailable", "rpc not supported for learner"],
  corrupt: ["data-loss", "corrupt cluster"],
  "invalid-token": ["unauthenticated", "invalid auth token"],
} as const satisfies Record<string, readonly [code: RpcCode, text: string]>;

/** Errors that are recognized by the start of their message, as pairs of name and prefix. */
const PREFIXES = [
  ["applied", WAS_APPLIED],
  ["not-capable", "etcdserver: not capable: "], // the error from ETCD_ERRORS, followed by a reason
  ["unsupported-by-members", UNSUPPORTED_BY_MEMBERS],
  ["not-a-counter", NOT_A_COUNTER],
  ["counter-overflow", COUNTER_OVERFLOW],
  ["message-too-large", "grpc: received message larger than max"],
] as const;

/** Matches Keelson's error for a request that is nested too deeply to decode. Such a request was not applied. */
const TOO_DEEP = /^grpc: error unmarshalling request: .*nested too deeply$/;

type EtcdErrorName = keyof typeof ETCD_ERRORS;
export type ErrorName = EtcdErrorName | (typeof PREFIXES)[number][0] | "nested-too-deeply";

const NAME_BY_TEXT = new Map((Object.keys(ETCD_ERRORS) as EtcdErrorName[]).map((name) => [etcdTextOf(name), name]));

/** Returns the symbolic name of a known RpcError, or undefined for any other error. */
export function errorNameOf(error: unknown): ErrorName | undefined {
  if (!(error instanceof RpcError)) return undefined;
  const { message } = error;
  if (TOO_DEEP.test(message)) return "nested-too-deeply";
  const exactMatch = NAME_BY_TEXT.get(message);
  if (exactMatch !== undefined) return exactMatch;
  for (const [name, prefix] of PREFIXES) {
    if (message.startsWith(prefix)) return name;
  }
  return undefined;
}

export function etcdTextOf(name: EtcdErrorName): string {
  const [, text] = ETCD_ERRORS[name];
  return `etcdserver: ${text}`;
}

/**
 * Returns the status code that belongs to an etcd error message, or undefined if the message is not known. etcd's gRPC
 * proxy forwards these messages, but replaces their code with UNKNOWN.
 */
export function etcdCodeOf(text: string): RpcCode | undefined {
  const name = NAME_BY_TEXT.get(text);
  if (name === undefined) return undefined;
  const [code] = ETCD_ERRORS[name];
  return code;
}
