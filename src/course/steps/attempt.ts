// One attempt at a step: its script, its possible outcomes, and its record.

/**
 * Sequential code that waits with `yield*` instead of `await`. A script is resumed after each datagram and each tick,
 * and uses no timers or promises, so the same step can run on real processes and in virtual time.
 */
export type Script<Result = void> = Generator<void, Result, void>;

/**
 * The outcome of one attempt at a step:
 * - "wrong": a replica did something that a correct replica never does, however slow the machine is.
 * - "exited", "protocol": a replica exited, or violated the course's protocol. This can happen in any step.
 * - "stuck": the cluster made no progress. Bad timing can cause this, so the step fails only if it happens twice.
 * - "not-staged": the test scenario could not be set up, so the attempt is inconclusive.
 */
export type Outcome = "passed" | "wrong" | "exited" | "protocol" | "stuck" | "not-staged";

/** The record of one attempt. */
export interface Attempt {
  readonly outcome: Outcome;
  /** Whether the setup completed. A failure during setup says nothing about this step's rule. */
  readonly reachedTest: boolean;
  /** Descriptions of the step's actions, in order. */
  readonly staged: readonly string[];
  /** The reason why the attempt did not pass. */
  readonly observed?: string;
  /** With the outcome "exited": the last lines that the replica wrote to stderr, if it wrote any. */
  readonly stderr?: readonly string[];
  /** The first exception that a replica printed, as a sentence. */
  readonly exception?: string | undefined;
  /** With the outcome "protocol": the runner rejected a message before the step could use it. */
  readonly hasInvalidMessage?: boolean;
  /** What the trace proves about a failure, beyond what was observed. */
  readonly proof?: string;
  /** Replaces the step's rule and advice, because the trace refutes them or points to another mistake. */
  readonly otherAdvice?: string;
  /** Observations that don't change the outcome. */
  readonly notes: readonly string[];
}

/** Whether an attempt failed after its setup, in the scenario that the step tests. */
export function failedAfterSetup({ outcome, reachedTest }: Attempt): boolean {
  return reachedTest && outcome !== "passed" && outcome !== "not-staged";
}

/** Thrown by a script to end its attempt. The message says what was observed. */
export class AttemptEnded extends Error {
  override readonly name = "AttemptEnded";
  readonly outcome: Exclude<Outcome, "passed">;

  constructor(outcome: Exclude<Outcome, "passed">, observed: string) {
    super(observed);
    this.outcome = outcome;
  }
}

/** Fails the step. */
export function failAsWrong(observed: string): never {
  throw new AttemptEnded("wrong", observed);
}

/** Ends the attempt for lack of progress. */
export function failAsStuck(observed: string): never {
  throw new AttemptEnded("stuck", observed);
}

/** Checks a precondition of the scenario. If it does not hold, ends the attempt as inconclusive ("not-staged"). */
export function assume(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AttemptEnded("not-staged", message);
}
