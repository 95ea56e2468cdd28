// Searches for a legal order of one part of a history, using the algorithm of Wing and Gong (1993) with Lowe's
// memoization (2017).
//
// Four rules keep the number of orders small:
// 1. An operation that leaves the state unchanged takes effect immediately (prefix-search.ts).
// 2. A write is deferred until its return, or until a pending operation can use its value (pruning.ts). If another
//    write took effect meanwhile, or the value was already there, the write may have taken effect unobserved at that
//    moment: it is "absorbed" (position.ts).
// 3. A path ends as soon as a later operation needs a value that no remaining operation can produce in time
//    (demand.ts). Lists, strings and sets that only grow must be able to reach every value that is read later
//    (growing-demand.ts, `Machine.outlook`).
// 4. All unobserved values share one state. A crashed transaction or enqueue is omitted if its values were never
//    observed (models/).
//
// The search stores every configuration (a set of applied operations, and the resulting state) that it visits. It needs
// about 100 bytes per operation, and 40 to 100 bytes per configuration.
//
// test/lab/checker/ compares every model with a brute-force checker on small random histories.

import { type Operation, timelineOf } from "../history.ts";
import { ILLEGAL, type Machine } from "../model.ts";
import { EntryList } from "./entry-list.ts";
import type { OperationOrder } from "./order-stack.ts";
import { type PrefixResult, PrefixSearch, type SearchLimits, type SearchStop } from "./prefix-search.ts";

/** One operation of a legal order: its index among the operations searched, and the state after it. */
export interface PlacedOperation {
  readonly operation: number;
  readonly state: number;
}

/** The result of a search. `steps` counts the calls of the machine's step function. */
export type SearchResult = { readonly steps: number; readonly configurations: number } & (
  | { readonly verdict: "linearizable"; readonly order: readonly PlacedOperation[] }
  | {
      readonly verdict: "not-linearizable";
      /** The longest legal order that was found for the history before the blocked operation's return. */
      readonly prefix: readonly PlacedOperation[];
      /**
       * The history up to this operation's return has no legal order; up to just before it, it has one. Operations that
       * had not returned by then may or may not be in the order, with the outputs that they had later.
       */
      readonly blocked: number;
    }
  | { readonly verdict: "unknown"; readonly reason: SearchStop }
);

/** The step limit for each additional search that locates a violation after the verdict is known. */
const EXPLAINING_STEPS_MAX = 250_000;

/** Searches one part. The caller must have validated the timestamps. */
export function search(
  operations: readonly Operation<unknown, unknown>[],
  machine: Machine,
  limits: SearchLimits,
): SearchResult {
  const timeline = timelineOf(operations);
  const spent = { steps: 0, configurations: 0 };
  const searchTo = (end: number, ownStepsMax = Number.POSITIVE_INFINITY): PrefixResult => {
    const { stepsMax, shouldStop } = limits;
    const stepsBefore = spent.steps;
    const found = new PrefixSearch(timeline, {
      machine,
      limits: {
        ...limits,
        stepsMax: Math.min(stepsMax - stepsBefore, ownStepsMax),
        shouldStop: shouldStop && ((steps) => shouldStop(stepsBefore + steps)),
      },
      end,
    }).run();
    spent.steps += found.steps;
    spent.configurations += found.configurations;
    return found;
  };
  const whole = searchTo(2 * timeline.closed.length);
  const entries = new EntryList(timeline);
  if (whole.kind === "order")
    return { verdict: "linearizable", order: statesAlong(whole.order, entries, machine), ...spent };
  if (whole.kind === "stopped") return { verdict: "unknown", reason: whole.reason, ...spent };
  return {
    verdict: "not-linearizable",
    ...firstFailure(entries, machine, (end) => searchTo(end, EXPLAINING_STEPS_MAX)),
    ...spent,
  };
}

/**
 * The first return with which the history has no legal order, and the order before it. Every prefix of a linearizable
 * history is linearizable, so bisection finds it. If a limit ends the bisection early, the result is a later return.
 */
function firstFailure(
  entries: EntryList,
  machine: Machine,
  searchTo: (end: number) => PrefixResult,
): { readonly prefix: readonly PlacedOperation[]; readonly blocked: number } {
  const returns = Array.from(entries.event.keys()).filter((entry) => (entries.event[entry] ?? 0) < 0);
  let legal = -1;
  let order: OperationOrder = new Int32Array(0);
  let failed = returns.length - 1;
  while (failed - legal > 1) {
    const middle = (legal + failed) >> 1;
    const found = searchTo(returns[middle] ?? 0);
    if (found.kind === "stopped") break;
    if (found.kind === "none") {
      failed = middle;
    } else {
      legal = middle;
      order = found.order;
    }
  }
  const blocking = returns[failed] ?? 0;
  const blocked = ~(entries.event[blocking] ?? 0);
  const prefix = extendOrder(statesAlong(order, entries, machine), { entries, machine, blocking });
  return { prefix, blocked: entries.historyIndex[blocked] ?? 0 };
}

function statesAlong(order: OperationOrder, { historyIndex }: EntryList, machine: Machine): readonly PlacedOperation[] {
  let state = machine.initialState;
  return Array.from(order, (number) => {
    const operation = historyIndex[number] ?? 0;
    state = machine.step(state, operation);
    return { operation, state };
  });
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
