// The linearizability checker: checks a history of client operations against a sequential model. See
// docs/lab/checker.md.
export {
  type CheckRequest,
  type CheckResult,
  checkHistory,
  DEFAULT_BYTES_MAX,
  DEFAULT_STEPS_MAX,
  type LegalOrder,
  type OrderedOperation,
  type Violation,
} from "./check.ts";
export { readValue } from "./formats/edn-history.ts";
export type { RecordedOperation } from "./formats/history-event.ts";
export {
  type HistoryFormat,
  type MalformedHistory,
  type ReadHistoryResult,
  type RecordedHistory,
  readHistory,
} from "./formats/read-history.ts";
export type { HistoryWarning } from "./formats/warnings.ts";
export type { Operation } from "./history.ts";
export {
  ILLEGAL,
  type Machine,
  type Model,
  modelOf,
  type Part,
  type PlaceOf,
  partitionBy,
  type SearchedTimes,
  type Specification,
  type StateFacts,
  type StateGrowth,
} from "./model.ts";
export { byKey, type KeyedInput } from "./models/by-key.ts";
export { type CellOperation, compileCell } from "./models/cell.ts";
export { type CellValue, formatValue } from "./models/cell-value.ts";
export { type CounterInput, type CounterOutput, counterModel } from "./models/counter.ts";
export { type KeyValueInput, type KeyValueOutput, keyValueModel } from "./models/key-value.ts";
export { type MutexInput, mutexModel } from "./models/mutex.ts";
export { queueModel } from "./models/queue.ts";
export type { QueueInput, QueueOutput } from "./models/queue-input.ts";
export {
  type CasRegisterInput,
  type CasRegisterOutput,
  casRegisterModel,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
} from "./models/register.ts";
export { type SetInput, type SetOutput, setModel } from "./models/set.ts";
export type { TransactionInput, TransactionOutput, TransactionStep } from "./models/transaction.ts";
export { transactionsModel } from "./models/transactions.ts";
export {
  checkRecorded,
  FAILED_CAS,
  type FailedCas,
  type RecordedCheckOptions,
  type RecordedCheckResult,
  type RecordedFacts,
  type RecordedOrder,
  type RecordedStep,
  type RecordedViolation,
} from "./recorded/check-recorded.ts";
export { timelinePage } from "./recorded/timeline-page.ts";
export { MODEL_NAMES, type ModelName } from "./recorded/verbs.ts";
export { type PicturedOperation, pictureOf, type ViolationPicture } from "./recorded/violation-picture.ts";
