// The inputs and outputs of queue operations.

import type { CellValue } from "./cell-value.ts";

/** An operation on a queue. */
export type QueueInput = { readonly kind: "enqueue"; readonly value: CellValue } | { readonly kind: "dequeue" };

/** The dequeued value, or null or undefined if the queue was empty. Ignored for an enqueue. */
export type QueueOutput = CellValue;
