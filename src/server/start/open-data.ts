// The second half of a start: a member with an identity opens its files, which may show that it must not restart.

import { isSameEpoch, standingOf, standingWithData } from "../../db/join/index.ts";
import { idText } from "../../db/member/index.ts";
import { RESTORED, type RecordedMembership } from "../../db/replica/index.ts";
import { ForeignLogError } from "../../db/wal/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { dataLayout, drawId, interruptedReadings, type MemberIdentity, type MemberRecord } from "../identity/index.ts";
import { areSameAddresses } from "../peers/index.ts";
import type { Peers } from "../peers/peers.ts";
import { recordedCluster } from "../start-warnings.ts";
import { damageIn, LostLogError } from "../storage/damage.ts";
import { type DataFiles, openDataFiles } from "../storage/data-files.ts";
import { AutoStart, type Identified } from "./auto-start.ts";
import { warnOfOverrides } from "./doubts.ts";
import { beginForcing } from "./forcing.ts";
import { awaitEmptySeeds, isOnlyRestoredSeed } from "./growth.ts";
import { askKnownPeers } from "./known-peers.ts";
import { beginMove, MOVED_WITHOUT_AUTO, recordedUrls } from "./moved.ts";
import { awaitOwnAddress } from "./own-address.ts";
import type { FormerData } from "./replacement.ts";
import type { StartHost, WaitingHost } from "./start-host.ts";

const CRASHES_MAX = 3;

type ListeningHost = WaitingHost & { readonly peers: Peers };

interface Opened {
  readonly record: MemberRecord;
  readonly data: DataFiles;
}

/** "reopen": the identity has changed, and the files must be opened again. */
type Outcome = DataFiles | FormerData | "reopen";

/** Opens the files. Under `auto`, it returns what is wrong with them instead, if the peers must decide about that. */
export async function openData(
  config: StartConfig,
  { record, start }: Identified,
  host: ListeningHost,
): Promise<Outcome> {
  const access = { ...host.access, runtime: host.runtime };
  const isRestart = start === "restart" && standingOf(record.identity, config) === "restart";
  const mayRepair = isRestart && config.initialClusterState === "auto";
  if (mayRepair) await awaitOwnAddress(config, record, { ...host.waits, access, processId: host.peers.processId });
  if (mayRepair && (await keepsCrashing(config, record.identity, { ...host, access })))
    return {
      record,
      problem: `${CRASHES_MAX} starts in a row have crashed while they read the data files`,
      mayBeSound: "crashes",
    };
  host.waits.requireUnchanged();
  const force = (recorded: RecordedMembership) => beginForcing(config, record, { recorded, access, log: host.log });
  const options = { ...host, record, isFirstStart: start === "first", beginForcing: force };
  const endReading = host.events.reading?.();
  let data: DataFiles;
  try {
    data = await openDataFiles(config, options).finally(endReading);
  } catch (error) {
    const finding = mayRepair ? findingIn(error, { config, identity: record.identity, files: host.files }) : undefined;
    if (finding === undefined) throw error;
    return { ...finding, record, damage: error };
  }
  return isRestart ? await restart(config, { record, data }, host) : recordStart(config, { record, data }, host);
}

/** What an error of the files says about them. Undefined: nothing that a replacement would mend. */
function findingIn(
  error: unknown,
  { config, identity, files }: { config: StartConfig; identity: MemberIdentity; files: StartHost["files"] },
): Pick<FormerData, "problem" | "mayBeSound" | "lacksLog"> | undefined {
  const { member, wal } = dataLayout(config);
  if (error instanceof LostLogError && config.walDir !== undefined)
    return {
      problem: `the log is missing from ${wal}; if its disk is not mounted yet, mount it`,
      mayBeSound: "unmounted",
      lacksLog: true,
    };
  if (error instanceof ForeignLogError) {
    const { memberId } = error.owner;
    // Earlier releases have recorded no former ids.
    const isFormer = identity.formerIds?.includes(memberId) || files.exists(`${member}.removed-${idText(memberId)}`);
    // A member that began without its log has waited for this disk. For any other, this may be the bare mount point.
    const mayBeSound = config.walDir !== undefined && !identity.beganWithoutLog ? "unmounted" : undefined;
    return isFormer
      ? { problem: `${wal} holds the log of this member's former id ${idText(memberId)}`, mayBeSound }
      : undefined;
  }
  const problem = damageIn(error);
  return problem === undefined ? undefined : { problem };
}

