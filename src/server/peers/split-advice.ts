// The log messages for a conflict with another cluster, with the steps that resolve it.
import { shellWords } from "../../base/index.ts";
import type { ClusterClaim, Conflict } from "../../db/join/index.ts";
import { idText } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";

export type AdviceConfig = Pick<
  StartConfig,
  "name" | "dataDir" | "walDir" | "initialAdvertisePeerUrls" | "initialClusterState"
>;

const CAUSES = "This happens after a lost or rolled-back disk, a restore on only some members, or --force-new-cluster.";
const KEEP_OWN_DATA =
  "To keep this member's data instead, stop all members of the other cluster, and add them to this one with empty data directories";

/** The log message of a member that waits at startup, because its cluster has a successor. */
export const SUPERSEDED =
  "waiting to start: this member's cluster has been replaced. A cluster that was restored or forced from it runs at the peer URL of one of its voters, so this member would serve outdated data. " +
  "To join the new cluster, move this member's data away, and add it as a new member. To return to the old cluster, stop the new one. To run both, start the old members with --start-despite-successor";

const FINDINGS = {
  "not-serving":
    "not serving: another cluster claims this member, so it rejects requests, and clients use other members.",
  "not-ready":
    "the cluster has split, and this member is not ready: another cluster claims this member, and has a leader and at least as many running voters.",
  "both-serving":
    "the cluster has split: another cluster claims this member, which keeps serving, so clients may see two sets of data.",
};

export function describeConflict(conflict: Conflict, claim: ClusterClaim, config: AdviceConfig): string {
  if (conflict === "superseded") return SUPERSEDED;
  if (conflict === "other-history") return describeOtherHistory(config);
  const keepOtherData = `To keep the other cluster's data, stop this member, and save any writes that you need with ${saveCommand(config)}.`;
  return [FINDINGS[conflict], CAUSES, keepOtherData, rejoinSteps(claim, config), KEEP_OWN_DATA].join(" ");
}

function rejoinSteps({ hasLeader, recipientId }: ClusterClaim, config: AdviceConfig): string {
  // Without a quorum, the other cluster cannot change its membership.
  const quorum = hasLeader
    ? ""
    : "The other cluster has no leader at present; if it cannot regain its quorum, restart one of its members with --force-new-cluster. ";
  const restart = "start this member with an empty data directory, every member in --initial-cluster";
  if (config.initialClusterState === "auto") return `${quorum}Then ${restart}, and no --force-new-cluster.`;
  const remove = recipientId === undefined ? "" : `"keelson member remove ${idText(recipientId)}" and `;
  const add = `"keelson member add ${shellWords([config.name, "--peer-urls", config.initialAdvertisePeerUrls.join()])}"`;
  return `${quorum}Then run ${remove}${add} with the --endpoints of the other cluster, and ${restart}, --initial-cluster-state=existing, and no --force-new-cluster.`;
}

function describeOtherHistory(config: AdviceConfig): string {
  return [
    "a peer has the same cluster ID, but another history: some members have lost their data, and were bootstrapped or restored again with the same flags.",
    "The two sides reject each other, and both keep their data. The side that began anew may be serving without the earlier writes.",
    "If its disks were only not mounted, stop its members, mount the disks, and start them again.",
    `Otherwise, stop one member of each side, and save its data, here with ${saveCommand(config)}.`,
    "Then stop all members, and restore the backup that you want to keep on each",
  ].join(" ");
}

function saveCommand({ dataDir, walDir }: AdviceConfig): string {
  const directories = ["--data-dir", dataDir, ...(walDir === undefined ? [] : ["--wal-dir", walDir])];
  return `"keelson snapshot save FILE ${shellWords(directories)}"`;
}
