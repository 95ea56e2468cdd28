// The size of the steps into which the store divides long work.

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
