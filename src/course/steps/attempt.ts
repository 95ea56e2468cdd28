// One attempt at a step: the script that runs it, the ways in which it ends, and its record.

/**
 * Sequential code that waits with `yield*`, as other code does with `await`. It is resumed after each datagram and each
 * tick, and needs no clock or promise. So the same step runs on processes and in virtual time.
 */
export type Script<Result = void> = Generator<void, Result, void>;

/**
 * The end of one attempt at a step:
 * - "wrong": a replica did what no correct one does, however slow the machine is.
 * - "exited", "protocol": a replica exited, or broke the course's protocol. That can happen in any step.
 * - "stuck": a correct cluster would have made progress. Bad luck can cause this, so it must happen twice.
 * - "not-staged": the situation didn't arise, so the attempt shows nothing.
 */
export type Outcome = "passed" | "wrong" | "exited" | "protocol" | "stuck" | "not-staged";

/** The record of one attempt. */
export interface Attempt {
  readonly outcome: Outcome;
  /** Whether the preparation was over. An earlier failure says nothing about this step's rule. */
  readonly reachedTest: boolean;
  /** What the step did, in order. */
  readonly staged: readonly string[];
  /** What ended an attempt that didn't pass. */
  readonly observed?: string;
  /** With the outcome "exited": the last lines that the replica wrote to stderr, if it wrote any. */
  readonly stderr?: readonly string[];
  /** With the outcome "protocol": the runner rejected a message before the step could use it. */
  readonly hasInvalidMessage?: boolean;
  /** What the trace proves about a failure, beyond what was observed. */
  readonly proof?: string;
  /** Replaces the step's rule and advice, because the trace refutes them or proves another mistake. */
  readonly otherAdvice?: string;
  /** Observations that don't change the outcome. */
  readonly notes: readonly string[];
}

/** Whether an attempt failed in the step's own situation. */
export function concernsRule({ outcome, reachedTest }: Attempt): boolean {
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
export function wrong(observed: string): never {
  throw new AttemptEnded("wrong", observed);
}

/** Ends the attempt for lack of progress. */
export function stuck(observed: string): never {
  throw new AttemptEnded("stuck", observed);
}

/** Ends the attempt as not staged, unless `evidence` shows that the situation has arisen. */
export function confirm(evidence: unknown, otherwise: string): asserts evidence {
  if (!evidence) throw new AttemptEnded("not-staged", otherwise);
}
