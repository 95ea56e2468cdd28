// The settings of a member's API.

import type { JwtOptions } from "./access/jwt.ts";
import type { TokenExpiry } from "./access/token-expiry.ts";
import type { ApiHost } from "./host.ts";

/** Limits and intervals; etcd's values by default. Durations in ms. */
export interface ApiOptions {
  /** Requests that would produce a larger log entry are rejected (--max-request-bytes). */
  readonly requestBytesMax: number;
  /** The maximum number of operations in each list of a transaction (--max-txn-ops). */
  readonly txnOperationsMax: number;
  /** The minimum lease TTL. Shorter TTLs are raised to this value; see the function leaseTtlSecondsMin. */
  readonly leaseTtlSecondsMin: number;
  /** The interval of progress notifications for idle watchers that request them (--watch-progress-notify-interval). */
  readonly progressNotifyMs: number;
  /** Streams that require a leader end after this long without one. */
  readonly streamsWithoutLeaderMs: number;
  /** The cost of password hashes (--bcrypt-cost). Each increment doubles the time of a hash. */
  readonly bcryptCost: number;
  /** JWT settings. If undefined, tokens are signed with the cluster's token key instead (tokens.ts). */
  readonly jwt?: JwtOptions | undefined;
  /** Idle expiry for non-JWT tokens. If undefined, they never expire. */
  readonly tokenExpiry?: TokenExpiry | undefined;
}

/** The options, and the host, as the services receive them. */
export interface ApiContext extends ApiOptions {
  readonly host: ApiHost;
}

/** A message may exceed `requestBytesMax` by this much. Longer messages aren't read. */
export const OVERHEAD_BYTES = 524_288;

const PROGRESS_NOTIFY_MS_MIN = 100;

/** etcd's shortest TTL: one and a half election timeouts, in whole seconds. */
function leaseTtlSecondsMin(electionTimeoutMs: number): number {
  return Math.ceil((1.5 * electionTimeoutMs) / 1000);
}

export function apiOptions(options: Partial<ApiOptions> & { readonly electionTimeoutMs?: number } = {}): ApiOptions {
  const { electionTimeoutMs = 1000, ...overrides } = options;
  const { progressNotifyMs = 600_000 } = overrides;
  return {
    requestBytesMax: 1_572_864,
    txnOperationsMax: 128,
    bcryptCost: 10,
    leaseTtlSecondsMin: leaseTtlSecondsMin(electionTimeoutMs),
    streamsWithoutLeaderMs: 3 * electionTimeoutMs,
    ...overrides,
    progressNotifyMs: Math.max(progressNotifyMs, PROGRESS_NOTIFY_MS_MIN),
  };
}
