// The entry point of the linearizability checker. It splits a history into independent parts, such as one per key, and
// looks for a legal order (a linearization) of each part. It first tries the order given by revisions or suggested by
// the caller or the model, and otherwise searches. Violations are explained in words.

import { verifyClaimedOrder } from "./claimed-order.ts";
import { type Operation, requireKnownFields, requireTimes } from "./history.ts";
import type { Machine, Model, Part, PlaceOf } from "./model.ts";
import { checkRevisions, type RevisionResult } from "./revisions.ts";
import type { SearchStop } from "./search/prefix-search.ts";
import { type PlacedOperation, type SearchResult, search } from "./search/search.ts";

/** A history, its model, and the budget of the check. */
export interface CheckRequest<Input, Output> {
  readonly model: Model<Input, Output>;
  readonly history: readonly Operation<Input, Output>[];
  /** The limit on model steps (operations applied to the model) in total. Beyond it, the verdict is "unknown". */
  readonly stepsMax?: number;
  /** The memory limit for the search of one part, in bytes. Beyond it, the verdict is "unknown". */
  readonly bytesMax?: number;
  /**
   * Called every few thousand model steps, with their number so far. Returning true stops the check with the verdict
   * "unknown".
   */
  readonly shouldStop?: (steps: number) => boolean;
  /** Suggests an order of the operations. The checker verifies that order, and searches if it is not legal. */
  readonly placeOf?: PlaceOf<Input, Output>;
  /** Adds a legal order of each part to a "linearizable" result. */
  readonly withOrders?: boolean;
}

/** The default limit on model steps: about ten seconds of one core. */
export const DEFAULT_STEPS_MAX = 50_000_000;

/** The default memory limit. */
export const DEFAULT_BYTES_MAX = 512 * 1024 * 1024;

/** One operation of a legal order, with a description of the state after it. */
export interface OrderedOperation<Input, Output> {
  readonly operation: Operation<Input, Output>;
  readonly state: string;
}

/** Why a part of a history is not linearizable. */
export interface Violation<Input, Output> {
  /** The part, for example `key "a"`; empty when the history has only one. */
  readonly part: string;
  /** The longest legal order that was found for the history before the return of `blocked`. */
  readonly prefix: readonly OrderedOperation<Input, Output>[];
  /**
   * The operation whose return makes the history non-linearizable: until just before that return, a legal order exists.
   * That order may include or omit operations that were still pending, with the outputs that they returned later.
   */
  readonly blocked: Operation<Input, Output>;
  /** A sentence that says why no legal order contains `blocked`. */
  readonly reason: string;
  /** A description of the state before the first operation. */
  readonly initialState: string;
  /** A description of the whole violation, in several lines. */
  readonly explanation: string;
}

/** A linearization of one part. It may omit operations with an unknown outcome, which need not have taken effect. */
export interface LegalOrder<Input, Output> {
  /** The part, for example `key "a"`; empty when the history has only one. */
  readonly part: string;
  readonly order: readonly OrderedOperation<Input, Output>[];
}

/** The verdict on a history. An exhausted budget gives "unknown", never "linearizable". */
export type CheckResult<Input, Output> = { readonly steps: number; readonly parts: number } & (
  | { readonly verdict: "linearizable"; readonly orders?: readonly LegalOrder<Input, Output>[] }
  | { readonly verdict: "not-linearizable"; readonly violations: readonly Violation<Input, Output>[] }
  | { readonly verdict: "unknown"; readonly reason: string }
);

/**
 * Checks a history against a model. A part whose responses all have revisions is replayed in revision order. The other
 * parts are searched, smallest first, so that a hard part cannot use up the budget of the easy parts. A violation in
 * any part makes the verdict "not-linearizable", even if other parts are undecided.
 *
 * Throws RangeError when a time is not a number, a return precedes its call, or `returned` or `output` is misspelt.
 */
export function checkHistory<Input, Output>(request: CheckRequest<Input, Output>): CheckResult<Input, Output> {
  const { model, history, stepsMax = DEFAULT_STEPS_MAX, bytesMax = DEFAULT_BYTES_MAX, withOrders = false } = request;
  requireTimes(history);
  requireKnownFields(history);
  const parts = [...model.partition(history)].sort((left, right) => left.operations.length - right.operations.length);
  const violations: Violation<Input, Output>[] = [];
  const unknown: string[] = [];
  const orders: LegalOrder<Input, Output>[] = [];
  const keepOrder = (part: Part<Input, Output>, machine: Machine, order: readonly PlacedOperation[]): void => {
    if (!withOrders) return;
    orders.push({ part: part.name, order: order.map((placed) => orderedOperation(part, machine, placed)) });
  };
  const byRevision = checkRevisions(parts, (operations) => model.compile(operations));
  let { steps } = byRevision;
  for (const { part, machine, order } of byRevision.legal) keepOrder(part, machine, order);
  violations.push(...byRevision.violations.map((found) => revisionViolation(model, found)));
  for (const part of byRevision.undecided) {
    const machine = model.compile(part.operations);
    const placeOf = request.placeOf ?? model.suggest?.(part.operations);
    if (placeOf !== undefined) {
      const claim = verifyClaimedOrder(part.operations, { machine, placeOf });
      steps += claim.steps;
      if (claim.proven !== undefined) {
        keepOrder(part, machine, claim.proven);
        continue;
      }
    }
    const stepsBefore = steps;
    const shouldStop = (stepsOfPart: number): boolean => request.shouldStop?.(stepsBefore + stepsOfPart) ?? false;
    const result = search(part.operations, machine, { stepsMax: stepsMax - steps, bytesMax, shouldStop });
    steps += result.steps;
    if (result.verdict === "linearizable") keepOrder(part, machine, result.order);
    if (result.verdict === "not-linearizable") violations.push(violationOf(model, part, machine, result));
    if (result.verdict === "unknown") unknown.push(unknownReason(part, result.reason, { stepsMax, bytesMax }));
  }
  if (violations.length > 0) return { verdict: "not-linearizable", violations, steps, parts: parts.length };
  if (unknown.length > 0) return { verdict: "unknown", reason: unknown.join("; "), steps, parts: parts.length };
  return { verdict: "linearizable", ...(withOrders ? { orders } : {}), steps, parts: parts.length };
}

