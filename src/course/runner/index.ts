// The test runner of the Raft course. It runs a student's replicas, written in any language, under the workload and
// faults of a config file, and decides whether the run passes.
export {
  type CourseCampaignOptions,
  type CourseDisplay,
  type LoadedCourseConfig,
  planRuns,
  runCampaign,
  seedsFrom,
} from "./campaign.ts";
export { type ConfigResult, type CourseConfig, parseConfig } from "./config/config.ts";
export { killAllReplicas } from "./processes/process-groups.ts";
export { type FileDigests, PROJECT_FILES_MAX, ProjectFiles } from "./processes/project-files.ts";
export { buildReplica } from "./processes/replica-build.ts";
export { filesOfReplica, type ReplicaCommand, resolveReplica } from "./processes/replica-command.ts";
export { ProgressDisplay } from "./progress-display.ts";
export type { ReportedRun, RunResult } from "./result/result.ts";
export { runEventOf } from "./run-event.ts";
export {
  runVirtually,
  type VirtualReplica,
  type VirtualReplicaFactory,
  type VirtualRunOptions,
} from "./virtual-host.ts";
