// Startup of a "forked" member, whose committed log has diverged from a leader's. It serves nothing until an operator
// has chosen between the member's data and the cluster's.
import { type Clock, shellWords } from "../../base/index.ts";
import { idText, sleep } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { dataLayout, type MemberIdentity } from "../identity/index.ts";
import { VOTING_BLOCKERS } from "./voting-blockers.ts";
import { type Wait, type WaitOptions, WaitReporter } from "./wait-reporter.ts";

const POLL_MS = 1000;

/**
 * Keeps reporting the fork, for a member without --initial-cluster-state=auto. Never resolves, but rejects with
 * DirectoryChangedError when the data directory changes.
 */
export async function awaitChoice(
  config: StartConfig,
  identity: MemberIdentity,
  options: WaitOptions & { readonly clock: Clock },
): Promise<never> {
  const { clock } = options;
  const reporter = new WaitReporter(options, { quietMs: 0, clock });
  for (;;) {
    reporter.waits(forkedWait(config, identity));
    await sleep(clock, POLL_MS);
  }
}

/** Describes the fork for the operator, with the commands to keep either the cluster's data or this member's. */
export function forkedWait(config: StartConfig, { memberId }: MemberIdentity): Wait {
  const { name, dataDir, walDir, initialAdvertisePeerUrls, initialClusterState } = config;
  const id = idText(memberId);
  const { member, wal } = dataLayout(config);
  const directories = shellWords(["--data-dir", dataDir, ...(walDir === undefined ? [] : ["--wal-dir", walDir])]);
  const filesToMove = walDir === undefined ? member : `${member} and the files in ${wal}`;
  const rejoining =
    initialClusterState === "auto"
      ? `; this member then moves its files to ${member}.forked-${id}, and joins again`
      : `, stop this member, move ${filesToMove} away, run "keelson member add ${shellWords([name, "--peer-urls", initialAdvertisePeerUrls.join()])}", and start it with --initial-cluster-state=existing`;
  return {
    cause: "forked",
    step: "its log has diverged from the cluster's; manual intervention is required",
    peers: "",
    message: [
      `the log has diverged: ${VOTING_BLOCKERS.forked}, for example after restoring volumes from snapshots of different ages.`,
      "This member may hold the only copy of acknowledged writes, so it neither serves nor votes, and is not replaced automatically.",
      `To save its data, stop it and run "keelson snapshot save forked.db ${directories}".`,
      `To keep the cluster's data, run "keelson member remove ${id}" with the --endpoints of another member${rejoining}.`,
      `To keep this member's data instead, stop all members, move their data away, and run "keelson snapshot restore forked.db" on each, with that member's settings, --initial-cluster-state=new and a new --initial-cluster-token.`,
      "If a majority has diverged, save and restore the data of the member that you choose",
    ].join(" "),
  };
}
