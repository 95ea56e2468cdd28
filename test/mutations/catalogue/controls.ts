// Controls: harmless changes for which the simulator must report no violation.
import type { Control } from "../planted-bug.ts";

const REPLICATION = "src/raft/replication.ts";

/** Creates a control with a single patch. */
function control(name: string, does: string, ...[file, find, replace]: readonly [string, string, string]): Control {
  return { name, does, patches: [{ file, find, replace }] };
}

/** Creates a control for the `members` system. */
function memberControl(...change: Parameters<typeof control>): Control {
  return { ...control(...change), system: "members" };
}

export const controls: readonly Control[] = [
  { name: "unchanged", does: "the unmodified source", patches: [] },
  { name: "unchanged-join", does: "the unmodified source", patches: [], system: "join" },
  { name: "unchanged-full", does: "the unmodified source", patches: [], system: "full" },
  control(
    "heartbeat-every-tick",
    "followers get a heartbeat with every tick",
    REPLICATION,
    "if (progress.ticksSinceSent >= heartbeatIntervals * heartbeatTicks) return true;",
    "if (progress.ticksSinceSent >= Math.min(1, heartbeatIntervals * heartbeatTicks)) return true;",
  ),
  control(
    "smaller-batches",
    "the maximum number of entries per message is halved",
    REPLICATION,
    "entriesMax: config.entriesPerMessageMax,",
    "entriesMax: Math.ceil(config.entriesPerMessageMax / 2),",
  ),
  control(
    "longer-timeouts",
    "election timeouts are chosen from a wider range",
    "src/raft/raft.ts",
    "to: 2 * electionTimeoutTicks - 1,",
    "to: 2 * electionTimeoutTicks + 1,",
  ),
  control(
    "every-message-answered",
    "a leader requests a response to every message",
    REPLICATION,
    'const expectsResponse = replyWanted || entries.length > 0 || progress.state === "probe";',
    "const expectsResponse = true;",
  ),
  control(
    "probes-without-entries",
    "a leader omits the entries from every second probe",
    REPLICATION,
    "return progress.responsive && !progress.inflights.isFull(raft.config);",
    'return progress.responsive && (progress.state !== "probe" || progress.misses % 2 === 0) && !progress.inflights.isFull(raft.config);',
  ),
  control(
    "shorter-lease",
    "the leader lease is half as long as it could safely be",
    "src/raft/read-index.ts",
    "voteProtectionMs(raft) * (1 - config.clockDriftMax);",
    "(voteProtectionMs(raft) / 2) * (1 - config.clockDriftMax);",
  ),
  control(
    "smaller-chunks",
    "the snapshot chunk size is halved",
    REPLICATION,
    "transfer.offset + config.snapshotChunkBytesMax;",
    "transfer.offset + Math.ceil(config.snapshotChunkBytesMax / 2);",
  ),
  control(
    "one-more-entry-kept",
    "compaction keeps one entry more",
    "src/raft/compaction.ts",
    "Math.min(forgettable, log.durableIndex);",
    "Math.min(forgettable - 1, log.durableIndex);",
  ),
  control(
    "votes-asked-for-thrice",
    "a candidate repeats its requests more often",
    "src/raft/timers.ts",
    "elapsed === config.resendTicks || elapsed === 3 * config.resendTicks",
    "elapsed % config.resendTicks === 0",
  ),
  { name: "members-unchanged", does: "the unmodified source", patches: [], system: "members" },
  memberControl(
    "checkpoints-twice-as-often",
    "a leader checkpoints its leases twice as often",
    "src/db/replica/leases/leader-leases.ts",
    "this.settings.checkpointMs;\n      this.unvisited",
    "this.settings.checkpointMs / 2;\n      this.unvisited",
  ),
  memberControl(
    "mark-seldom-raised",
    "the WAL's synced mark is advanced less often",
    "src/db/replica/background.ts",
    "(idle || now - this.markedAt",
    "(now - this.markedAt",
  ),
];