function unknownReason(
  part: Part<unknown, unknown>,
  reason: SearchStop,
  { stepsMax, bytesMax }: { stepsMax: number; bytesMax: number },
): string {
  const where = part.name === "" ? "" : `${part.name}: `;
  const budgets = { steps: `${stepsMax} model steps`, memory: `${bytesMax} bytes of memory`, time: "the time given" };
  return `${where}no verdict within ${budgets[reason]}`;
}

function revisionViolation<Input, Output>(
  model: Model<Input, Output>,
  { part, machine, order, blocked, reason }: RevisionResult<Input, Output>["violations"][number],
): Violation<Input, Output> {
  const prefix = order.map((placed) => orderedOperation(part, machine, placed));
  const operation = operationAt(part, blocked);
  const initialState = machine.describeState(machine.initialState);
  const violation = { part: part.name, prefix, blocked: operation, reason, initialState };
  return { ...violation, explanation: explain(model, violation, "by revision") };
}

function violationOf<Input, Output>(
  model: Model<Input, Output>,
  part: Part<Input, Output>,
  machine: Machine,
  result: Extract<SearchResult, { verdict: "not-linearizable" }>,
): Violation<Input, Output> {
  const prefix = result.prefix.map((placed) => orderedOperation(part, machine, placed));
  const blocked = operationAt(part, result.blocked);
  const violation = {
    part: part.name,
    prefix,
    blocked,
    reason:
      `no order that respects real time lets ${model.describe(blocked)} take effect ` +
      "between its call and its return",
    initialState: machine.describeState(machine.initialState),
  };
  return { ...violation, explanation: explain(model, violation, "found") };
}

function orderedOperation<Input, Output>(
  part: Part<Input, Output>,
  machine: Machine,
  placed: PlacedOperation,
): OrderedOperation<Input, Output> {
  return { operation: operationAt(part, placed.operation), state: machine.describeState(placed.state) };
}

function operationAt<Input, Output>(part: Part<Input, Output>, index: number): Operation<Input, Output> {
  const operation = part.operations[index];
  if (operation === undefined) throw new RangeError(`no operation ${index} in a part of ${part.operations.length}`);
  return operation;
}

/** An explanation shows this many operations from the end of the prefix. */
const EXPLAINED_OPERATIONS = 8;

function explain<Input, Output>(
  model: Model<Input, Output>,
  { part, initialState, prefix, blocked, reason }: Omit<Violation<Input, Output>, "explanation">,
  orderSource: string,
): string {
  return [
    `${part === "" ? "" : `${part}: `}not linearizable: ${describeWithTimes(model, blocked)} cannot be placed`,
    ...explainPrefix(model, prefix, initialState, orderSource),
    reason,
  ].join("\n");
}

function explainPrefix<Input, Output>(
  model: Model<Input, Output>,
  prefix: readonly OrderedOperation<Input, Output>[],
  initialState: string,
  orderSource: string,
): readonly string[] {
  const shown = prefix.slice(-EXPLAINED_OPERATIONS);
  const earlier = prefix.length - shown.length;
  return [
    `the longest legal order ${orderSource} before it has ${prefix.length} ${prefix.length === 1 ? "operation" : "operations"}, from ${initialState}:`,
    ...(earlier === 0 ? [] : [`  ... ${earlier} earlier operations ...`]),
    ...shown.map(({ operation, state }) => `  ${describeWithTimes(model, operation)}, then the value is ${state}`),
  ];
}

function describeWithTimes<Input, Output>(model: Model<Input, Output>, operation: Operation<Input, Output>): string {
  return `${model.describe(operation)} by ${operation.process} (${timesOf(operation)})`;
}

function timesOf({ invokedAt, returned }: Operation<unknown, unknown>): string {
  return `${round(invokedAt)} .. ${returned === undefined ? "open" : round(returned.at)}`;
}

function round(time: number): string {
  return String(Math.round(time * 1000) / 1000);
}
