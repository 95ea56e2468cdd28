// The settings of the last start, which the identity records: they show that a directory has moved.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import { type MovedReport, sharesUrl } from "../../db/join/index.ts";
import { RESTORED } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { dataLayout, drawId, type MemberIdentity, writeIdentity } from "../identity/index.ts";
import { areSameAddresses, type Resolve } from "../peers/index.ts";
import type { DataFiles } from "../storage/data-files.ts";
import type { FormerData } from "./auto-start.ts";

export const MOVED_WITHOUT_AUTO =
  "--initial-advertise-peer-urls has changed, and this member's log has the old URLs. If the member has moved, run keelson member update unless you have. If the directory is a copy, stop it: two members with one id can lose acknowledged writes";

/**
 * Whether the peer URLs in the flags are neither those of the last start nor those in the member's files. So stale
 * flags, NAT and another name of the same address are no move. See db/join/move.ts.
 */
export async function hasMoved(config: StartConfig, data: DataFiles, resolve: Resolve | undefined): Promise<boolean> {
  const peerUrls = config.initialAdvertisePeerUrls;
  const { peerUrls: last = peerUrls } = data.identity;
  if ([last, recordedUrls(data)].some((known) => sharesUrl({ peerUrls: known }, { peerUrls }))) return false;
  return !(await areSameAddresses(last, peerUrls, { resolve }));
}

/** The report of a moved member to its peers. Its random id is on disk afterwards. */
export function movedData(
  config: StartConfig,
  data: DataFiles,
  { files, runtime }: { readonly files: FileSystem; readonly runtime: Runtime },
): FormerData & { readonly identity: MemberIdentity; readonly moved: MovedReport } {
  const { clusterId, epoch, memberId: id, moveId = drawId(runtime), peerUrls: last = [] } = data.identity;
  const identity = { ...data.identity, moveId };
  writeIdentity(dataLayout(config).identity, identity, files);
  const { members, ...log } = data.recorded();
  const from = members.find((member) => member.id === id)?.peerUrls ?? [];
  const to = config.initialAdvertisePeerUrls;
  return {
    identity,
    problem: `the peer URLs have changed from ${last.join()} to ${to.join()}`,
    moved: { type: "moved", clusterId, epoch, mover: { id, moveId, from, to }, ...log },
  };
}

/** Records the settings of a member that starts, and ends the marks that would have kept it from starting. */
export function withSettings(config: StartConfig, data: DataFiles, files: FileSystem): DataFiles {
  const { moveId, isCopy, unfit, ...kept } = data.identity;
  const peerUrls = config.initialAdvertisePeerUrls;
  const compacts = kept.compactsUnderPressure ?? (config.compactionUnderPressure !== "off" && beginsCluster(data));
  const identity: MemberIdentity = { ...kept, peerUrls, ...(compacts && { compactsUnderPressure: true }) };
  const isUnchanged =
    (moveId ?? isCopy ?? unfit) === undefined &&
    kept.peerUrls?.join() === peerUrls.join() &&
    kept.compactsUnderPressure === identity.compactsUnderPressure;
  if (!isUnchanged) writeIdentity(dataLayout(config).identity, identity, files);
  return { ...data, identity, storage: { ...data.storage, beganUnderPressureCompaction: compacts } };
}

/** Whether this is a first member, new or restored, that has taken no part in an election. */
function beginsCluster({ identity, recovered }: DataFiles): boolean {
  const firstTerm = identity.backup === undefined ? 0 : RESTORED.term;
  const isFirst = identity.firstMembers.length > 0 && identity.catchingUp !== true;
  return isFirst && (recovered.hardState?.currentTerm ?? 0) <= firstTerm;
}

/** A member that has just joined is in no list of its own log yet. */
function recordedUrls({ identity, recorded }: DataFiles): readonly string[] {
  const known = [...recorded().members, ...identity.foundMembers];
  return known.find(({ id, peerUrls }) => id === identity.memberId && peerUrls.length > 0)?.peerUrls ?? [];
}
