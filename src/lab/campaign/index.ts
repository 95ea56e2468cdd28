// Runs campaigns. A campaign is a batch of seeds of a simulated system or of the course's test configs. Worker
// processes run the seeds, and their results are combined into one report. Start reading at campaign.ts.
export { Campaign, type CampaignProgress, type CampaignState } from "./campaign.ts";
export { type ConfigDistribution, distributionsOf, type MeasureDistribution } from "./distribution.ts";
export { type Histogram, quantileOfHistogram } from "./histogram.ts";
export {
  type ClusterJob,
  type CourseJob,
  type Job,
  kindOfSystem,
  type RunTask,
  type SeedFailure,
  systemOfKind,
  type TaskReport,
} from "./job.ts";
export { mergeReports } from "./merge.ts";
export {
  asCampaignReport,
  buildCampaignReport,
  CAMPAIGN_FORMAT,
  type CampaignReport,
  type ReportedJob,
  readReportToResume,
  reportedJob,
  requireNoUnfinishedCampaign,
  resumeStateOf,
} from "./report.ts";
export { compareExecutions, prepareJob, type SimulateSystem, type SystemTable } from "./run-task.ts";
export type { Measure, RunSample } from "./sample.ts";
export { formatSeedRange, SEED_MAX, type SeedRange, seedsOfShard } from "./seed-ranges.ts";
export { serve } from "./serve.ts";
export type { FailedSeed } from "./tally.ts";
