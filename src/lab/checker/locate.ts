// Finds the operation whose return makes a part non-linearizable. Every prefix of a linearizable history is
// linearizable, so bisection finds it.

import { verifyClaimedOrder } from "./claimed-order.ts";
import { type Operation, type Timeline, timelineOf } from "./history.ts";
import { ILLEGAL, type Machine, type Model } from "./model.ts";
import { EntryList } from "./search/entry-list.ts";
import type { SearchLimits, SearchStop } from "./search/prefix-search.ts";
import { limitsAfter, type PlacedOperation, search } from "./search/search.ts";

export interface Location {
  /** The longest legal order that was found for the history before the blocked operation's return. */
  readonly prefix: readonly PlacedOperation[];
  /**
   * The history up to this operation's return has no legal order; up to just before it, it has one. Operations that had
   * not returned by then may or may not be in the order, with the outputs that they had later.
   */
  readonly blocked: number;
  /** The limit that ended the bisection, if any. `blocked` is then only an upper bound, and is probably correct. */
  readonly stop: SearchStop | undefined;
  readonly steps: number;
}

/** `operations` is a part that has no legal order, and `machine` is compiled for it. */
export function locate<Input, Output>(
  operations: readonly Operation<Input, Output>[],
  { model, machine, limits }: { model: Model<Input, Output>; machine: Machine; limits: SearchLimits },
): Location {
  const timeline = timelineOf(operations);
  const entries = new EntryList(timeline);
  const operationOf = (entry: number): number => entries.historyIndex[~(entries.event[entry] ?? 0)] ?? 0;
  const returns = Array.from(entries.event.keys()).filter(
    (entry) => (entries.event[entry] ?? 0) < 0 && machine.isContinued?.(operationOf(entry)) !== true,
  );
  let [legal, failed, steps] = [-1, returns.length - 1, 0];
  let order: readonly PlacedOperation[] = [];
  while (failed - legal > 1) {
    const middle = (legal + failed) >> 1;
    const end = returns[middle] ?? 0;
    const isSpent = steps > limits.stepsMax || limits.shouldStop?.(steps) === true;
    const claim = isSpent
      ? undefined
      : suggestedPrefix(operations, { model, machine, timeline, end: entries.position[end] ?? 0 });
    steps += claim?.steps ?? 0;
    const found =
      claim?.proven === undefined
        ? search(timeline, { machine, limits: limitsAfter(limits, steps), end })
        : ({ verdict: "linearizable", order: claim.proven, steps: 0 } as const);
    steps += found.steps;
    if (found.verdict === "unknown")
      return { prefix: order, blocked: operationOf(returns[failed] ?? 0), stop: found.reason, steps };
    if (found.verdict === "linearizable") [legal, order] = [middle, found.order];
    else failed = middle;
  }
  const blocking = returns[failed] ?? 0;
  const prefix = extendOrder(order, { entries, machine, blocking });
  return { prefix, blocked: operationOf(blocking), stop: undefined, steps };
}

/** Tries the model's suggestion for the history up to the position `end`. */
function suggestedPrefix<Input, Output>(
  operations: readonly Operation<Input, Output>[],
  { model, machine, timeline, end }: { model: Model<Input, Output>; machine: Machine; timeline: Timeline; end: number },
): ReturnType<typeof verifyClaimedOrder> | undefined {
  if (model.suggest === undefined) return undefined;
  const cut = operations.map((operation, index) => {
    const { returned } = operation;
    const isPending = returned !== undefined && (timeline.returnPosition[index] ?? 0) > end;
    return isPending ? { ...operation, returned: { ...returned, at: Infinity } } : operation;
  });
  const placeOf = model.suggest(cut.filter((_, index) => (timeline.callPosition[index] ?? 0) < end));
  return placeOf && verifyClaimedOrder(cut, { machine, placeOf });
}

/**
 * Extends an order with any other legal operations that were called before the blocking return. The search itself
 * places only the operations that it needs.
 */
function extendOrder(
  order: readonly PlacedOperation[],
  { entries, machine, blocking }: { readonly entries: EntryList; readonly machine: Machine; readonly blocking: number },
): readonly PlacedOperation[] {
  const { event, historyIndex } = entries;
  const placed = new Set(order.map(({ operation }) => operation));
  const longer = [...order];
  let state = order.at(-1)?.state ?? machine.initialState;
  for (let entry = 0; entry < blocking; entry++) {
    const number = event[entry] ?? 0;
    const operation = historyIndex[number] ?? 0;
    if (number < 0 || placed.has(operation) || number === ~(event[blocking] ?? 0)) continue;
    const after = machine.step(state, operation);
    if (after === ILLEGAL) continue;
    state = after;
    longer.push({ operation, state });
  }
  return longer;
}
