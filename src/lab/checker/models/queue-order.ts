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
  const order = queuedValues && topologicalOrder(queuedValues);
  if (order === undefined) return undefined;
  const unknownDequeues = operations
    .filter(({ input, returned }) => input.kind === "dequeue" && returned === undefined)
    .sort((left, right) => left.invokedAt - right.invokedAt);
  const positions = assignPositions(order, { operations, lost: unknownDequeues });
  return (operation) => positions.get(operation);
}

function queuedValuesOf(operations: readonly QueueOperation[]): readonly QueuedValue[] | undefined {
  const enqueues = new Map<string, QueueOperation>();
  const dequeues = new Map<string, QueueOperation>();
  for (const operation of operations) {
    const { input, returned } = operation;
    if (input.kind === "dequeue" && returned === undefined) continue;
    const value: CellValue = input.kind === "enqueue" ? input.value : returned?.output;
    const name = JSON.stringify(value ?? null);
    const others = input.kind === "enqueue" ? enqueues : dequeues;
    if (others.has(name) || value === undefined || value === null) return undefined;
    others.set(name, operation);
  }
  if ([...dequeues.keys()].some((name) => !enqueues.has(name))) return undefined;
  return Array.from(enqueues, ([name, enqueue]) => ({ put: enqueue, taken: dequeues.get(name) }));
}

const enqueueEnd = ({ put: enqueue }: QueuedValue): number => enqueue.returned?.at ?? Infinity;
const dequeueEnd = ({ taken: dequeue }: QueuedValue): number => dequeue?.returned?.at ?? Infinity;

/** Sorts the values topologically, by repeatedly choosing a value that no remaining value must precede. */
function topologicalOrder(queuedValues: readonly QueuedValue[]): readonly QueuedValue[] | undefined {
  const byCall = [...queuedValues].sort((left, right) => left.put.invokedAt - right.put.invokedAt);
  const byEnqueueEnd = [...queuedValues].sort((left, right) => enqueueEnd(left) - enqueueEnd(right));
  const byDequeueEnd = [...queuedValues].sort((left, right) => dequeueEnd(left) - dequeueEnd(right));
  const done = new Set<QueuedValue>();
  const candidates: QueuedValue[] = [];
  const order: QueuedValue[] = [];
  let [nextCall, nextEnqueue, nextDequeue] = [0, 0, 0];
  while (order.length < queuedValues.length) {
    while (isIn(done, byEnqueueEnd[nextEnqueue])) nextEnqueue += 1;
    while (isIn(done, byDequeueEnd[nextDequeue])) nextDequeue += 1;
    const [firstEnqueued, firstDequeued] = [byEnqueueEnd[nextEnqueue], byDequeueEnd[nextDequeue]];
    const enqueueLimit = firstEnqueued === undefined ? Infinity : enqueueEnd(firstEnqueued);
    const dequeueLimit = firstDequeued === undefined ? Infinity : dequeueEnd(firstDequeued);
    for (; (byCall[nextCall]?.put.invokedAt ?? Infinity) <= enqueueLimit; nextCall++) {
      const queuedValue = byCall[nextCall];
      if (queuedValue === undefined) break;
      candidates.push(queuedValue);
    }
    // A value that was never dequeued comes as late as possible.
    const next = candidates
      .filter(({ taken: dequeue }) => dequeue === undefined || dequeue.invokedAt <= dequeueLimit)
      .reduce<QueuedValue | undefined>(
        (best, each) => (best && dequeueEnd(best) <= dequeueEnd(each) ? best : each),
        undefined,
      );
    if (next === undefined) return undefined;
    candidates.splice(candidates.indexOf(next), 1);
    done.add(next);
    order.push(next);
  }
  return order;
}

function isIn(done: ReadonlySet<QueuedValue>, queuedValue: QueuedValue | undefined): boolean {
  return queuedValue !== undefined && done.has(queuedValue);
}

/** Places each operation as late as possible: just before its own return, or the return of an operation after it. */
function assignPositions(
  order: readonly QueuedValue[],
  {
    operations,
    lost: unknownDequeues,
  }: { readonly operations: readonly QueueOperation[]; readonly lost: readonly QueueOperation[] },
): ReadonlyMap<QueueOperation, number> {
  const ranks = new Map<QueueOperation, number>();
  order.forEach(({ put: enqueue, taken: dequeue }, rank) => {
    ranks.set(enqueue, rank);
    if (dequeue !== undefined) ranks.set(dequeue, rank);
  });
  const positions = new Map<QueueOperation, number>();
  const place = (operation: QueueOperation | undefined): void => {
    if (operation !== undefined) positions.set(operation, positions.size);
  };
  let [enqueueRank, dequeueRank, nextUnknown] = [0, 0, 0];
  const returns = operations.filter(({ returned }) => returned !== undefined);
  returns.sort((left, right) => (left.returned?.at ?? 0) - (right.returned?.at ?? 0));
  for (const operation of returns) {
    const rank = ranks.get(operation) ?? 0;
    for (; enqueueRank <= rank; enqueueRank++) place(order[enqueueRank]?.put);
    if (operation.input.kind === "enqueue") continue;
    // If no completed dequeue returned an earlier value, assign that value to a dequeue with an unknown outcome.
    for (; dequeueRank <= rank; dequeueRank++) place(order[dequeueRank]?.taken ?? unknownDequeues[nextUnknown++]);
  }
  return positions;
}
