// A step of the course: one situation, staged on purpose, that tests about one rule of Raft.
import type { Attempt, Outcome, Script } from "./attempt.ts";
import type { Cluster } from "./cluster.ts";

/** One step. Its texts are whole sentences for a student, and contain no solution code. */
export interface Step {
  /** Stable: commands and reports use it. */
  readonly name: string;
  /** The step's line in the checklist. */
  readonly summary: string;
  /** The rule under test, with its section of the Raft paper. */
  readonly rule: string;
  /** The outcomes to which a breach of the rule leads. The report of any other says that it may have another cause. */
  readonly symptoms: readonly Outcome[];
  /** What to write next. */
  readonly advice: string;
  /** The way in which the step demands more than the course's grader, if it does. */
  readonly stricter?: string;
  /** The playground's lesson on the rule. */
  readonly lesson?: string;
  /** More attempts than the usual five, for a situation that depends on the order of timeouts. */
  readonly attemptsMax?: number;
  /** The protocol to which its texts are adapted. Default: the course's. */
  readonly protocol?: "maelstrom";
  /** The reason why that protocol has no such rule. The step then doesn't run. */
  readonly notApplicable?: string;
  /** Stages the situation on five fresh replicas. The step passes if this returns, and must have called `beginTest`. */
  run(cluster: Cluster): Script;
}

/** The name of the first step in each protocol. Its advice explains how to start and how to send a message. */
const FIRST_STEPS: readonly string[] = ["hello", "init"];

/** Whether the report omits all advice, because a crash or an invalid message says nothing about a rule of Raft. */
export function withholdsAdvice(
  { name }: Pick<Step, "name">,
  { outcome, hasInvalidMessage = false }: Attempt,
): boolean {
  return (outcome === "exited" || hasInvalidMessage) && !FIRST_STEPS.includes(name);
}

/** Whether an attempt failed in a way that is typical of breaking the step's rule. */
export function hasSymptom({ symptoms }: Pick<Step, "symptoms">, { outcome, proof }: Attempt): boolean {
  // A violation that the trace proves changes the outcome "stuck" to "wrong".
  const mayHaveBeenStuck = outcome === "wrong" && proof !== undefined;
  return symptoms.includes(outcome) || (mayHaveBeenStuck && symptoms.includes("stuck"));
}

/** The step's advice for a failure in its own situation. */
export function adviceAfter(step: Pick<Step, "symptoms" | "advice">, attempt: Attempt): string {
  const { advice } = step;
  if (hasSymptom(step, attempt)) return advice;
  return `Breaking this rule usually has a different symptom, so first look for another cause in the logs. For the rule itself: ${advice}`;
}
