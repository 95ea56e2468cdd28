// Logs the cluster version. Until it is the newest, this member proposes nothing (db/replica/writes/proposals.ts). A
// leader of this release raises it at once, but one of an earlier release waits until every member has connected.
import type { Clock } from "../../../base/index.ts";
import { NEWEST_VERSION } from "../../replica/index.ts";
import { NO_LEADER } from "../leader-tracker.ts";
import type { EventLog } from "../ports.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

const POLL_MS = 100;
/** A shorter wait under a leader is normal, and is not logged. */
const QUIET_MS = 3000;

interface VersionLogParts {
  readonly clock: Clock;
  readonly log: Pick<EventLog, "info" | "warn">;
  readonly signal: AbortSignal;
}

/** Warns once if the member has to wait for the newest version. Resolves when it has that version, or stops. */
export async function logClusterVersion(
  member: Pick<ReplicatedMember, "clusterVersion" | "leader" | "isCatchingUp">,
  { clock, log, signal }: VersionLogParts,
): Promise<void> {
  let waitedMs = 0;
  let hasWarned = false;
  while (member.clusterVersion < NEWEST_VERSION) {
    waitedMs = member.leader === NO_LEADER || member.isCatchingUp ? 0 : waitedMs + POLL_MS;
    if (waitedMs > QUIET_MS && !hasWarned) {
      hasWarned = true;
      log.warn(
        `waiting for the cluster version to rise from ${member.clusterVersion} to ${NEWEST_VERSION}; until then, this member accepts no writes. If the leader runs an earlier release, upgrade the leader too, or start and upgrade every member that it cannot reach`,
      );
    }
    await sleep(clock, POLL_MS, signal);
    if (signal.aborted) return;
  }
  log.info(`cluster version ${NEWEST_VERSION}`);
}
