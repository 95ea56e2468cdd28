// The steps before --force-new-cluster changes the log: the refusal beside a living cluster, and the new epoch.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import { livingPeers } from "../../db/join/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";
import { dataLayout, drawId, type MemberIdentity, writeIdentity } from "../identity/index.ts";
import type { PeerAccess } from "../peers/index.ts";
import { askKnownPeers } from "./known-peers.ts";

interface ForceParts {
  readonly identity: MemberIdentity;
  readonly recorded: RecordedMembership;
  readonly access: PeerAccess & { readonly runtime: Runtime };
  readonly files: FileSystem;
}

/**
 * Writes the identity of a new epoch, and returns it. From then on every start completes the forcing, so a forced log
 * never meets a peer in the old epoch. Throws ServerConfigError if the cluster is alive.
 */
export async function beginForcing(config: StartConfig, parts: ForceParts): Promise<MemberIdentity> {
  const { identity, recorded, access, files } = parts;
  if (identity.forcing === true) return identity;
  if (config.forceDespiteLeader !== true) await requireLost(config, parts);
  const { memberId: id, peerUrls: last } = identity;
  const epoch = drawId(access.runtime);
  const from = recorded.members.find((member) => member.id === id)?.peerUrls ?? [];
  const to = config.initialAdvertisePeerUrls;
  // The members that join it must call the new address.
  const hasMoved = last !== undefined && last.join() !== to.join() && from.join() !== to.join();
  const isRelocating = (config.initialClusterState === "auto" && hasMoved) || identity.isRelocating === true;
  const forced: MemberIdentity = {
    ...identity,
    epoch,
    forcing: true,
    relocation: isRelocating ? [{ id, moveId: epoch, from, to }] : undefined,
    isRelocating: isRelocating || undefined,
  };
  writeIdentity(dataLayout(config).identity, forced, files);
  return forced;
}

async function requireLost(config: StartConfig, { identity, recorded, access }: ForceParts): Promise<void> {
  const answers = await askKnownPeers(config, { identity, members: recorded.members, access });
  const living = livingPeers({ ...identity, voters: recorded.voters }, answers);
  if (living.length === 0) return;
  throw new ServerConfigError(
    `--force-new-cluster is refused: the cluster is running at ${living.map(({ peerUrls }) => peerUrls.join()).join(", ")}, and may have newer data; nothing was changed. Remove the flag to rejoin it. To begin a second cluster from this directory, add --force-new-cluster-despite-leader`,
  );
}
