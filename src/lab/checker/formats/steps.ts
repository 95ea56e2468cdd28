// The recognition of transactions by their value, a list of steps like [:r :x nil]. Elle's histories have no `:f`.

import type { CellValue } from "../models/cell-value.ts";

const READS: ReadonlySet<CellValue> = new Set([":r", ":read", "r", "read"]);
const WRITES: ReadonlySet<CellValue> = new Set([":w", ":write", ":append", ":cas", "w", "write", "append", "cas"]);

/** Whether a value is a list of steps; a read may leave out the value that it does not know yet. */
export function isStepList(value: CellValue): boolean {
  return Array.isArray(value) && value.length > 0 && value.every(isStep);
}

/** Whether a list of steps has a read. */
export function hasReadStep(steps: CellValue): boolean {
  return Array.isArray(steps) && steps.some((step) => Array.isArray(step) && READS.has(step[0]));
}

function isStep(step: CellValue): boolean {
  if (!Array.isArray(step)) return false;
  return step.length === 3 ? READS.has(step[0]) || WRITES.has(step[0]) : step.length === 2 && READS.has(step[0]);
}
