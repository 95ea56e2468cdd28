// The budget that divides long work into steps.
//
// A member has one thread, so no request may block it for more than about 10 ms. Work that grows with the store or the
// request is a generator, which calls `spend` as it goes and yields when the step is used up. The budget counts
// operations instead of time, so the simulator sees the same steps in every run.
//
// Steps take longer while V8 marks a large heap for a full garbage collection. It then interrupts the thread for up to
// 5 ms after every 64 KiB that the thread allocates.

/** The costs of operations, in units of about 0.1 µs. */
export const COST = { visitKey: 1, scanRecord: 7, readRecord: 20, changeKey: 40, perKilobyte: 2 } as const;

/** The budget of one step, which corresponds to 2 to 5 ms. */
export const STEP_UNITS = 30_000;
/** The smaller budget of the first step, which runs immediately. It is enough for most requests. */
const FIRST_STEP_UNITS = 5000;

/** The memory that a read holds between its steps. */
export interface MemoryMeter {
  bytes: number;
}

/** Tracks the budget of the current step. All functions that work on one request share an instance. */
export class StepBudget {
  private readonly stepUnits: number;
  private readonly meter: MemoryMeter | undefined;
  private left: number;

  constructor(stepUnits = STEP_UNITS, meter?: MemoryMeter) {
    this.meter = meter;
    this.stepUnits = stepUnits;
    this.left = Math.min(stepUnits, FIRST_STEP_UNITS);
  }

  /** Reports that the work holds `bytes` more, or fewer if negative. */
  hold(bytes: number): void {
    if (this.meter !== undefined) this.meter.bytes += bytes;
  }

  /** Charges for finished work. Returns true if that uses up the step's budget, in which case the caller must yield. */
  spend(units: number): boolean {
    this.left -= units;
    if (this.left > 0) return false;
    this.left = this.stepUnits;
    return true;
  }
}
