// The check of a recorded history: interprets its operations, selects a model and an initial value, and maps the result
// back to the file.

import { type CheckRequest, type Decision, decideHistory, type OrderedOperation, type Violation } from "../check.ts";
import { HistoryFormatError } from "../formats/format-error.ts";
import type { RecordedOperation } from "../formats/history-event.ts";
import type { MalformedHistory, RecordedHistory } from "../formats/read-history.ts";
import type { HistoryWarning } from "../formats/warnings.ts";
import type { Operation } from "../history.ts";
import type { Model } from "../model.ts";
import { byKey } from "../models/by-key.ts";
import { type CellValue, describeValue } from "../models/cell-value.ts";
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
  keyValueOperation,
  mutexOperation,
  ownedMutexOperation,
  queueOperations,
  registerOperation,
  setOperation,
  storeOperation,
  transactionOperation,
} from "./operations.ts";
import { failedWriteOf, remarkOn } from "./remarks.ts";
import { unusedValues } from "./unused-values.ts";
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
  /** Called as soon as the history is known not to be linearizable. Locating the violations can take much longer. */
  readonly onViolation?: (facts: RecordedFacts) => void;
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
  /** False if a limit was reached first. The faulty operation then returned no later than `blocked`. */
  readonly isLocated: boolean;
  readonly blockedDescription: string;
  /** All operations of the part, for drawing a timeline. */
  readonly operations: readonly { readonly operation: RecordedOperation; readonly description: string }[];
  /** A sentence that explains why the blocked operation cannot be linearized, or which limit was reached. */
  readonly reason: string;
  /** A simpler fact behind the violation: "no operation ever wrote 7", or the values that a queue lost. */
  readonly remark?: string;
  /** A description of the state before the first operation. */
  readonly initialState: string;
  /** A multi-line description of the whole violation. */
  readonly explanation: string;
}

/** What was checked, and at what cost. */
export interface RecordedFacts {
  readonly model: ModelName;
  readonly operations: number;
  readonly parts: number;
  readonly steps: number;
  /** For `onViolation`, this is undefined if the history fails from several possible initial values. */
  readonly initial: CellValue;
  /**
   * The parts of the history that the verdict ignores, including those that `readHistory` skipped; absent if there are
   * none.
   */
  readonly warnings?: readonly HistoryWarning[];
}

type RecordedVerdict =
  | { readonly verdict: "linearizable"; readonly orders?: readonly RecordedOrder[] }
  | {
      readonly verdict: "not-linearizable";
      readonly violations: readonly RecordedViolation[];
      /** Names the other parts that reached a limit, if any. */
      readonly undecided?: string;
    }
  | { readonly verdict: "unknown"; readonly reason: string };

/** The verdict on a recorded history. */
export type RecordedCheckResult =
  ({ readonly verdict: "malformed" } & MalformedHistory) | (RecordedFacts & RecordedVerdict);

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
  let unknown: (RecordedFacts & RecordedVerdict) | undefined;
  const failures: (Extract<ModelResult, { locate: unknown }> & { readonly initial: CellValue })[] = [];
  for (const initial of initialValues(keyed, { model, given: options.initial })) {
    const found = { ...checkAs(keyed, { model, initial, options }), initial };
    steps += found.steps;
    if (found.verdict === "not-linearizable") failures.push(found);
    else if (found.verdict === "unknown") unknown ??= { ...counts, ...found };
    else {
      const unchecked = warnings.find(({ mayHideViolation }) => mayHideViolation);
      if (unchecked === undefined) return { ...counts, ...found, steps };
      const reason = `no violation was found, but the check is incomplete: ${unchecked.reason}`;
      return { ...counts, verdict: "unknown", reason, parts: found.parts, initial, steps };
    }
  }
  if (unknown !== undefined) return { ...unknown, steps };
  const [first, second] = failures;
  options.onViolation?.({ ...counts, parts: first?.parts ?? 0, steps, initial: second ? undefined : first?.initial });
  const located = failures.map(({ locate, initial, steps: stepsBefore }) => {
    const found = locate();
    steps += found.steps - stepsBefore;
    return { ...found, initial };
  });
  // The most likely initial value is the one from which the history stays legal the longest.
  const best = located.reduce((left, right) => (failsAt(right.violations) > failsAt(left.violations) ? right : left));
  return { ...counts, ...best, steps, violations: withRemarks(best.violations, all, { model, initial: best.initial }) };
}

