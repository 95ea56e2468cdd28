// The budget that divides long work into steps.
//
// A member has one thread, so no request may block it for more than about 10 ms. Work that grows with the store or the
// request is a generator, which calls `spend` as it goes and yields when the step is used up. The budget counts
// operations instead of time, so the simulator sees the same steps in every run.

/** The costs of operations, in units of about 0.1 µs. */
export const COST = { visitKey: 1, readRecord: 20, changeKey: 40, perKilobyte: 2 } as const;

/** Cost of a step: 2 to 5 ms. */
export const STEP_UNITS = 30_000;
/** Cost of the first step, which is done immediately: enough for most requests. */
const FIRST_STEP_UNITS = 5000;

/** Divides work into steps, across any number of functions. */
export class StepBudget {
  private readonly stepUnits: number;
  private left: number;

  constructor(stepUnits = STEP_UNITS) {
    this.stepUnits = stepUnits;
    this.left = Math.min(stepUnits, FIRST_STEP_UNITS);
  }

  /** Adds the cost of finished work. True: the step is full, so `yield`. */
  spend(units: number): boolean {
    this.left -= units;
    if (this.left > 0) return false;
    this.left = this.stepUnits;
    return true;
  }
}
