// The second start, within one process, of a member with --initial-cluster-state=auto that was removed while it was
// away, or must be replaced. Any member starts again if its directory changes while it waits.

import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { EventLog, ExitReason } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { DirectoryChangedError, dataLayout, MemberRecord } from "../identity/index.ts";

/**
 * Calls `run`, which runs one member to its end, and again if that member learned of its removal before it had seen a
 * leader. The removal then was meant for an earlier process, and this one was started to join. It also calls
 * it again for a member that is unfit, whose identity says so by then.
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
      log.warn(`${error.message}; starting again`);
      return "changed" as const;
    });
    if (ending === "unfit" || ending === "changed") continue;
    if (ending !== "removed" || hadLeader || config.initialClusterState !== "auto") return ending;
    MemberRecord.open(dataLayout(config).identity, files)?.removed();
    log.info("the member was removed while it was away; joining again");
  }
}
