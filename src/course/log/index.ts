// The logs of a course run: written by the runner, shown by `keelson course log`. See docs/course/course-runner.md.

export {
  escapeControls,
  formatLogLine,
  LOG_HEADER,
  type LogLine,
  type LogRole,
  type LogSource,
  parseLogLine,
} from "./log-line.ts";
export type { OutputLimits } from "./output-limiter.ts";
export {
  FLUSH_INTERVAL_MS,
  GZIPPED_TRACE_FILE,
  LOG_FILE,
  type OutputChunk,
  type PrintedLine,
  REPLICA_LOG,
  RunLogWriter,
  TRACE_FILE,
} from "./run-log-writer.ts";
export { type LogEvent, logEventOf, toLogLine } from "./runner-events.ts";
export { TraceFile } from "./trace-file.ts";
