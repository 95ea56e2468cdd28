// Checks whether a store's rows are corrupt, after the store has failed to open.
//
// Corrupt rows make opening fail in many ways, mostly with an assertion before the checksum is compared. A bug or a
// lack of memory can cause the same failures on an intact store. This check tells the cases apart, because it neither
// decodes the rows nor keeps them in memory.
import type { Steps } from "../../base/index.ts";
import { compareBytes } from "./bytes.ts";
import { StepBudget } from "./step-budget.ts";
import type { Engine } from "./storage/engine.ts";
import { WriteBuffer } from "./storage/write-buffer.ts";
import { costOf, ROWS_PER_STEP, WRONG_CHECKSUM } from "./store-state.ts";

/**
 * Verifies the order and the checksum of all rows, in steps of about 1 ms. Returns a description of the corruption, or
 * undefined if it finds none. Errors of the engine are passed on.
 */
export function* findingDamage(engine: Engine): Steps<string | undefined> {
  const buffer = new WriteBuffer(engine);
  const expected = buffer.committedChecksum;
  const budget = new StepBudget(ROWS_PER_STEP);
  let hasMatchingPrefix = false;
  const view = engine.view();
  try {
    for (const table of ["meta", "lease", "key"] as const) {
      let previous: Uint8Array | undefined;
      for (const row of view.range(table, {})) {
        const [key] = row;
        if (previous !== undefined && compareBytes(previous, key) >= 0) return "its rows are out of order";
        previous = key;
        // The stored checksum does not cover trailing "key" rows that were written ahead of an unfinished commit
        // (`WriteBuffer.commitAhead`). So it is enough if the running checksum matches somewhere in that table.
        if (table === "key" && buffer.checksum === expected) hasMatchingPrefix = true;
        buffer.restored(table, row); // adds the row to `buffer.checksum`
        if (budget.spend(costOf(row))) yield;
      }
    }
  } finally {
    view.close();
  }
  if (expected === undefined) return undefined; // no checksum was stored
  if (hasMatchingPrefix || buffer.checksum === expected) return undefined;
  return WRONG_CHECKSUM;
}
