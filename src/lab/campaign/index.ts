// Campaigns: many seeds of the simulator or of the course's configs, run by worker processes and summed up in one report.
export { Campaign, type CampaignProgress, type CampaignState } from "./campaign.ts";
export { type Histogram, timeAtShare } from "./histogram.ts";
export type { ClusterJob, FullJob, Job, TaskReport } from "./job.ts";
export { provenanceOf } from "./provenance.ts";
export {
  type CampaignReport,
  ReportError,
  ratesOf,
  readEarlier,
  reportedJob,
  reportOf,
  stateOf,
  writeReport,
} from "./report.ts";
export { runClusterTask, runFullTask } from "./run-task.ts";
export { formatSeedRange, SEED_MAX, type SeedRange, SeedSet } from "./seed-ranges.ts";
export { addTotals, type FailedSeed } from "./tally.ts";
