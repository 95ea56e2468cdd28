// Determines the identity (cluster id and member id) of a member with an empty data directory, for
// --initial-cluster-state=new and existing. The "first members" are those that a cluster is bootstrapped with.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import { deriveClusterId, deriveMemberId, idText } from "../../db/member/index.ts";
import type { ClusterMember } from "../../db/replica/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { InitialMember } from "../config/values.ts";
import { clusterOriginOf, dataLayout, type MemberIdentity, requireUnused, unstartedMember } from "../identity/index.ts";
import { type AskPeers, areSameAddresses, type RemoteMember, type Resolve } from "../peers/index.ts";
import { dataLossError, laggingPeerError } from "./data-loss.ts";
import type { FirstMember } from "./first-start.ts";

const JOIN_ATTEMPTS_MAX = 4;

interface BootstrapPorts {
  readonly ask: AskPeers;
  /** `files` and `resolve` default to the real file system and DNS. */
  readonly files?: FileSystem;
  readonly resolve?: Resolve | undefined;
}

/**
 * Returns the member's identity without persisting it. In a new cluster it is provisional until awaitFirstStart has
 * confirmed it. Throws ServerConfigError if the directory has other files, or if the flags fit neither a new cluster
 * nor the existing one. The caller must have locked the directory.
 */
export async function bootstrap(config: StartConfig, { ask, files, resolve }: BootstrapPorts): Promise<MemberIdentity> {
  requireUnused(config, dataLayout(config), files);
  await requireSelf(config, resolve);
  return config.initialClusterState === "new" ? firstIdentity(config) : await join(config, { ask, resolve });
}

/** This member's entry in --initial-cluster. */
function ownEntry({ name, initialCluster }: StartConfig): InitialMember {
  const own = initialCluster.find((member) => member.name === name);
  if (own !== undefined) return own;
  const names = initialCluster.map((member) => member.name).join(", ");
  throw new ServerConfigError(
    `--initial-cluster lists the members ${names}; add this member, whose --name is "${name}"`,
  );
}

/** Checks that this member is in the initial cluster, with the URLs that it advertises. Throws ServerConfigError. */
export async function requireSelf(config: StartConfig, resolve?: Resolve): Promise<void> {
  const { peerUrls } = ownEntry(config);
  const advertised = config.initialAdvertisePeerUrls;
  if (await areSameAddresses(peerUrls, advertised, { resolve })) return;
  throw new ServerConfigError(
    `--initial-cluster has ${peerUrls.join(",")} for ${config.name}, but --initial-advertise-peer-urls is ${advertised.join(",")}; they must be equal`,
  );
}

/**
 * Validates --initial-cluster for `auto`, where the list needn't include this member. Throws ServerConfigError if an
 * entry (a "seed") matches this member's name but not its URLs, or the reverse.
 */
export async function requireOwnSeed(config: StartConfig, resolve: Resolve | undefined): Promise<void> {
  const { name, initialCluster, initialAdvertisePeerUrls: own } = config;
  const other = initialCluster.find((seed) => seed.name !== name && seed.peerUrls.some((url) => own.includes(url)));
  if (other !== undefined)
    throw new ServerConfigError(
      `--initial-cluster assigns this member's peer URL to "${other.name}", but --name is "${name}"; correct --name or --initial-advertise-peer-urls`,
    );
  if (initialCluster.some((seed) => seed.name === name)) await requireSelf(config, resolve);
}

/**
 * Derives the identity of a first member from its flags. `backup` is the hash of the backup that the cluster is
 * restored from, if any.
 */
export function firstIdentity(config: StartConfig, backup?: string): MemberIdentity {
  const firstMembers = firstMembersOf(config).map(unstartedMember);
  const ids = firstMembers.map(({ id }) => id);
  return {
    clusterId: deriveClusterId(ids, backup),
    // Use the URLs as --initial-cluster spells them, so that the other members derive the same id.
    memberId: deriveMemberId(ownEntry(config).peerUrls, config.initialClusterToken),
    firstMembers,
    foundMembers: [],
    logCreated: false,
    removed: false,
    ...(backup !== undefined && { backup }),
  };
}

