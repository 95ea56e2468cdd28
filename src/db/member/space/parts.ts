// Dependencies and helpers shared by the background tasks that manage storage space (see space-keeper.ts).
import type { Clock } from "../../../base/index.ts";
import type { HistoryFacts, Replica } from "../../replica/index.ts";
import type { MemberConfig } from "../config.ts";
import type { EngineMaintenance, EventLog, MemberObserver, NoteFiles, Volume } from "../ports.ts";
import type { ReplicatedMember } from "../replicated-member.ts";

export interface SpaceParts {
  readonly member: ReplicatedMember;
  /** The same replica as `member.replica`, with the methods that change its state. */
  readonly replica: Pick<Replica, "setDiskSpace" | "deletionBudget" | "commitSoon" | "enablePressureCompaction">;
  readonly config: MemberConfig;
  readonly clock: Clock;
  readonly storage: {
    readonly notes: NoteFiles;
    readonly legacyHistory?: HistoryFacts | undefined;
    readonly engines: Pick<
      EngineMaintenance,
      "sizes" | "freeBytes" | "freeSpace" | "usableBytes" | "limitViews" | "copyBytes"
    >;
    readonly logVolume?: Volume | undefined;
  };
  readonly log: Pick<EventLog, "info" | "warn">;
  readonly observer: MemberObserver;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
}

export interface LoopAccess {
  /** Runs an event in ReplicaLoop, followed by a turn. Does nothing once the loop has ended. */
  readonly handle: (event: () => void) => void;
}

/** How long these tasks wait before they retry a failed proposal. */
export const RETRY_MS = 1000;

/** Returns the used fraction of the quota or of the memory limit, whichever is higher. */
export function usedShare({ replica }: ReplicatedMember): number {
  const { quota, memory } = replica.space.used;
  return Math.max(quota, memory);
}
