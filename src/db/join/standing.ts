// The standing of a starting member: what its directory and its flags allow, before it has asked any peer.
//
// The marks of the identity decide first. A member that may restart then opens its files, and the members that those
// record decide whether it has moved.
import { sharesUrl } from "./peer.ts";
import type { Unfitness } from "./repair.ts";

/** The part of a member's identity that decides. server/identity/identity-file.ts describes the fields. */
export interface Marks {
  readonly removed: boolean;
  readonly unfit?: Unfitness | undefined;
  readonly forked?: true | undefined;
  readonly forced?: boolean | undefined;
  readonly forcing?: true | undefined;
  readonly isRelocating?: true | undefined;
  readonly peerUrls?: readonly string[] | undefined;
}

interface Flags {
  readonly initialClusterState: "new" | "existing" | "auto";
  readonly forceNewCluster: boolean;
  readonly initialAdvertisePeerUrls: readonly string[];
  readonly initialCluster: readonly unknown[];
  /** A member that was alone may become a seed of several. */
  readonly growsFromOne?: boolean | undefined;
}

/** The member's place according to its log and its store. */
interface Recorded {
  readonly ownUrls: readonly string[];
  /** The cluster began with this member, and has no other now. */
  readonly beganAndIsAlone: boolean;
}

export type Standing =
  /** It becomes the only member of a new epoch. */
  | "forcing"
  /** It never votes again under its id. With `auto`, it joins under another. */
  | "removed"
  /** A leader has contradicted its committed log. It may hold the only copy of some writes, so a person must decide. */
  | "forked"
  /** Its leader has found that it must be replaced. Only `auto` can do that. */
  | "unfit"
  /** It opens its files. */
  | "restart";

export function standingOf(marks: Marks, flags: Flags): Standing {
  if (marks.removed) return "removed";
  // The flag applies only once: it may remain in a service's settings.
  if (marks.forcing === true || (flags.forceNewCluster && marks.forced !== true)) return "forcing";
  if (marks.forked) return "forked";
  return marks.unfit !== undefined && flags.initialClusterState === "auto" ? "unfit" : "restart";
}

/**
 * The standing of a member that may restart, once its files are open. "growing": it was alone, and must first find the
 * other seeds empty; one that is relocating has done so. "moved": see move.ts.
 */
export function standingWithData(marks: Marks, flags: Flags, recorded: Recorded): "growing" | "moved" | "restart" {
  const maySeedOthers = flags.initialClusterState === "auto" && flags.growsFromOne && flags.initialCluster.length > 1;
  if (maySeedOthers && recorded.beganAndIsAlone && !marks.isRelocating) return "growing";
  return hasMoved(marks, flags, recorded) ? "moved" : "restart";
}

/**
 * Whether the peer URLs in the flags are neither those of the last start nor those in the member's files. So stale flags
 * and NAT are no move.
 */
export function hasMoved(
  { peerUrls: last }: Marks,
  { initialAdvertisePeerUrls: peerUrls }: Flags,
  { ownUrls }: Pick<Recorded, "ownUrls">,
): boolean {
  if (last === undefined || last.join() === peerUrls.join()) return false;
  return !sharesUrl({ peerUrls: [...last, ...ownUrls] }, { peerUrls });
}
