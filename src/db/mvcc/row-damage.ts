// The search for evidence that a store's rows are not those that were written.
//
// Opening a store fails on damaged rows in many ways, mostly by an assertion, before it can compare the checksum. But a
// bug, or too little memory, fails in the same ways on a sound store. So this check decides: it decodes no row, and
// keeps none in memory.
import type { Steps } from "../../base/index.ts";
import { compareBytes } from "./bytes.ts";
import { StepBudget } from "./step-budget.ts";
import type { Engine } from "./storage/engine.ts";
import { WriteBuffer } from "./storage/write-buffer.ts";
import { costOf, ROWS_PER_STEP, WRONG_CHECKSUM } from "./store-state.ts";

/**
 * Reads every row, in steps of about 1 ms, and returns what proves them damaged. Undefined: nothing does. Throws what
 * the engine throws.
 */
export function* findingDamage(engine: Engine): Steps<string | undefined> {
  const buffer = new WriteBuffer(engine);
  const expected = buffer.committedChecksum;
  const budget = new StepBudget(ROWS_PER_STEP);
  let isMatched = expected === undefined;
  const view = engine.view();
  try {
    for (const table of ["meta", "lease", "key"] as const) {
      let previous: Uint8Array | undefined;
      for (const row of view.range(table, {})) {
        if (previous !== undefined && compareBytes(previous, row[0]) >= 0) return "its rows are out of order";
        previous = row[0];
        // The last rows of "key" may have been written ahead of a commit, and then the checksum doesn't cover them.
        if (table === "key") isMatched ||= buffer.checksum === expected;
        buffer.restored(table, row);
        if (budget.spend(costOf(row))) yield;
      }
    }
  } finally {
    view.close();
  }
  return isMatched || buffer.checksum === expected ? undefined : WRONG_CHECKSUM;
}
