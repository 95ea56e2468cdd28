// Warnings about settings that are valid, but usually a mistake: the member starts, yet not as part of the intended
// cluster.
import type { ClusterMember } from "../db/replica/index.ts";
import type { ServerConfig } from "./config/server-config.ts";
import type { ParsedUrl } from "./config/values.ts";
import type { MemberIdentity } from "./identity/index.ts";
import { isLocalhost, unreachableUrls } from "./ports/reachability.ts";

/**
 * Warnings for a member with an empty data directory. They depend on the settings only, so they can be logged before it
 * waits for peers.
 */
export function firstStartWarnings(config: ServerConfig): readonly string[] {
  return [...loopbackWarnings(config, config.initialAdvertisePeerUrls), ...missingJoinFlags(config)];
}

/** The warnings that `firstStartWarnings` and `restartWarnings` both return, whatever the data directory contains. */
export function settingsWarnings(config: ServerConfig): readonly string[] {
  return loopbackWarnings(config, []);
}

type Identity = Pick<MemberIdentity, "memberId" | "firstMembers" | "foundMembers">;

/** The cluster that a member's data records. */
export interface RecordedCluster {
  /** The peer URLs of this member, and of all others. */
  readonly ownUrls: readonly string[];
  readonly otherUrls: readonly string[];
  /** Whether the cluster was bootstrapped with only this member, and has no other member now. */
  readonly beganAndIsAlone: boolean;
}

export function recordedCluster(
  identity: Identity,
  members: readonly Pick<ClusterMember, "id" | "peerUrls">[],
): RecordedCluster {
  // A restored member has no member list until it applies its first entries.
  const known = members.length > 0 ? members : [...identity.firstMembers, ...identity.foundMembers];
  return {
    ownUrls: known.find(({ id }) => id === identity.memberId)?.peerUrls ?? [],
    otherUrls: known.flatMap(({ id, peerUrls }) => (id === identity.memberId ? [] : peerUrls)),
    beganAndIsAlone: identity.firstMembers.length === 1 && known.length === 1,
  };
}

/**
 * Warnings for a member that has data. Its peer URLs are those that the cluster has recorded; the flags no longer
 * count.
 */
export function restartWarnings(
  config: ServerConfig,
  identity: Identity,
  members: readonly ClusterMember[],
): readonly string[] {
  const { ownUrls, beganAndIsAlone } = recordedCluster(identity, members);
  return [...loopbackWarnings(config, ownUrls), ...(beganAndIsAlone ? ignoredJoinFlags(config) : [])];
}

function loopbackWarnings(config: ServerConfig, peerUrls: readonly string[]): readonly string[] {
  const kinds = [
    { flag: "--listen-peer-urls", listening: config.listenPeerUrls, advertised: peerUrls },
    { flag: "--listen-client-urls", listening: config.listenClientUrls, advertised: config.advertiseClientUrls },
  ];
  return kinds.flatMap(({ flag, listening, advertised }) => {
    const unreachable = unreachableUrls(listening, advertised);
    if (unreachable.length === 0 || listening.length === 0) return []; // an embedded member needs no port
    return `this member advertises ${unreachable.join(",")}, but listens only on ${urlsOf(listening)}; add its address to ${flag}, unless a proxy forwards the connections`;
  });
}

/**
 * The member expects peers on other machines but knows of none, as when the variables that `member add` prints were not
 * exported.
 */
function missingJoinFlags(config: ServerConfig): readonly string[] {
  const isAlone = config.initialClusterState !== "existing" && config.initialCluster.length === 1;
  const expectsPeers = config.listenPeerUrls.some(({ url }) => !isLocalhost(url));
  if (!isAlone || !expectsPeers || !config.initialAdvertisePeerUrls.every(isLocalhost)) return [];
  return [
    `starting a new single-member cluster: this member listens for peers on ${urlsOf(config.listenPeerUrls)}, but --initial-cluster names no other member. ${howToJoin(config)}`,
  ];
}

/**
 * Warns about a retry after `missingJoinFlags`: the flags are now correct, but the data directory contains the cluster
 * that the first attempt created.
 */
function ignoredJoinFlags(config: ServerConfig): readonly string[] {
  // With `auto`, the other members join this one.
  if (config.initialCluster.length === 1 || config.initialClusterState === "auto") return [];
  return [`--initial-cluster is ignored: the data directory holds a single-member cluster. ${howToJoin(config)}`];
}

function howToJoin({ dataDir }: ServerConfig): string {
  return `To join another cluster instead, stop this member, move its data out of ${dataDir}, and start it with the flags that keelson member add prints`;
}

function urlsOf(endpoints: readonly ParsedUrl[]): string {
  return endpoints.map(({ url }) => url).join(",");
}
