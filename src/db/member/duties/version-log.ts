// Logs the cluster version, and on the leader, the members that keep it from rising.
import type { Clock } from "../../../base/index.ts";
import { NEWEST_VERSION, type ReplicaView } from "../../replica/index.ts";
import { idText } from "../ids.ts";
import type { EventLog } from "../ports.ts";
import { sleep } from "../sleep.ts";

const POLL_MS = 100;
/** A new leader has heard from every running member within this time. */
const QUIET_MS = 3000;

interface VersionLogParts {
  readonly clock: Clock;
  readonly log: Pick<EventLog, "info">;
  readonly signal: AbortSignal;
}

/** Resolves when the member has the newest version, or stops. */
export async function logClusterVersion(
  replica: Pick<ReplicaView, "clusterVersion" | "awaitsHistory" | "awaitedMembers" | "role">,
  { clock, log, signal }: VersionLogParts,
): Promise<void> {
  let ledMs = 0;
  while (replica.clusterVersion < NEWEST_VERSION || replica.awaitsHistory) {
    ledMs = replica.role === "leader" && !replica.awaitsHistory ? ledMs + POLL_MS : 0;
    if (ledMs === QUIET_MS)
      log.info(
        { members: replica.awaitedMembers.map(idText) },
        `waiting for the cluster version to rise from ${replica.clusterVersion}: start and upgrade these members, or remove them. Until then, you can roll back`,
      );
    await sleep(clock, POLL_MS, signal);
    if (signal.aborted) return;
  }
  log.info(`cluster version ${NEWEST_VERSION}`);
}
