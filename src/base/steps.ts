// Splits a long operation into steps of a few milliseconds, so that it doesn't block the event loop.

/** Yields after each step, and returns when the work is done. To stop early, call `return()`. */
export type Steps<Result> = Generator<void, Result, void>;

/** Runs all remaining steps synchronously, and returns the result. */
export function runAllSteps<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}
