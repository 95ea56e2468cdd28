// The inputs and outputs of queue operations.

import type { CellValue } from "./cell-value.ts";

/** What can be done to a queue. */
export type QueueInput = { readonly kind: "enqueue"; readonly value: CellValue } | { readonly kind: "dequeue" };

/** What a dequeue took, null or undefined where it found the queue empty; anything for an enqueue. */
export type QueueOutput = CellValue;
