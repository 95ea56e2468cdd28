// The check of a recorded history: interprets its operations, selects a model and an initial value, and maps the result
// back to the file.

import { type CheckRequest, type CheckResult, checkHistory, type OrderedOperation, type Violation } from "../check.ts";
import { HistoryFormatError } from "../formats/format-error.ts";
import type { RecordedOperation } from "../formats/history-event.ts";
import type { MalformedHistory, RecordedHistory } from "../formats/read-history.ts";
import type { HistoryWarning } from "../formats/warnings.ts";
import type { Operation } from "../history.ts";
import type { Model } from "../model.ts";
import { byKey } from "../models/by-key.ts";
import type { CellValue } from "../models/cell-value.ts";
import { counterModel } from "../models/counter.ts";
import { keyValueModel } from "../models/key-value.ts";
import { mutexModel } from "../models/mutex.ts";
import { queueModel } from "../models/queue.ts";
import { casRegisterModel } from "../models/register.ts";
import { setModel } from "../models/set.ts";
import { transactionsModel } from "../models/transactions.ts";
import { guessModel } from "./guess-model.ts";
import { initialValues } from "./initial-values.ts";
import { extractKeys, type KeyedOperation } from "./keys.ts";
import {
  counterOperation,
  expandDrain,
  keyValueOperation,
  mutexOperation,
  ownedMutexOperation,
  queueOperation,
  registerOperation,
  setOperation,
  storeOperation,
  transactionOperation,
} from "./operations.ts";
import { unusedValues } from "./unused-values.ts";
import { unwrittenValue } from "./unwritten-value.ts";
import { isList, type ModelName, requireSupported, resolveVerbs } from "./verbs.ts";

/** How to check a recorded history. */
export interface RecordedCheckOptions
  extends Pick<CheckRequest<unknown, unknown>, "stepsMax" | "bytesMax" | "shouldStop" | "withOrders"> {
  /** Default: inferred from the operations. */
  readonly model?: ModelName | undefined;
  /** The initial value of registers and keys. Default: nil, or 0 if the history implies it. */
  readonly initial?: CellValue;
  /**
   * How to interpret a failed compare-and-set. "refused" means that the value differed from the expected value, and
   * "no-effect" means only that nothing was written. The default is "refused" for failures without a reason in Jepsen
   * logs, as in Porcupine, and otherwise "no-effect", as in Knossos.
   */
  readonly failedCas?: FailedCas | undefined;
}

/** The possible interpretations of a failed compare-and-set. */
export const FAILED_CAS = ["refused", "no-effect"] as const;

/** An interpretation of a failed compare-and-set. See `RecordedCheckOptions.failedCas`. */
export type FailedCas = (typeof FAILED_CAS)[number];

/** A step of a legal order, with the recorded operation. */
export interface RecordedStep {
  readonly operation: RecordedOperation;
  readonly description: string;
  /** A description of the state after the operation. */
  readonly state: string;
}

/** An order in which the operations of a part can have taken effect. */
export interface RecordedOrder {
  readonly part: string;
  readonly steps: readonly RecordedStep[];
}

/** Why a part of a recorded history is not linearizable. */
export interface RecordedViolation {
  /** The part, for example `key "a"`; empty when the history has only one. */
  readonly part: string;
  readonly prefix: readonly RecordedStep[];
  readonly blocked: RecordedOperation;
  readonly blockedDescription: string;
  /** All operations of the part, for drawing a timeline. */
  readonly operations: readonly { readonly operation: RecordedOperation; readonly description: string }[];
  /** A sentence that explains why the blocked operation cannot be linearized. */
  readonly reason: string;
  /** For the first violation, a simpler fact behind the reason: "no operation ever wrote 7". */
  readonly remark?: string;
  /** A description of the state before the first operation. */
  readonly initialState: string;
  /** A multi-line description of the whole violation. */
  readonly explanation: string;
}

/** The verdict on a recorded history. */
export type RecordedCheckResult =
  | ({ readonly verdict: "malformed" } & MalformedHistory)
  | ({
      readonly model: ModelName;
      readonly operations: number;
      readonly parts: number;
      readonly steps: number;
      readonly initial: CellValue;
      /**
       * The parts of the history that the verdict ignores, including those that `readHistory` skipped; absent if there
       * are none.
       */
      readonly warnings?: readonly HistoryWarning[];
    } & (
      | { readonly verdict: "linearizable"; readonly orders?: readonly RecordedOrder[] }
      | { readonly verdict: "not-linearizable"; readonly violations: readonly RecordedViolation[] }
      | { readonly verdict: "unknown"; readonly reason: string }
    ));

