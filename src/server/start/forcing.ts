// The steps before --force-new-cluster changes the log: check that the old cluster is really down, and choose a new
// epoch, which keeps the old members from connecting (db/join/epoch.ts).

import type { Runtime } from "../../db/adapters/peers/index.ts";
import { hasMoved, livingPeers, sharesUrl } from "../../db/join/index.ts";
import { type EventLog, idText } from "../../db/member/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";
import { type MemberIdentity, type MemberRecord, randomId64 } from "../identity/index.ts";
import type { PeerAccess } from "../peers/index.ts";
import { askKnownPeers } from "./known-peers.ts";
import { recordedUrls } from "./moved.ts";
import { warnOfOverrides } from "./voting-blockers.ts";

interface ForceParts {
  readonly recorded: RecordedMembership;
  readonly access: PeerAccess & { readonly runtime: Runtime };
  readonly log: EventLog;
}

/** Persists a new epoch, unless an interrupted start already did. Throws ServerConfigError if the cluster is alive. */
export async function beginForcing(config: StartConfig, record: MemberRecord, parts: ForceParts): Promise<void> {
  const { recorded, access } = parts;
  const { identity } = record;
  const hasAlreadyBegun = identity.forcing === true;
  if (hasAlreadyBegun) return;
  if (config.forceDespiteLeader !== true) await requireClusterDown(config, identity, parts);
  const epoch = randomId64(access.runtime);
  const ownEntry = recorded.members.find(({ id }) => id === identity.memberId);
  // A member that has only just joined isn't listed in its own log yet, and so has no recorded URLs.
  const oldUrls = ownEntry?.peerUrls ?? [];
  // If the member's address has changed too, record that, so that joining members connect to the new address.
  // `isRelocating` means that it changed at an earlier start, and that the store may still have the old one.
  const hasJustMoved = config.initialClusterState === "auto" && hasMoved(identity, config, { ownUrls: oldUrls });
  const hasNewAddress = hasJustMoved || identity.isRelocating;
  // An address change needs a random id, for which the random epoch serves.
  const change = { id: identity.memberId, moveId: epoch, from: oldUrls, to: config.initialAdvertisePeerUrls };
  const overriddenSafetyMarks = record.beganForcing(epoch, hasNewAddress ? [change] : undefined);
  warnOfOverrides(parts.log, overriddenSafetyMarks, "--force-new-cluster");
}

/**
 * Warns if the forced cluster lists this member at other peer URLs than it advertises, so that new members could not
 * reach it. They are not simply replaced, because the operator may have started this member with the default URL.
 */
export function warnOfOldPeerUrls(
  { initialAdvertisePeerUrls: advertised }: StartConfig,
  identity: MemberIdentity,
  { recorded, log }: Pick<ForceParts, "recorded" | "log">,
): void {
  const listed = recordedUrls(identity, recorded);
  if (identity.isRelocating || listed.length === 0 || sharesUrl({ peerUrls: listed }, { peerUrls: advertised })) return;
  log.warn(
    `--initial-advertise-peer-urls has changed, but the cluster still lists this member at ${listed.join()}. If the member has moved, its peer URL needs an update before you add members: run "keelson member update ${idText(identity.memberId)} --peer-urls ${advertised.join()}"`,
  );
}

/** Throws ServerConfigError if the peers show that the cluster still has a leader or a running majority. */
async function requireClusterDown(
  config: StartConfig,
  identity: MemberIdentity,
  { recorded, access }: ForceParts,
): Promise<void> {
  const answers = await askKnownPeers(config, { identity, members: recorded.members, access });
  const living = livingPeers({ ...identity, voters: recorded.voters }, answers);
  if (living.length === 0) return;
  throw new ServerConfigError(
    `--force-new-cluster is refused: the cluster is running at ${living.map(({ peerUrls }) => peerUrls.join()).join(", ")}, and may have newer data; nothing was changed. Remove the flag to rejoin it. To bootstrap a second cluster from this directory, add --force-new-cluster-despite-leader`,
  );
}
