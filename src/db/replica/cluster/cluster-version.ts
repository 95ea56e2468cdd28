// The cluster version: the newest version that every member supports. An older member stops when it has to apply an
// unknown command, so nothing newer than the cluster version is written to the log. See docs/internals/replica.md on
// how to add a command.

import type { NodeId } from "../../../raft/index.ts";
import type { AuthState } from "../../auth/index.ts";
import { BARS_VERSION, KEY_LEASES_VERSION, putsOf, type Store } from "../../mvcc/index.ts";
import { IncompatibleError } from "../../wal/index.ts";
import type { MemberCommand } from "../commands/member-command.ts";

/**
 * The newest version that this binary supports, in the log and with its peers. Version 1 is that of the first release.
 */
export const NEWEST_VERSION = 7;

/** The cluster version that introduced each feature. */
export const VERSION_WITH = {
  versionCommand: 2,
  txnVisitLimit: 2,
  removedIds: 2,
  automaticPromotion: 2,
  auth: 3,
  /** Members report whether their own store is durable at an index. See snapshots/replay-window.ts. */
  storeProbes: 3,
  tokenKeyRotation: 4,
  nameOnlyPublish: 4,
  keyTtls: KEY_LEASES_VERSION,
  /** A revocation can forbid puts to reuse the lease's id for `barMs`. */
  barredLeaseIds: BARS_VERSION,
  /** The put options `grantSeconds` and `replacesLease`, which were introduced together with barred ids. */
  putLeaseOptions: BARS_VERSION,
  increments: 6,
  /** Members convert their stores to SQLite, which earlier releases cannot read. The log has no new commands. */
  sqliteStores: 7,
} as const;

/**
 * Adapts a command to a cluster version by omitting the fields that later versions added. Returns undefined if members
 * of that version cannot execute the command. This is the only place that maps commands and fields to versions.
 */
export function commandAt(version: number, requested: MemberCommand): MemberCommand | undefined {
  const omitsUser = version < VERSION_WITH.auth && requested.by !== undefined;
  const command = omitsUser ? { ...requested, by: undefined } : requested;
  if (version < VERSION_WITH.barredLeaseIds && command.type === "lease-revoke") {
    const { barMs: _barMs, timeMs: _timeMs, ...plain } = command;
    return plain;
  }
  if (version < VERSION_WITH.putLeaseOptions && (command.type === "put" || command.type === "txn")) {
    if (putsOf(command).some((put) => put.grantSeconds !== undefined || put.replacesLease === true)) return undefined;
  }
  // Commands carry the cluster time (`timeMs`) only since keys can have a TTL.
  if (version < VERSION_WITH.keyTtls && "timeMs" in command) return undefined;
  switch (command.type) {
    case "auth":
      if (command.change.type === "rotate-token-key" && version < VERSION_WITH.tokenKeyRotation) return undefined;
      return version >= VERSION_WITH.auth ? command : undefined;
    case "cluster-version":
      return version >= VERSION_WITH.versionCommand ? command : undefined;
    case "increment":
      return version >= VERSION_WITH.increments ? command : undefined;
    case "txn":
      // Older versions do not know the field `visitsMax`, so the command is rebuilt without it.
      return version >= VERSION_WITH.txnVisitLimit ? command : { type: command.type, request: command.request };
    default:
      return command;
  }
}

/**
 * Returns the initial version of a cluster that is restored from a backup: the oldest version that supports the
 * restored data. An older binary would not know keys with a TTL, or would ignore the users and accept every caller.
 */
export function versionFor(
  { isEnabled: isAuthEnabled }: Pick<AuthState, "isEnabled">,
  { keyLeases }: Pick<Store, "keyLeases">,
): number {
  if (keyLeases.size > 0) return VERSION_WITH.keyTtls;
  return isAuthEnabled ? VERSION_WITH.auth : 1;
}

/** Throws IncompatibleError if the cluster has a version that this binary doesn't support. */
export function requireSupported(version: number): void {
  if (version <= NEWEST_VERSION) return;
  throw new IncompatibleError(
    `the cluster has version ${version}, this program supports ${NEWEST_VERSION} at most; upgrade Keelson`,
  );
}

/** The versions that the peers reported when they connected. */
export class PeerVersions {
  private readonly versions = new Map<NodeId, number>();

  constructor(self: NodeId) {
    this.versions.set(self, NEWEST_VERSION);
  }

  set(peer: NodeId, version: number): void {
    this.versions.set(peer, version);
  }

  /** The newest version that all of these members support; 1 while one of them has not connected. */
  common(members: readonly NodeId[]): number {
    return Math.min(...members.map((member) => this.versions.get(member) ?? 1));
  }
}
