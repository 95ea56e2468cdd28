// The simulator: clusters of real replicas in virtual time, under faults drawn from a seed, watched by three oracles.
export { addCoverage, type Coverage, memberSituations, type Situation, situations, unwanted } from "./coverage.ts";
export type { DatabaseSystem } from "./database/database-system.ts";
export type { Member, Waiting } from "./database/member.ts";
export { drawSettings, type SystemName } from "./draw-settings.ts";
export {
  type Bounds,
  type ExhaustiveProgress,
  type ExhaustiveResult,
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
export type { Recovery } from "./liveness.ts";
export { CRASH_CLASSES, type CrashClass, CrashDisk, type OperationFault } from "./machine/crash-disk.ts";
export { haveDisjointQuorums, isQuorumOf, subsetsOf } from "./quorums.ts";
export { defaultDatabase, defaultSettings, runScenario, type Scenario, scenarioOf } from "./scenario.ts";
export type { Settings } from "./settings.ts";
export type { Sameness } from "./shrink/search.ts";
export { type ShrinkOptions, type ShrinkProgress, type ShrinkResult, shrink, shrinking } from "./shrink/shrink.ts";
export { createWorld, type SeedReport, type SimulateOptions, simulateSeed } from "./simulate-seed.ts";
export { SteppedRun } from "./stepped-run.ts";
export type { Reading } from "./tracing/gauges.ts";
export type { Oracle, Violation } from "./violation.ts";
