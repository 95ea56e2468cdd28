// The cluster version: the newest version that every member supports. An older member stops at a command that it
// doesn't know, so nothing newer than the cluster version is written to the log. See docs/internals/replica.md on how to add a
// command.

import type { NodeId } from "../../../raft/index.ts";
import type { AuthState } from "../../auth/index.ts";
import { BARS_VERSION, KEY_LEASES_VERSION, putsOf, type Store } from "../../mvcc/index.ts";
import { IncompatibleError } from "../../wal/index.ts";
import type { MemberCommand } from "../commands/member-command.ts";

/**
 * The newest version that this binary supports, in the log and with its peers. Version 1 is that of the first release.
 */
export const NEWEST_VERSION = 6;

/**
 * The command as members of `version` know it, without later fields; undefined if they don't know it. This is the only
 * place that says which version introduced what.
 */
export function commandAt(version: number, signed: MemberCommand): MemberCommand | undefined {
  const command = version < 3 && signed.by !== undefined ? { ...signed, by: undefined } : signed;
  if (version < BARS_VERSION && command.type === "lease-revoke") {
    const { barMs: _barMs, timeMs: _timeMs, ...plain } = command;
    return plain;
  }
  if (version < BARS_VERSION && (command.type === "put" || command.type === "txn")) {
    if (putsOf(command).some((put) => put.grantSeconds !== undefined || put.replacesLease === true)) return undefined;
  }
  if (version < KEY_LEASES_VERSION && "timeMs" in command) return undefined;
  switch (command.type) {
    case "auth":
      return version >= (command.change.type === "rotate-token-key" ? 4 : 3) ? command : undefined;
    case "cluster-version":
      return version >= 2 ? command : undefined;
    case "increment":
      return version >= 6 ? command : undefined;
    case "txn":
      return version >= 2 ? command : { type: command.type, request: command.request };
    default:
      return command;
  }
}

/**
 * The initial version of a cluster that is restored from a backup. With authentication it is 3: an older binary doesn't
 * know users, and would accept every caller. Nor would it know key leases.
 */
export function versionFor(
  { isEnabled }: Pick<AuthState, "isEnabled">,
  { keyLeases }: Pick<Store, "keyLeases">,
): number {
  if (keyLeases.size > 0) return KEY_LEASES_VERSION;
  return isEnabled ? 3 : 1;
}

/** Throws IncompatibleError if the cluster has a version that this binary doesn't support. */
export function requireSupported(version: number): void {
  if (version <= NEWEST_VERSION) return;
  throw new IncompatibleError(
    `the cluster has version ${version}, this program supports ${NEWEST_VERSION} at most; start a newer one`,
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
