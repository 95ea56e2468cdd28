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

import type { Timeline } from "../history.ts";
import type { Machine } from "../model.ts";
import { PrefixSearch, type SearchLimits, type SearchStop } from "./prefix-search.ts";

/** One operation of a legal order: its index among the operations searched, and the state after it. */
export interface PlacedOperation {
  readonly operation: number;
  readonly state: number;
}

/** The result of a search. `steps` counts the calls of the machine's step function. */
export type SearchResult = { readonly steps: number } & (
  | { readonly verdict: "linearizable"; readonly order: readonly PlacedOperation[] }
  | { readonly verdict: "not-linearizable" }
  | { readonly verdict: "unknown"; readonly reason: SearchStop }
);

/** Searches one part, or only its prefix up to and including the entry `end` of its EntryList. */
export function search(
  timeline: Timeline,
  { machine, limits, end = 2 * timeline.closed.length }: { machine: Machine; limits: SearchLimits; end?: number },
): SearchResult {
  const found = new PrefixSearch(timeline, { machine, limits, end }).run();
  const { steps } = found;
  if (found.kind === "none") return { verdict: "not-linearizable", steps };
  if (found.kind === "stopped") return { verdict: "unknown", reason: found.reason, steps };
  const historyIndex = [...timeline.closed, ...timeline.open];
  let state = machine.initialState;
  const order = Array.from(found.order, (number) => {
    const operation = historyIndex[number] ?? 0;
    state = machine.step(state, operation);
    return { operation, state };
  });
  return { verdict: "linearizable", order, steps };
}

/** The limits for a search that starts after `spent` steps. */
export function limitsAfter({ stepsMax, bytesMax, shouldStop }: SearchLimits, spent: number): SearchLimits {
  return { stepsMax: stepsMax - spent, bytesMax, shouldStop: shouldStop && ((steps) => shouldStop(spent + steps)) };
}
