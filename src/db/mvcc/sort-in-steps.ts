// A merge sort that yields. Array.sort would block the event loop for a second with a million elements.

import type { Steps } from "../../base/index.ts";
import type { StepBudget } from "./step-budget.ts";

/** The costs of sorting one run and of merging one element, in the units of StepBudget. */
const RUN_COST = 2000;
const MERGE_COST = 1;

/** Returns a stably sorted copy of `elements`. It sorts runs of `runLength`, and then merges them pairwise. */
export function* sortInSteps<Element>(
  elements: readonly Element[],
  compare: (a: Element, b: Element) => number,
  { budget, runLength }: { readonly budget: StepBudget; readonly runLength: number },
): Steps<readonly Element[]> {
  let runs: (readonly Element[])[] = [];
  for (let from = 0; from < elements.length; from += runLength) {
    runs.push(elements.slice(from, from + runLength).sort(compare));
    if (budget.spend(RUN_COST)) yield;
  }
  while (runs.length > 1) {
    const merged: (readonly Element[])[] = [];
    for (let at = 0; at < runs.length; at += 2) {
      // If the number of runs is odd, the last one is merged with an empty run.
      merged.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? [], { compare, budget }));
    }
    runs = merged;
  }
  return runs[0] ?? []; // an empty input has no runs
}

function* merge<Element>(
  left: readonly Element[],
  right: readonly Element[],
  { compare, budget }: { readonly compare: (a: Element, b: Element) => number; readonly budget: StepBudget },
): Steps<readonly Element[]> {
  if (right.length === 0) return left;
  const merged: Element[] = [];
  let leftAt = 0;
  let rightAt = 0;
  while (leftAt < left.length || rightAt < right.length) {
    let takesLeft: boolean;
    if (leftAt === left.length) takesLeft = false;
    else if (rightAt === right.length) takesLeft = true;
    else takesLeft = compare(left[leftAt] as Element, right[rightAt] as Element) <= 0;
    if (takesLeft) merged.push(left[leftAt++] as Element);
    else merged.push(right[rightAt++] as Element);
    if (budget.spend(MERGE_COST)) yield;
  }
  return merged;
}
