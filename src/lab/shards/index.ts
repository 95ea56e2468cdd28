// Splits a campaign (a batch of simulator or course runs) into shards for several machines. Also defines the report
// files, and the rules for resuming and merging them.
export { digestOf } from "./digest.ts";
export { mergeError, type Origin, requireEveryShard, requireResumable, requireSameOrigin } from "./parts.ts";
export { PROVENANCE, type Provenance, provenanceOf } from "./provenance.ts";
export {
  checkedReport,
  hasContent,
  ReportError,
  type ReportFile,
  readReportFile,
  writeReportFile,
} from "./report-file.ts";
export { formatShard, SHARD, SHARDS_MAX, type Shard, shardRange } from "./shard.ts";
