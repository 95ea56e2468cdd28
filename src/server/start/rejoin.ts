// Restarts a member within the same process, when a new start can resolve the reason for which it stopped.

import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { EventLog, ExitReason } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { DirectoryChangedError, dataLayout, MemberRecord } from "../identity/index.ts";

/**
 * Calls `run`, which runs the member until it stops, and returns why it stopped. Calls `run` again in three cases:
 * - The data directory changed during startup, for example because a volume was mounted late.
 * - The member is "unfit": its data is untrusted or superseded, which the next start deals with.
 * - With --initial-cluster-state=auto, the member learned of its removal before it saw a leader. The removal was then
 *   meant for an earlier process, and this process was started in order to join.
 */
export async function runAndRejoin(
  config: StartConfig,
  { files, log }: { readonly files: FileSystem; readonly log: EventLog },
  run: (sawLeader: () => void) => Promise<ExitReason | "stopped">,
): Promise<ExitReason | "stopped"> {
  for (;;) {
    let hadLeader = false;
    const ending = await run(() => {
      hadLeader = true;
    }).catch((error: unknown) => {
      if (!(error instanceof DirectoryChangedError)) throw error;
      log.warn(`${error.message}; restarting`);
      return "directory-changed" as const;
    });
    if (ending === "unfit" || ending === "directory-changed") continue;
    const wasRemovedWhileDown = ending === "removed" && !hadLeader;
    if (!wasRemovedWhileDown || config.initialClusterState !== "auto") return ending;
    // Mark the identity file as removed, so that the next start joins under a new id.
    const record = MemberRecord.open(dataLayout(config).identity, files);
    if (record !== undefined) record.removed();
    log.info("the member was removed while it was offline; rejoining the cluster");
  }
}