/** The members of --initial-cluster, with the ids that they have in a new cluster. */
export function firstMembersOf({ initialCluster, initialClusterToken }: StartConfig): readonly FirstMember[] {
  return initialCluster.map(({ name, peerUrls }) => ({
    id: deriveMemberId(peerUrls, initialClusterToken),
    name,
    peerUrls,
  }));
}

/** Queries the other first members, and returns the reports of those that respond. */
export function askOthers({ memberId, firstMembers }: MemberIdentity, ask: AskPeers): ReturnType<AskPeers> {
  return ask(firstMembers.filter(({ id }) => id !== memberId).flatMap(({ peerUrls }) => peerUrls));
}

/**
 * Queries the peers, and retries while none responds. A lost packet or a busy peer can make an attempt time out after 2
 * s, whereas a refused connection fails immediately.
 */
async function askWithRetries(peerUrls: readonly string[], ask: AskPeers): ReturnType<AskPeers> {
  for (let attempt = 1; ; attempt++) {
    const answers = await ask(peerUrls);
    if (answers.length > 0 || attempt === JOIN_ATTEMPTS_MAX) return answers;
  }
}

/** Fetches the identity that `member add` has assigned to this member's peer URLs in a running cluster. */
async function join(config: StartConfig, { ask, resolve }: BootstrapPorts): Promise<MemberIdentity> {
  const own = config.initialAdvertisePeerUrls;
  const others = config.initialCluster.filter(({ name }) => name !== config.name).flatMap(({ peerUrls }) => peerUrls);
  if (others.length === 0)
    throw new ServerConfigError(
      "--initial-cluster-state=existing needs --initial-cluster with the existing members and this one",
    );
  // Ignore "blank" peers, which have no log yet, and so don't know the current membership.
  const answers = (await askWithRetries(others, ask)).filter(({ isBlank }) => isBlank !== true);
  const [first] = answers;
  if (first === undefined)
    throw new ServerConfigError(
      `cannot fetch cluster info from peer urls: no response from ${others.join(", ")}; with --initial-cluster-state=existing, at least one other member must be running`,
    );
  const found = (await Promise.all(answers.map((remote) => findSelf(remote, own, resolve)))).flat();
  // An entry with client URLs shows that this member has run before. Prefer it, because a lagging peer may not know
  // that yet, or may not list this member at all.
  const self = found.find(({ entry }) => entry.clientUrls.length > 0) ?? found[0];
  if (self === undefined)
    throw new ServerConfigError(
      `cluster ${idText(first.clusterId)} has no member with the peer URLs ${own.join(",")}; add this member first with keelson member add`,
    );
  const { remote, entry } = self;
  if (entry.clientUrls.length > 0) {
    const ids = { memberId: entry.id, clusterId: remote.clusterId };
    const disagrees = (other: typeof self): boolean =>
      other.remote !== remote && other.remote.clusterId === remote.clusterId && other.entry.id !== entry.id;
    const disagreeing = found.find(disagrees);
    throw disagreeing === undefined ? dataLossError(ids, "published") : laggingPeerError(ids, disagreeing.entry.id);
  }
  const foundMembers = remote.members.map(unstartedMember);
  return {
    clusterId: remote.clusterId,
    memberId: entry.id,
    firstMembers: [],
    foundMembers,
    logCreated: false,
    removed: false,
    catchingUp: true,
    ...clusterOriginOf(remote),
  };
}

/** Returns the entries of a peer's member list whose peer URLs resolve to this member's addresses. */
async function findSelf(
  remote: RemoteMember,
  own: readonly string[],
  resolve: Resolve | undefined,
): Promise<readonly { readonly remote: RemoteMember; readonly entry: ClusterMember }[]> {
  const isOwn = await Promise.all(remote.members.map(({ peerUrls }) => areSameAddresses(peerUrls, own, { resolve })));
  return remote.members.filter((_, at) => isOwn[at]).map((entry) => ({ remote, entry }));
}
