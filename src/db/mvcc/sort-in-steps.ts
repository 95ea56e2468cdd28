// A merge sort that yields. Array.sort would block the event loop for a second with a million elements.

import type { Steps } from "../../base/index.ts";
import type { StepBudget } from "./step-budget.ts";

/** Elements that are sorted at once. */
const RUN = 1024;
/** The cost of sorting a run, and of merging an element, in units of COST. */
const RUN_COST = 2000;
const MERGE_COST = 1;

/** A new array, stably sorted: runs first, which are then merged two by two. */
export function* sortInSteps<Element>(
  elements: readonly Element[],
  compare: (a: Element, b: Element) => number,
  budget: StepBudget,
): Steps<readonly Element[]> {
  let runs: (readonly Element[])[] = [];
  for (let from = 0; from < elements.length; from += RUN) {
    runs.push(elements.slice(from, from + RUN).sort(compare));
    if (budget.spend(RUN_COST)) yield;
  }
  while (runs.length > 1) {
    const merged: (readonly Element[])[] = [];
    for (let at = 0; at < runs.length; at += 2) {
      merged.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? [], { compare, budget }));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<Element>(
  left: readonly Element[],
  right: readonly Element[],
  { compare, budget }: { readonly compare: (a: Element, b: Element) => number; readonly budget: StepBudget },
): Steps<readonly Element[]> {
  if (right.length === 0) return left;
  const merged: Element[] = [];
  let [l, r] = [0, 0];
  while (l < left.length || r < right.length) {
    const [a, b] = [left[l] as Element, right[r] as Element]; // undefined beyond the end, but unused then
    const isLeft = r >= right.length || (l < left.length && compare(a, b) <= 0);
    merged.push(isLeft ? a : b);
    if (isLeft) l++;
    else r++;
    if (budget.spend(MERGE_COST)) yield;
  }
  return merged;
}
