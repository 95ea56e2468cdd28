// The inputs and outputs of queue operations.

import type { Operation } from "../history.ts";
import type { CellValue } from "./cell-value.ts";

/** An operation on a queue. */
export type QueueInput =
  { readonly kind: "enqueue"; readonly value: CellValue } | { readonly kind: "dequeue"; readonly partOf?: DrainPart };

/** The dequeued value, or null or undefined if the queue was empty. Ignored for an enqueue. */
export type QueueOutput = CellValue;

export type QueueOperation = Operation<QueueInput, QueueOutput>;

/**
 * A drain dequeues until the queue is empty, and other operations may take effect meanwhile. A history holds it as
 * consecutive dequeues with the drain's times: one for each value, and a last one that finds the queue empty.
 */
export interface DrainPart {
  /** The values that the drain returned. All its dequeues share this object. */
  readonly drain: { readonly values: readonly CellValue[] };
  /** How many of the drain's dequeues precede this one. Undefined if the values have no order. */
  readonly turn: number | undefined;
}

export function drainPartOf({ input }: QueueOperation): DrainPart | undefined {
  return input.kind === "dequeue" ? input.partOf : undefined;
}

/** Whether this is the dequeue that finds the queue empty. */
export function endsDrain({ drain, turn }: DrainPart): boolean {
  return turn === drain.values.length;
}

/** Identifies the value that an operation enqueues or returns. It is EMPTY for a dequeue that returned no value. */
export function valueKeyOf({ input, returned }: QueueOperation): string {
  return JSON.stringify((input.kind === "enqueue" ? input.value : returned?.output) ?? null);
}

export const EMPTY = "null";