/** Checks a recorded history. Invalid operations yield the verdict "malformed" instead of an exception. */
export function checkRecorded(history: RecordedHistory, options: RecordedCheckOptions = {}): RecordedCheckResult {
  try {
    return check(history, options);
  } catch (error) {
    if (error instanceof HistoryFormatError) return { verdict: "malformed", line: error.line, reason: error.reason };
    throw error;
  }
}

function check(history: RecordedHistory, options: RecordedCheckOptions): RecordedCheckResult {
  const { format, operations } = history;
  const all = extractKeys(resolveVerbs(operations));
  const model = options.model ?? guessModel(all);
  requireSupported(all, model);
  // Operations that definitely failed had no effect and are dropped, except for failed comparisons.
  const failedCas = options.failedCas ?? (format === "jepsen-log" ? "refused" : "no-effect");
  const keyed = all.filter(({ recorded, verb }) => {
    return recorded.outcome !== "fail" || (failedCas === "refused" && verb === "cas" && isPlainRefusal(recorded));
  });
  const warnings = [...(history.warnings ?? []), ...unusedValues(all, { model, format })];
  const counts = { model, operations: operations.length, ...(warnings.length > 0 && { warnings }) };
  let steps = 0;
  let best: RecordedCheckResult | undefined;
  for (const initial of initialValues(keyed, { model, given: options.initial })) {
    const found = checkAs(keyed, { model, initial, options });
    steps += found.steps;
    best = betterResult(best, { ...counts, ...found, initial, steps });
    if (best.verdict === "linearizable") break;
  }
  if (best === undefined) throw new RangeError("no initial value to check with");
  if (best.verdict === "malformed") return best;
  const unchecked = warnings.find(({ mayHideViolation }) => mayHideViolation);
  if (best.verdict === "linearizable" && unchecked !== undefined) {
    const reason = `no violation was found, but the check is incomplete: ${unchecked.reason}`;
    return { ...counts, verdict: "unknown", reason, parts: best.parts, initial: best.initial, steps };
  }
  if (best.verdict !== "not-linearizable") return { ...best, steps };
  const [first, ...others] = best.violations;
  const remark = first && unwrittenValue(first.blocked, all, best);
  return { ...best, steps, ...(first && remark && { violations: [{ ...first, remark }, ...others] }) };
}

/** Whether a failed operation merely echoes its argument instead of reporting an error. */
function isPlainRefusal({ input, output }: RecordedOperation): boolean {
  return JSON.stringify(input) === JSON.stringify(output);
}

/** Combines the results for two initial values. "linearizable" takes precedence, then "unknown". */
function betterResult(left: RecordedCheckResult | undefined, right: RecordedCheckResult): RecordedCheckResult {
  if (left === undefined || right.verdict === "linearizable") return right;
  if (left.verdict === "not-linearizable" && right.verdict === "not-linearizable") {
    return placedCount(right) > placedCount(left) ? right : left;
  }
  return left.verdict === "unknown" ? left : right;
}

function placedCount(result: Extract<RecordedCheckResult, { verdict: "not-linearizable" }>): number {
  return result.violations.reduce((sum, { prefix }) => sum + prefix.length, 0);
}

type ModelResult =
  | (CheckResult<unknown, unknown> & { readonly verdict: "unknown" })
  | {
      readonly verdict: "linearizable";
      readonly orders?: readonly RecordedOrder[];
      readonly steps: number;
      readonly parts: number;
    }
  | {
      readonly verdict: "not-linearizable";
      readonly violations: readonly RecordedViolation[];
      readonly steps: number;
      readonly parts: number;
    };

function checkAs(
  keyed: readonly KeyedOperation[],
  {
    model,
    initial,
    options,
  }: { readonly model: ModelName; readonly initial: CellValue; readonly options: RecordedCheckOptions },
): ModelResult {
  const values = isList(initial) ? initial : [];
  switch (model) {
    case "register":
    case "cas-register":
      return runByKey(keyed, registerOperation, { model: casRegisterModel({ initial }), options });
    case "key-value":
      return run(keyed, keyValueOperation, { model: keyValueModel({ absent: initial }), options });
    case "mutex":
      return runByKey(keyed, mutexOperation, { model: mutexModel(), options });
    case "owner-aware-mutex": {
      const hasOwners = keyed.every(({ input }) => input !== null && input !== undefined);
      const convert = hasOwners ? ownedMutexOperation : mutexOperation;
      return runByKey(keyed, convert, { model: mutexModel({ hasOwner: true }), options });
    }
    case "counter":
      return runByKey(keyed, counterOperation, { model: counterModel({ initial: Number(initial ?? 0) }), options });
    case "set":
      return runByKey(keyed, setOperation, { model: setModel({ initial: values }), options });
    case "fifo-queue":
    case "unordered-queue": {
      const queues = queueModel({ isOrdered: model === "fifo-queue", initial: values });
      return runByKey(keyed.flatMap(expandDrain), queueOperation, { model: queues, options });
    }
    case "transactions":
      if (keyed.some(({ verb, key }) => verb === "txn" && key !== undefined)) {
        return runByKey(keyed, storeOperation, { model: transactionsModel({ initial }), options });
      }
      return run(keyed, transactionOperation, { model: transactionsModel({ initial }), options });
  }
}

