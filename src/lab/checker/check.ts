// The entry point of the linearizability checker. It splits a history into independent parts, such as one per key, and
// looks for a legal order (a linearization) of each part. It first tries the order given by revisions or suggested by
// the caller or the model, and otherwise searches. Violations are explained in words.

import { verifyClaimedOrder } from "./claimed-order.ts";
import { type Operation, requireKnownFields, requireTimes, timelineOf } from "./history.ts";
import { locate } from "./locate.ts";
import type { Machine, Model, Part, PlaceOf } from "./model.ts";
import { checkRevisions, type RevisionResult } from "./revisions.ts";
import type { SearchLimits, SearchStop } from "./search/prefix-search.ts";
import { limitsAfter, type PlacedOperation, search } from "./search/search.ts";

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
  /** The longest legal order that was found for the history before the return of `blocked`, or its call if it is stale. */
  readonly prefix: readonly OrderedOperation<Input, Output>[];
  /**
   * The operation whose return makes the history non-linearizable: until just before that return, a legal order exists.
   * That order may include or omit operations that were still pending, with the outputs that they returned later.
   */
  readonly blocked: Operation<Input, Output>;
  /**
   * False if a limit was reached before the faulty operation was found. It then returned no later than `blocked`, which
   * is probably correct itself.
   */
  readonly isLocated: boolean;
  /** A sentence that says why no legal order contains `blocked`, or which limit was reached. */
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
  | {
      readonly verdict: "not-linearizable";
      readonly violations: readonly Violation<Input, Output>[];
      /** Names the other parts that reached a limit, if any. */
      readonly undecided?: string;
    }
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
  const decision = decideHistory(request);
  return decision.verdict === "not-linearizable" ? decision.locate() : decision;
}

/** A verdict whose violations are located on request, which can take much longer than the verdict. */
export type Decision<Result extends { readonly verdict: string }> =
  | Exclude<Result, { verdict: "not-linearizable" }>
  | {
      readonly verdict: "not-linearizable";
      readonly steps: number;
      readonly parts: number;
      /** Continues within the limits of the request. */
      readonly locate: () => Extract<Result, { verdict: "not-linearizable" }>;
    };

/** The first half of `checkHistory`. */
export function decideHistory<Input, Output>(
  request: CheckRequest<Input, Output>,
): Decision<CheckResult<Input, Output>> {
  const { model, history, stepsMax = DEFAULT_STEPS_MAX, bytesMax = DEFAULT_BYTES_MAX, withOrders = false } = request;
  const limits = { stepsMax, bytesMax, shouldStop: request.shouldStop };
  requireTimes(history);
  requireKnownFields(history);
  const parts = [...model.partition(history)].sort((left, right) => left.operations.length - right.operations.length);
  const failed: Part<Input, Output>[] = [];
  const unknown: string[] = [];
  const orders: LegalOrder<Input, Output>[] = [];
  const keepOrder = (part: Part<Input, Output>, machine: Machine, order: readonly PlacedOperation[]): void => {
    if (!withOrders) return;
    orders.push({ part: part.name, order: order.map((placed) => orderedOperation(part, machine, placed)) });
  };
  const byRevision = checkRevisions(parts, (operations) => model.compile(operations));
  let { steps } = byRevision;
  for (const { part, machine, order } of byRevision.legal) keepOrder(part, machine, order);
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
    const result = search(timelineOf(part.operations), { machine, limits: limitsAfter(limits, steps) });
    steps += result.steps;
    if (result.verdict === "linearizable") keepOrder(part, machine, result.order);
    if (result.verdict === "not-linearizable") failed.push(part);
    if (result.verdict === "unknown")
      unknown.push(`${prefixOf(part.name)}no verdict within ${limitText(result.reason, limits)}`);
  }
  const counts = { steps, parts: parts.length };
  if (failed.length + byRevision.violations.length === 0) {
    if (unknown.length > 0) return { verdict: "unknown", reason: unknown.join("; "), ...counts };
    return { verdict: "linearizable", ...(withOrders ? { orders } : {}), ...counts };
  }
  return {
    verdict: "not-linearizable",
    ...counts,
    locate: () => {
      const violations = byRevision.violations.map((found) => revisionViolation(model, found));
      for (const part of failed) {
        const found = locateViolation(part, { model, limits, spent: steps });
        violations.push(found.violation);
        steps += found.steps;
      }
      const undecided = unknown.length > 0 && { undecided: unknown.join("; ") };
      return { verdict: "not-linearizable", violations, ...undecided, ...counts, steps };
    },
  };
}

function limitText(stop: SearchStop, { stepsMax, bytesMax }: SearchLimits): string {
  return { steps: `${stepsMax} model steps`, memory: `${bytesMax} bytes of memory`, time: "the time given" }[stop];
}

function prefixOf(part: string): string {
  return part === "" ? "" : `${part}: `;
}

function revisionViolation<Input, Output>(
  model: Model<Input, Output>,
  { part, machine, order, blocked, reason }: RevisionResult<Input, Output>["violations"][number],
): Violation<Input, Output> {
  const prefix = order.map((placed) => orderedOperation(part, machine, placed));
  const operation = operationAt(part, blocked);
  const initialState = machine.describeState(machine.initialState);
  const violation = { part: part.name, prefix, blocked: operation, isLocated: true, reason, initialState };
  return { ...violation, explanation: explain(model, violation, "by revision") };
}

function locateViolation<Input, Output>(
  part: Part<Input, Output>,
  { model, limits, spent }: { model: Model<Input, Output>; limits: SearchLimits; spent: number },
): { readonly violation: Violation<Input, Output>; readonly steps: number } {
  const machine = model.compile(part.operations);
  const { stop, steps, ...found } = locate(part.operations, { model, machine, limits: limitsAfter(limits, spent) });
  const blocked = operationAt(part, found.blocked);
  const violation = {
    part: part.name,
    prefix: found.prefix.map((placed) => orderedOperation(part, machine, placed)),
    blocked,
    isLocated: stop === undefined,
    reason:
      stop === undefined
        ? `no order that respects real time lets ${model.describe(blocked)} take effect between its call and its return`
        : `the faulty operation was not located within ${limitText(stop, limits)}`,
    initialState: machine.describeState(machine.initialState),
  };
  return { violation: { ...violation, explanation: explain(model, violation, "found") }, steps };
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
  { part, initialState, prefix, blocked, isLocated, reason }: Omit<Violation<Input, Output>, "explanation">,
  orderSource: string,
): string {
  if (!isLocated) return `${prefixOf(part)}not linearizable: ${reason}`;
  return [
    `${prefixOf(part)}not linearizable: ${describeWithTimes(model, blocked)} cannot be placed`,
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