function failsAt(violations: readonly RecordedViolation[]): number {
  return violations.reduce((first, { blocked }) => Math.min(first, blocked.returnedAt ?? Infinity), Infinity);
}

function withRemarks(
  violations: readonly RecordedViolation[],
  all: readonly KeyedOperation[],
  facts: Pick<RecordedFacts, "model" | "initial">,
): readonly RecordedViolation[] {
  const ofKey = new Map<RecordedOperation, readonly KeyedOperation[]>();
  for (const operations of Map.groupBy(all, ({ key }) => JSON.stringify(key)).values())
    for (const { recorded } of operations) ofKey.set(recorded, operations);
  return violations.map((violation, index) => {
    const { blocked, isLocated, explanation } = violation;
    const isQueue = facts.model.endsWith("queue");
    // Other remarks concern the operations on all keys, which would be too slow for every violation.
    const operations = isQueue ? ofKey.get(blocked) : index === 0 ? all : undefined;
    const remark = operations && remarkOn(isLocated ? blocked : undefined, { ...facts, operations });
    if (remark === undefined) return violation;
    // The check ignores failed operations, but the timeline must show the one that the remark names.
    const failed = failedWriteOf(blocked, { ...facts, operations: all });
    const isListed = violation.operations.some(({ operation }) => operation === failed?.recorded);
    const named = failed && {
      operation: failed.recorded,
      description: `${failed.recorded.name}(${describeValue(failed.input)}) -> failed`,
    };
    return {
      ...violation,
      operations: violation.operations.concat(named === undefined || isListed ? [] : named),
      remark,
      explanation: `${explanation}\n${remark}`,
    };
  });
}

/** Whether a failed operation merely echoes its argument instead of reporting an error. */
function isPlainRefusal({ input, output }: RecordedOperation): boolean {
  return JSON.stringify(input) === JSON.stringify(output);
}

type ModelResult = Decision<RecordedVerdict & Pick<RecordedFacts, "steps" | "parts">>;

/** Converts a recorded operation to one or more operations of a model. */
type Converter<Input, Output> = (
  operation: KeyedOperation,
) => Operation<Input, Output> | readonly Operation<Input, Output>[];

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
      const isOrdered = model === "fifo-queue";
      const queues = queueModel({ isOrdered, initial: values });
      return runByKey(keyed, (operation) => queueOperations(operation, { isOrdered }), { model: queues, options });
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
  convert: Converter<Input, Output>,
  { model, options }: { readonly model: Model<Input, Output>; readonly options: RecordedCheckOptions },
): ModelResult {
  if (keyed.every(({ key }) => key === undefined)) return run(keyed, convert, { model, options });
  const convertWithKey = (operation: KeyedOperation) =>
    [convert(operation)].flat().map((each) => ({ ...each, input: { key: operation.key ?? null, input: each.input } }));
  return run(keyed, convertWithKey, { model: byKey(model), options });
}

function run<Input, Output>(
  keyed: readonly KeyedOperation[],
  convert: Converter<Input, Output>,
  { model, options }: { readonly model: Model<Input, Output>; readonly options: RecordedCheckOptions },
): ModelResult {
  const origins = new Map<Operation<Input, Output>, RecordedOperation>();
  const history = keyed.flatMap((operation) => {
    const converted = [convert(operation)].flat();
    for (const each of converted) origins.set(each, operation.recorded);
    return converted;
  });
  const { stepsMax, bytesMax, shouldStop, withOrders } = options;
  const result = decideHistory({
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
  return {
    ...result,
    locate: () => {
      const located = result.locate();
      const parts = new Map(model.partition(history).map(({ name, operations }) => [name, operations]));
      const violations = located.violations.map((violation) => {
        const operations = parts.get(violation.part) ?? [];
        return recordedViolation(violation, { model, operations, origins, prefix: recordedSteps(violation.prefix) });
      });
      return { ...located, violations };
    },
  };
}

function recordedViolation<Input, Output>(
  { part, blocked, isLocated, reason, initialState, explanation }: Violation<Input, Output>,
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
  // A drain is described by its last dequeue.
  const lastSteps = new Map(operations.map((operation) => [originOf(operation, origins), operation]));
  return {
    part,
    prefix,
    blocked: originOf(blocked, origins),
    isLocated,
    blockedDescription: model.describe(blocked),
    operations: Array.from(lastSteps, ([operation, step]) => ({ operation, description: model.describe(step) })),
    reason,
    initialState,
    explanation: isLocated ? `${explanation}\n${blockedLines(originOf(blocked, origins))}` : explanation,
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
