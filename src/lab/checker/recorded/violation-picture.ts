// Lays out a violation as a timeline, with rows for processes and columns for times. The result is plain data, and
// includes the longest legal order.

import type { RecordedOperation } from "../formats/history-event.ts";
import type { RecordedFacts, RecordedViolation } from "./check-recorded.ts";
import type { ModelName } from "./verbs.ts";

/** An operation in the timeline. `from` and `to` are columns rather than times, so long pauses take no space. */
export interface PicturedOperation {
  readonly process: string;
  readonly description: string;
  readonly row: number;
  readonly from: number;
  /** Undefined if the outcome is unknown, in which case the operation extends to the end of the timeline. */
  readonly to: number | undefined;
  /** The 1-based position in the legal order, or undefined if the order does not include the operation. */
  readonly place: number | undefined;
  /** The line numbers of the invocation and the completion. */
  readonly lines: readonly number[];
  readonly isBlocked: boolean;
}

/** The first violation of a history. */
export interface ViolationPicture
  extends Placement,
    Pick<RecordedViolation, "part" | "reason" | "remark" | "initialState"> {
  readonly model: ModelName;
  /** How many operations the whole history has. */
  readonly historyLength: number;
  /** The other parts that are not linearizable. */
  readonly otherParts: readonly string[];
}

/** The rows and columns of a violation's operations, and its legal order. */
export interface Placement {
  /** In the order of their calls. */
  readonly operations: readonly PicturedOperation[];
  /** The process of each row. A process with concurrent operations has several rows. */
  readonly rows: readonly string[];
  /** The timestamp of each column. */
  readonly times: readonly number[];
  /** The number of operations that are omitted because they are far from the violation. */
  readonly hidden: number;
  /** The end of the longest legal order, and its length. */
  readonly order: readonly {
    readonly place: number;
    readonly process: string;
    readonly description: string;
    readonly state: string;
  }[];
  readonly orderLength: number;
}

const OPERATIONS_MAX = 600;
const ORDER_MAX = 200;

/** A violation as the data that the trace viewer draws. */
export function pictureOf(
  violation: RecordedViolation,
  result: Pick<RecordedFacts, "model" | "operations"> & { readonly violations?: readonly RecordedViolation[] },
): ViolationPicture {
  const { part, reason, remark, initialState } = violation;
  const { model, operations: historyLength, violations = [] } = result;
  const otherParts = violations.map((other) => other.part).filter((name) => name !== part);
  return {
    model,
    historyLength,
    otherParts,
    part,
    reason,
    ...(remark && { remark }),
    initialState,
    ...placementOf(violation),
  };
}

/** Places the operations around the blocked one. A violation that was not located has nothing to show. */
export function placementOf(
  violation: Pick<RecordedViolation, "operations" | "prefix" | "blocked" | "isLocated">,
): Placement {
  if (violation.isLocated === false)
    return { operations: [], rows: [], times: [], hidden: 0, order: [], orderLength: 0 };
  const { prefix, blocked } = violation;
  const shown = operationsNearBlocked(violation, OPERATIONS_MAX);
  const columnOf = columnsByTime(shown.map(({ operation }) => operation));
  const order = prefix.map(({ operation, description, state }, index) => {
    return { operation, step: { place: index + 1, process: operation.process, description, state } };
  });
  const positions = new Map(order.map(({ operation, step }) => [operation, step.place]));
  const { rows, rowOf } = assignRows(
    shown.map(({ operation }) => operation),
    columnOf,
    blocked.process,
  );
  const operations = shown.map(({ operation, description }): PicturedOperation => {
    const { process, invokedAt, returnedAt, line, returnLine } = operation;
    return {
      process,
      description,
      row: rowOf.get(operation) ?? 0,
      from: columnOf.get(invokedAt) ?? 0,
      to: returnedAt === undefined ? undefined : columnOf.get(returnedAt),
      place: operation === blocked ? undefined : positions.get(operation),
      lines: returnLine === undefined || returnLine === line ? [line] : [line, returnLine],
      isBlocked: operation === blocked,
    };
  });
  return {
    operations,
    rows,
    times: [...columnOf.keys()],
    hidden: violation.operations.length - shown.length,
    order: order.slice(-ORDER_MAX).map(({ step }) => step),
    orderLength: prefix.length,
  };
}

/**
 * Selects the blocked operation and its neighbours, in call order. Up to a quarter of the limit goes to operations that
 * were called after it returned.
 */
function operationsNearBlocked(
  { operations, blocked }: Pick<RecordedViolation, "operations" | "blocked">,
  operationsMax: number,
): RecordedViolation["operations"] {
  const sorted = [...operations].sort((left, right) => left.operation.invokedAt - right.operation.invokedAt);
  const end = blocked.returnedAt ?? Infinity;
  const isBefore = (operation: RecordedOperation): boolean => operation.invokedAt <= end && operation !== blocked;
  const before = sorted.filter(({ operation }) => isBefore(operation));
  const after = sorted.filter(({ operation }) => operation.invokedAt > end);
  const afterMax = Math.floor(operationsMax / 4);
  const kept = new Set([
    ...before.slice(-(operationsMax - Math.min(afterMax, after.length))),
    ...after.slice(0, afterMax),
    ...sorted.filter(({ operation }) => operation === blocked),
  ]);
  return sorted.filter((entry) => kept.has(entry));
}

/** A column for every time at which something begins or ends. */
function columnsByTime(operations: readonly RecordedOperation[]): ReadonlyMap<number, number> {
  const times = operations.flatMap(({ invokedAt, returnedAt }) =>
    returnedAt === undefined ? [invokedAt] : [invokedAt, returnedAt],
  );
  return new Map([...new Set(times)].sort((left, right) => left - right).map((time, column) => [time, column]));
}

/**
 * Assigns each operation to the first free row of its process, so that no two overlap. Operations that never return are
 * assigned last. `topProcess` gets the first rows, which are visible without scrolling.
 */
function assignRows(
  operations: readonly RecordedOperation[],
  columnOf: ReadonlyMap<number, number>,
  topProcess: string,
): { readonly rows: readonly string[]; readonly rowOf: ReadonlyMap<RecordedOperation, number> } {
  const lanes = new Map<string, { end: number; readonly operations: RecordedOperation[] }[]>();
  const isOpen = ({ returnedAt }: RecordedOperation): boolean => returnedAt === undefined;
  for (const operation of [...operations.filter((each) => !isOpen(each)), ...operations.filter(isOpen)]) {
    const { process, invokedAt, returnedAt } = operation;
    const begin = columnOf.get(invokedAt) ?? 0;
    const end = returnedAt === undefined ? Infinity : (columnOf.get(returnedAt) ?? begin);
    const ofProcess = lanes.get(process) ?? [];
    const free = ofProcess.find((lane) => lane.end < begin);
    if (free === undefined) ofProcess.push({ end, operations: [operation] });
    else {
      free.end = end;
      free.operations.push(operation);
    }
    lanes.set(process, ofProcess);
  }
  const rows: string[] = [];
  const rowOf = new Map<RecordedOperation, number>();
  for (const process of new Set([topProcess, ...[...lanes.keys()].sort(compareProcesses)])) {
    for (const lane of lanes.get(process) ?? []) {
      const row = rows.push(process) - 1;
      for (const operation of lane.operations) rowOf.set(operation, row);
    }
  }
  return { rows, rowOf };
}

function compareProcesses(left: string, right: string): number {
  const [a, b] = [Number(left), Number(right)];
  if (Number.isFinite(a) && Number.isFinite(b)) return a - b;
  return left < right ? -1 : 1;
}
