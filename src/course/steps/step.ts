// A step of the course: a short test that sets up (stages) one scenario to check one rule of Raft.
import type { Attempt, Outcome, Script } from "./attempt.ts";
import type { Cluster } from "./cluster.ts";

/** One step. Its texts are whole sentences for a student, and contain no solution code. */
export interface Step {
  /** The name used in commands and reports. It must not change. */
  readonly name: string;
  /** The step's line in the checklist. */
  readonly summary: string;
  /** The rule under test, with its section of the Raft paper. */
  readonly rule: string;
  /** The typical outcomes of violating the rule. For other outcomes, the report warns that the cause may differ. */
  readonly symptoms: readonly Outcome[];
  /** Tells the student what to implement next. */
  readonly advice: string;
  /** Explains how the step is stricter than the course's grader, if it is. */
  readonly stricter?: string;
  /** The playground's lesson on the rule. */
  readonly lesson?: string;
  /** The maximum number of attempts. Default: 5. Raise it if the scenario depends on the order of timeouts. */
  readonly attemptsMax?: number;
  /** The protocol to which its texts are adapted. Default: the course's. */
  readonly protocol?: "maelstrom";
  /** If set, the step is skipped, and this text explains why it does not apply to the protocol. */
  readonly notApplicable?: string;
  /** Runs the scenario on five fresh replicas. It must call `beginTest`. The step passes if the script returns. */
  run(cluster: Cluster): Script;
}

/** The name of the first step in each protocol. Its advice explains how to start and how to send a message. */
const FIRST_STEPS: readonly string[] = ["hello", "init"];

/** Whether the report omits all advice, because a crash or an invalid message says nothing about a rule of Raft. */
export function withholdsAdvice(
  { name, symptoms }: Pick<Step, "name" | "symptoms">,
  { outcome, hasInvalidMessage = false }: Attempt,
): boolean {
  const breaksProtocol = hasInvalidMessage || (outcome === "protocol" && !symptoms.includes(outcome));
  return (outcome === "exited" || breaksProtocol) && !FIRST_STEPS.includes(name);
}

/** Whether an attempt failed in a way that is typical of breaking the step's rule. */
export function hasSymptom({ symptoms }: Pick<Step, "symptoms">, { outcome, proof }: Attempt): boolean {
  // A violation that the trace proves changes the outcome "stuck" to "wrong".
  const mayHaveBeenStuck = outcome === "wrong" && proof !== undefined;
  return symptoms.includes(outcome) || (mayHaveBeenStuck && symptoms.includes("stuck"));
}

/** Returns the step's advice, with a caveat if a replica threw, or the failure is not typical of the step's rule. */
export function adviceForAttempt(step: Pick<Step, "symptoms" | "advice">, attempt: Attempt): string {
  const { advice } = step;
  if (attempt.exception !== undefined)
    return `First check whether the printed exception is the cause. For the rule itself: ${advice}`;
  if (hasSymptom(step, attempt)) return advice;
  return `Breaking this rule usually has a different symptom, so first look for another cause in the logs. For the rule itself: ${advice}`;
}
