// Derives a candidate linearization for a queue. Value A precedes value B if A was definitely enqueued or dequeued
// before B. If the values are distinct and these constraints are consistent, a legal order exists. This finds it in one
// pass, whereas a search would have to guess the order of overlapping enqueues long before a dequeue reveals it.

import type { Operation } from "../history.ts";
import type { PlaceOf } from "../model.ts";
import type { CellValue } from "./cell-value.ts";
import type { QueueInput, QueueOutput } from "./queue-input.ts";

type QueueOperation = Operation<QueueInput, QueueOutput>;

/** A value's enqueue, and the dequeue that returned it, if any. */
interface QueuedValue {
  readonly put: QueueOperation;
  readonly taken: QueueOperation | undefined;
}

/**
 * Returns a candidate order, which the caller must verify. Returns undefined if values repeat, a dequeue found the
 * queue empty, or the constraints conflict.
 */
export function suggestedOrder(operations: readonly QueueOperation[]): PlaceOf<QueueInput, QueueOutput> | undefined {
  const queuedValues = queuedValuesOf(operations);
  const order = queuedValues && orderOf(queuedValues);
  if (order === undefined) return undefined;
  const lost = operations
    .filter(({ input, returned }) => input.kind === "dequeue" && returned === undefined)
    .sort((left, right) => left.invokedAt - right.invokedAt);
  const places = placesOf(order, { operations, lost });
  return (operation) => places.get(operation);
}

function queuedValuesOf(operations: readonly QueueOperation[]): readonly QueuedValue[] | undefined {
  const puts = new Map<string, QueueOperation>();
  const takers = new Map<string, QueueOperation>();
  for (const operation of operations) {
    const { input, returned } = operation;
    if (input.kind === "dequeue" && returned === undefined) continue;
    const value: CellValue = input.kind === "enqueue" ? input.value : returned?.output;
    const name = JSON.stringify(value ?? null);
    const others = input.kind === "enqueue" ? puts : takers;
    if (others.has(name) || value === undefined || value === null) return undefined;
    others.set(name, operation);
  }
  if ([...takers.keys()].some((name) => !puts.has(name))) return undefined;
  return Array.from(puts, ([name, put]) => ({ put, taken: takers.get(name) }));
}

const putBy = ({ put }: QueuedValue): number => put.returned?.at ?? Infinity;
const takenBy = ({ taken }: QueuedValue): number => taken?.returned?.at ?? Infinity;

/** Sorts the values topologically, by repeatedly choosing a value that no remaining value must precede. */
function orderOf(queuedValues: readonly QueuedValue[]): readonly QueuedValue[] | undefined {
  const byCall = [...queuedValues].sort((left, right) => left.put.invokedAt - right.put.invokedAt);
  const byPut = [...queuedValues].sort((left, right) => putBy(left) - putBy(right));
  const byTaken = [...queuedValues].sort((left, right) => takenBy(left) - takenBy(right));
  const done = new Set<QueuedValue>();
  const called: QueuedValue[] = [];
  const order: QueuedValue[] = [];
  let [nextCall, nextPut, nextTaken] = [0, 0, 0];
  while (order.length < queuedValues.length) {
    while (isIn(done, byPut[nextPut])) nextPut += 1;
    while (isIn(done, byTaken[nextTaken])) nextTaken += 1;
    const [firstPut, firstTaken] = [byPut[nextPut], byTaken[nextTaken]];
    const putLimit = firstPut === undefined ? Infinity : putBy(firstPut);
    const takenLimit = firstTaken === undefined ? Infinity : takenBy(firstTaken);
    for (; (byCall[nextCall]?.put.invokedAt ?? Infinity) <= putLimit; nextCall++) {
      const queuedValue = byCall[nextCall];
      if (queuedValue === undefined) break;
      called.push(queuedValue);
    }
    // A value that was never dequeued comes as late as possible.
    const next = called
      .filter(({ taken }) => taken === undefined || taken.invokedAt <= takenLimit)
      .reduce<QueuedValue | undefined>(
        (best, each) => (best && takenBy(best) <= takenBy(each) ? best : each),
        undefined,
      );
    if (next === undefined) return undefined;
    called.splice(called.indexOf(next), 1);
    done.add(next);
    order.push(next);
  }
  return order;
}

function isIn(done: ReadonlySet<QueuedValue>, queuedValue: QueuedValue | undefined): boolean {
  return queuedValue !== undefined && done.has(queuedValue);
}

/** Places each operation as late as possible: just before its own return, or the return of an operation after it. */
function placesOf(
  order: readonly QueuedValue[],
  { operations, lost }: { readonly operations: readonly QueueOperation[]; readonly lost: readonly QueueOperation[] },
): ReadonlyMap<QueueOperation, number> {
  const ranks = new Map<QueueOperation, number>();
  order.forEach(({ put, taken }, rank) => {
    ranks.set(put, rank);
    if (taken !== undefined) ranks.set(taken, rank);
  });
  const places = new Map<QueueOperation, number>();
  const place = (operation: QueueOperation | undefined): void => {
    if (operation !== undefined) places.set(operation, places.size);
  };
  let [put, taken, lostTaken] = [0, 0, 0];
  const returns = operations.filter(({ returned }) => returned !== undefined);
  returns.sort((left, right) => (left.returned?.at ?? 0) - (right.returned?.at ?? 0));
  for (const operation of returns) {
    const rank = ranks.get(operation) ?? 0;
    for (; put <= rank; put++) place(order[put]?.put);
    if (operation.input.kind === "enqueue") continue;
    // If no completed dequeue returned an earlier value, assign that value to a dequeue with an unknown outcome.
    for (; taken <= rank; taken++) place(order[taken]?.taken ?? lost[lostTaken++]);
  }
  return places;
}
