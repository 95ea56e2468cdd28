// The inputs and outputs of transactions: steps on several keys that take effect atomically.

import type { CellValue } from "./cell-value.ts";

/**
 * One step of a transaction. Steps take effect one after another, so a read sees the writes before it in the same
 * transaction. `cas` makes the whole transaction impossible where the key does not hold `from`. With
 * `isRefused`, it writes nothing, and the key must hold another value. `append` adds an element to the key's list.
 */
export type TransactionStep =
  | { readonly kind: "read"; readonly key: CellValue }
  | { readonly kind: "write"; readonly key: CellValue; readonly value: CellValue }
  | { readonly kind: "append"; readonly key: CellValue; readonly value: CellValue }
  | {
      readonly kind: "cas";
      readonly key: CellValue;
      readonly from: CellValue;
      readonly to: CellValue;
      readonly isRefused?: boolean;
    };

/** A transaction: its steps in order. */
export interface TransactionInput {
  readonly steps: readonly TransactionStep[];
}

/** The value that each step read, in step order. Entries for other kinds of step are ignored. */
export type TransactionOutput = readonly CellValue[];
