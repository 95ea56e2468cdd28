// Simple facts behind a violation: a value that no write stored, that a set holds twice, or that a queue lost.
import type { RecordedOperation } from "../formats/history-event.ts";
import { type CellValue, describeValue, formatValue } from "../models/cell-value.ts";
import type { KeyedOperation } from "./keys.ts";
import { isList, type ModelName } from "./verbs.ts";

interface Evidence {
  readonly model: ModelName;
  readonly initial: CellValue;
  /** The history, including the operations that failed. For a queue, only the operations on the violation's key. */
  readonly operations: readonly KeyedOperation[];
}

/** Returns a remark on a violation, but only one that is certain. `blocked` is undefined if it was not located. */
export function remarkOn(blocked: RecordedOperation | undefined, evidence: Evidence): string | undefined {
  const { model, operations } = evidence;
  const operation = operations.find(({ recorded }) => recorded === blocked);
  if (model === "fifo-queue" || model === "unordered-queue") {
    const observations = operations.filter(findsEmpty);
    const last = observations.toSorted((left, right) => left.recorded.invokedAt - right.recorded.invokedAt).at(-1);
    return lostValues(last, evidence) ?? lostValues(operation, evidence);
  }
  if (operation?.verb !== "read") return undefined;
  if (model === "set") return repeatedElement(operation.output);
  if (!SCALAR_MODELS.includes(model)) return undefined;
  const failed = failedWriteOf(blocked, evidence)?.recorded;
  if (failed === undefined) return unwrittenValue(operation.output, evidence);
  return `the write of ${describeValue(operation.output)} by ${failed.process} (line ${failed.line}) is recorded as failed`;
}

/** Returns the last write of the value that `blocked` read, if every write of that value to its key has failed. */
export function failedWriteOf(blocked: RecordedOperation | undefined, evidence: Evidence): KeyedOperation | undefined {
  const { model, operations, initial } = evidence;
  const read = SCALAR_MODELS.includes(model) ? operations.find(({ recorded }) => recorded === blocked) : undefined;
  if (read?.verb !== "read") return undefined;
  const [key, value] = [JSON.stringify(read.key), formatValue(read.output)];
  const writes = operations.filter(({ verb, input, key: other }) => {
    const written = verb === "cas" && isList(input) ? input.at(-1) : input;
    return verb !== "read" && JSON.stringify(other) === key && (verb === "append" || formatValue(written) === value);
  });
  if (value === formatValue(initial) || writes.some(({ recorded }) => recorded.outcome !== "fail")) return undefined;
  return writes.findLast(({ verb, recorded }) => verb !== "append" && recorded.invokedAt <= (blocked?.returnedAt ?? 0));
}

const SCALAR_MODELS: readonly ModelName[] = ["register", "cas-register", "key-value"];

/**
 * "no operation ever wrote 7". Failed writes count as writes here, and so does every value that an argument mentions.
 * Values are compared as text, so 7 and "7" are the same.
 */
function unwrittenValue(value: CellValue, { operations, initial }: Evidence): string | undefined {
  if ((typeof value !== "string" && typeof value !== "number") || value === "") return undefined;
  const mentions = (other: CellValue): boolean =>
    isList(other) ? other.some(mentions) : String(other) === String(value);
  const changes = operations.filter(({ verb }) => verb !== "read");
  // Appends make values that no argument mentions.
  const mayBeWritten = mentions(initial) || changes.some(({ verb, input }) => verb === "append" || mentions(input));
  return mayBeWritten ? undefined : `no operation ever wrote ${describeValue(value)}`;
}

function repeatedElement(elements: CellValue): string | undefined {
  const groups = Map.groupBy(isList(elements) ? elements : [], (element) => JSON.stringify(element));
  const repeated = [...groups.values()].find((copies) => copies.length > 1);
  return repeated && `the read returned ${formatValue(repeated[0])} more than once`;
}

function findsEmpty({ recorded, verb, output }: KeyedOperation): boolean {
  return recorded.outcome === "ok" && (verb === "drain" || (verb === "dequeue" && (output ?? null) === null));
}

/** Names the values that were enqueued before `witness` found the queue empty, but had not been dequeued. */
function lostValues(witness: KeyedOperation | undefined, { operations, initial }: Evidence): string | undefined {
  if (witness === undefined || !findsEmpty(witness)) return undefined;
  const { invokedAt, returnedAt = Infinity, line } = witness.recorded;
  const enqueued = operations.filter(({ verb, recorded }) => {
    return verb === "enqueue" && recorded.outcome === "ok" && (recorded.returnedAt ?? Infinity) < invokedAt;
  });
  const values = [...(isList(initial) ? initial : []), ...enqueued.map(({ input }) => input)];
  const remaining = Map.groupBy(values, (value) => JSON.stringify(value));
  let unknown = 0;
  for (const { recorded, verb, output } of operations) {
    if (verb === "enqueue" || recorded.outcome === "fail" || recorded.invokedAt > returnedAt) continue;
    if (recorded.outcome === "unknown") unknown += 1;
    const taken = verb === "drain" && isList(output) ? output : [output];
    for (const value of taken) remaining.get(JSON.stringify(value))?.pop();
  }
  const lost = [...remaining.values()].flat();
  if (lost.length <= unknown) return undefined;
  const list = lost.map((value) => formatValue(value)).join(", ");
  const doubt = unknown === 0 ? "" : `; dequeues with an unknown outcome may have taken ${unknown} of these`;
  return `lost values: ${list} (enqueued, but not dequeued when line ${line} found the queue empty${doubt})`;
}