/** Checks one object, or one for each key where the operations have keys. */
function runByKey<Input, Output>(
  keyed: readonly KeyedOperation[],
  convert: (operation: KeyedOperation) => Operation<Input, Output>,
  { model, options }: { readonly model: Model<Input, Output>; readonly options: RecordedCheckOptions },
): ModelResult {
  if (keyed.every(({ key }) => key === undefined)) return run(keyed, convert, { model, options });
  return run(keyed, keyedConverter(convert), { model: byKey(model), options });
}

function keyedConverter<Input, Output>(convert: (operation: KeyedOperation) => Operation<Input, Output>) {
  return (operation: KeyedOperation): Operation<{ readonly key: CellValue; readonly input: Input }, Output> => {
    const converted = convert(operation);
    return { ...converted, input: { key: operation.key ?? null, input: converted.input } };
  };
}

function run<Input, Output>(
  keyed: readonly KeyedOperation[],
  convert: (operation: KeyedOperation) => Operation<Input, Output>,
  { model, options }: { readonly model: Model<Input, Output>; readonly options: RecordedCheckOptions },
): ModelResult {
  const origins = new Map<Operation<Input, Output>, RecordedOperation>();
  const history = keyed.map((operation) => {
    const converted = convert(operation);
    origins.set(converted, operation.recorded);
    return converted;
  });
  const { stepsMax, bytesMax, shouldStop, withOrders } = options;
  const result = checkHistory({
    model,
    history,
    ...(stepsMax === undefined ? {} : { stepsMax }),
    ...(bytesMax === undefined ? {} : { bytesMax }),
    ...(shouldStop === undefined ? {} : { shouldStop }),
    ...(withOrders === undefined ? {} : { withOrders }),
  });
  if (result.verdict === "unknown") return result;
  const recordedSteps = (order: readonly OrderedOperation<Input, Output>[]): readonly RecordedStep[] =>
    order.map(({ operation, state }) => ({
      operation: originOf(operation, origins),
      description: model.describe(operation),
      state,
    }));
  if (result.verdict === "linearizable") {
    const { orders, ...verdict } = result;
    if (orders === undefined) return verdict;
    return { ...verdict, orders: orders.map(({ part, order }) => ({ part, steps: recordedSteps(order) })) };
  }
  const parts = model.partition(history);
  const violations = result.violations.map((violation) => {
    const operations = parts.find(({ name }) => name === violation.part)?.operations ?? [];
    return recordedViolation(violation, { model, operations, origins, prefix: recordedSteps(violation.prefix) });
  });
  return { ...result, violations };
}

function recordedViolation<Input, Output>(
  { part, blocked, reason, initialState, explanation }: Violation<Input, Output>,
  {
    model,
    operations,
    origins,
    prefix,
  }: {
    readonly model: Model<Input, Output>;
    readonly operations: readonly Operation<Input, Output>[];
    readonly origins: ReadonlyMap<Operation<Input, Output>, RecordedOperation>;
    readonly prefix: readonly RecordedStep[];
  },
): RecordedViolation {
  return {
    part,
    prefix,
    blocked: originOf(blocked, origins),
    blockedDescription: model.describe(blocked),
    operations: operations.map((operation) => ({
      operation: originOf(operation, origins),
      description: model.describe(operation),
    })),
    reason,
    initialState,
    explanation: `${explanation}\n${blockedLines(originOf(blocked, origins))}`,
  };
}

function originOf<Input, Output>(
  operation: Operation<Input, Output>,
  origins: ReadonlyMap<Operation<Input, Output>, RecordedOperation>,
): RecordedOperation {
  const origin = origins.get(operation);
  if (origin === undefined) throw new RangeError("the operation is not in the recorded history");
  return origin;
}

function blockedLines({ line, returnLine }: RecordedOperation): string {
  return returnLine === undefined || returnLine === line
    ? `the operation is in line ${line}`
    : `the operation is in lines ${line} and ${returnLine}`;
}
