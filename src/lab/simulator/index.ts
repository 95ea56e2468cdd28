// The deterministic simulator. It runs clusters of real replicas in virtual time, injects faults that a random seed
// determines, and checks safety and liveness. Start reading at simulate-seed.ts, and see docs/internals/testing.md.
export {
  addCoverage,
  type Coverage,
  CoverageCounter,
  memberSituations,
  type Situation,
  situations,
  unwantedSituations,
} from "./coverage.ts";
export { describeCommand } from "./database/commands.ts";
export type { DatabaseSystem } from "./database/database-system.ts";
export { type FreeSpaceCycle, freeBytesAt } from "./database/free-space.ts";
export type { PendingCallbacks, SimulatedMember } from "./database/member.ts";
export { randomThresholds } from "./database/thresholds.ts";
export { EventQueue } from "./event-queue.ts";
export {
  type ExhaustiveProgress,
  type ExhaustiveResult,
  type SearchBounds,
  searchExhaustively,
} from "./exhaustive/search.ts";
export {
  type Action,
  type Boundary,
  boundaries,
  type Decision,
  type Incident,
  type MemberRequest,
  type OperationRequest,
  type OutsiderState,
  type Outsiders,
} from "./faults/decisions.ts";
export type { Rejection, RejectionReason } from "./faults/rejection.ts";
export { generateSettings, type SystemName } from "./generate-settings.ts";
export { HASH_START, hashBytes, hashText } from "./hash.ts";
export { committedHash, committedMembership } from "./invariants/ground-truth.ts";
export { isRaftMessage, RaftInvariants } from "./invariants/raft-invariants.ts";
export { nothingSynced, recordCompaction, recordRecovery } from "./invariants/synced-state.ts";
export { WatchedNode } from "./invariants/watched-node.ts";
export { type ObservedNode, observeNode, type SyncedState, type WatchedReplica } from "./invariants/watched-replica.ts";
export type { Recovery } from "./liveness.ts";
export { CRASH_CLASSES, type CrashClass, CrashDisk, type OperationFault } from "./machine/crash-disk.ts";
export { MachineDisk } from "./machine/machine-disk.ts";
export { MemoryEngines } from "./machine/memory-engines.ts";
export { linksWhere, randomPartition } from "./network/partitions.ts";
export { haveDisjointQuorums, isQuorumOf, subsetsOf } from "./quorums.ts";
export {
  defaultDatabase,
  defaultSettings,
  runScenario,
  runScenarioWithoutModel,
  type Scenario,
  scenarioOf,
} from "./scenario.ts";
export type { RunSettings } from "./settings.ts";
export type { FailureMatch } from "./shrink/search.ts";
export { type ShrinkOptions, type ShrinkProgress, type ShrinkResult, shrink, shrinkStepwise } from "./shrink/shrink.ts";
export { createWorld, type SeedReport, type SimulateOptions, simulateSeed } from "./simulate-seed.ts";
export { SteppedRun } from "./stepped-run.ts";
export {
  type AnySystemName,
  replayCommand,
  type SystemOptions,
  type SystemReport,
  type SystemViolation,
  violationFromError,
} from "./system-report.ts";
export type { GaugeReading } from "./tracing/gauges.ts";
export { Journal } from "./tracing/journal.ts";
export { traceEntryOf } from "./tracing/replica-trace.ts";
export { messageLabel, partition as partitionEvent } from "./tracing/trace-events.ts";
export { type Oracle, RuleBroken, type RuleViolation } from "./violation.ts";