async function restart(config: StartConfig, opened: Opened, host: ListeningHost): Promise<Outcome> {
  const { record, data } = opened;
  const { identity } = record;
  const recorded = data.recorded();
  const { beganAndIsAlone } = recordedCluster(identity, recorded.members);
  const standing = standingWithData(identity, config, { ownUrls: recordedUrls(identity, recorded), beganAndIsAlone });
  if (standing === "growing") return await grow(config, opened, host);
  if (standing === "restart" && (await growsFromBackup(config, opened, host))) {
    record.beganForcing(drawId(host.runtime), undefined);
    return "reopen";
  }
  const [last, now] = [identity.peerUrls ?? [], config.initialAdvertisePeerUrls];
  // Another name of the same address is no move.
  if (standing === "moved" && !(await areSameAddresses(last, now, { resolve: host.resolve }))) {
    host.events.moved?.(identity, recorded.members);
    const problem = `the peer URLs have changed from ${last.join()} to ${now.join()}`;
    if (config.initialClusterState === "auto")
      return { record, problem, moved: beginMove(config, record, { recorded, runtime: host.runtime }) };
    host.log.warn(MOVED_WITHOUT_AUTO);
  }
  return recordStart(config, opened, host);
}

/** A member that was alone usually has no address in its log. It gets one as a moved directory does. */
async function grow(config: StartConfig, opened: Opened, host: ListeningHost): Promise<DataFiles | FormerData> {
  const { record, data } = opened;
  const { runtime } = host;
  const moved = beginMove(config, record, { recorded: data.recorded(), runtime });
  host.peers.search(new AutoStart(config, { record, moved }, host));
  await awaitEmptySeeds(config, record.identity, { ...host.waits, access: { ...host.access, runtime } });
  const { from, to } = moved.mover;
  return from.join() === to.join() ? recordStart(config, opened, host) : { record, moved };
}

/** Empty seeds can't vote, so a member that alone was restored would never find a majority. */
async function growsFromBackup(config: StartConfig, { record, data }: Opened, host: ListeningHost): Promise<boolean> {
  const { identity } = record;
  const mayGrow = config.growsFromOne === true && config.initialClusterState === "auto";
  const isRestoredSeed = identity.backup !== undefined && identity.firstMembers.length > 1;
  if (!mayGrow || !isRestoredSeed || identity.epoch !== undefined || !beginsCluster(identity, data)) return false;
  host.peers.answerAsBlank(); // the other seeds may be waiting here, too
  const access = { ...host.access, runtime: host.runtime };
  return await isOnlyRestoredSeed(config, identity, { ...host.waits, access });
}

/** Records the settings of a member that is about to start. */
function recordStart(config: StartConfig, { record, data }: Opened, { log }: StartHost): DataFiles {
  const doubts = record.started({
    peerUrls: config.initialAdvertisePeerUrls,
    compactsUnderPressure: config.compactionUnderPressure !== "off" && beginsCluster(record.identity, data),
  });
  warnOfOverrides(log, doubts, `--initial-cluster-state=${config.initialClusterState}`);
  const beganUnderPressureCompaction = record.identity.compactsUnderPressure === true;
  return { ...data, storage: { ...data.storage, beganUnderPressureCompaction } };
}

/** Whether this is a first member, new or restored, that has taken no part in an election. */
function beginsCluster(identity: MemberIdentity, { recovered }: DataFiles): boolean {
  const firstTerm = identity.backup === undefined ? 0 : RESTORED.term;
  const isFirst = identity.firstMembers.length > 0 && identity.catchingUp !== true;
  return isFirst && (recovered.hardState?.currentTerm ?? 0) <= firstTerm;
}

/**
 * Some damaged pages crash the process instead of causing an error. Too little memory does so, too, and then on all
 * members. So the files count as damaged only while the cluster has a leader without them.
 */
async function keepsCrashing(
  config: StartConfig,
  identity: MemberIdentity,
  { files, access }: StartHost,
): Promise<boolean> {
  if (interruptedReadings(dataLayout(config), files) < CRASHES_MAX) return false;
  const answers = await askKnownPeers(config, { identity, members: identity.firstMembers, access });
  return answers.some(({ report }) => report?.type === "member" && report.hasLeader && isSameEpoch(report, identity));
}
