// Long work in steps of a few milliseconds, so that the event loop can serve others in between.

/** Yields after each step, and returns when the work is done. To stop early, call `return()`. */
export type Steps<Result> = Generator<void, Result, void>;

/** Does all steps at once. */
export function finish<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}
