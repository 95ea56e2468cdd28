// Checks the result of an attempt against its trace.
//
// A step's script checks only the responses to clients, and its advice is fixed. So a bug that prevents the scenario
// from being set up goes undetected, and a failure caused by a different bug points the student at correct code.
//
// To avoid this, the diagnosis rules for course runs are applied to the trace. A proven violation fails the attempt,
// regardless of the script's result. The step's advice is omitted if another bug explains the failure, or if the trace
// shows that the replicas follow the step's rule.
import type { Steps } from "../../base/index.ts";
import {
  AMBIGUITY_CAVEAT,
  type Evidence,
  examineStepTrace,
  type MistakeKind,
  mistakeOf,
  Recording,
  type StepEvidence,
} from "../../lab/explain/index.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import { type Attempt, failedAfterSetup } from "./attempt.ts";
import { reElect } from "./catalogue/elections.ts";
import { STEPS } from "./catalogue/index.ts";
import { NO_AGREED_LEADER } from "./staging/leaders.ts";
import { type Step, withholdsAdvice } from "./step.ts";

/** The steps up to this one let a leader answer from its own map, without a log. */
const LAST_STEP_WITHOUT_LOG = "store";

const NO_REPLIES_ADVICE =
  "Your replicas already start elections. Log every incoming message, to check that a vote request reaches its " +
  "handler, and that the handler sends a reply. In the course's protocol, each datagram is one complete message, " +
  "and need not end with a newline.";

const SELF_NAMING_ADVICE =
  "Your election appears to work. " +
  `In the course's protocol, the "leader" field of every message must be FFFF or the ID of the replica that the ` +
  "sender follows. This also applies to replies.";

const SETUP_ELECTION_ADVICE = `An election appears to have failed; the steps \`elect\` and \`re-elect\` test elections. ${reElect.advice}`;

/** A part of every observation that a step could not be staged because no replica campaigned. */
const NO_CAMPAIGN = "to start an election";

const NO_CAMPAIGN_ADVICE = [
  "This step needs an election that the tester did not see.",
  ...(["no-election", "requests-delay-election"] as const).map(possibleCause),
  "Possible: the tester does not recognize your vote requests. To check, give their type a name that contains `vote`.",
].join("\n");

const EVENTS_PER_YIELD = 2000;

/** Returns the attempt, updated with the findings from its trace. The trace must begin with its run event. */
export function* reviewAttempt(step: Step, attempt: Attempt, trace: readonly TraceEvent[]): Steps<Attempt> {
  const recording = new Recording();
  for (const [index, event] of trace.entries()) {
    recording.add(event);
    if (index % EVENTS_PER_YIELD === 0) yield;
  }
  return applyEvidence(step, attempt, yield* examineStepTrace(recording));
}

function applyEvidence(step: Step, original: Attempt, evidence: StepEvidence): Attempt {
  const { election, earlyAnswer, wrongGet } = evidence;
  const uncertainNotes = election?.isCertain === false ? [`${election.text} ${AMBIGUITY_CAVEAT}`] : [];
  const attempt = withCrash(step, { ...original, notes: [...original.notes, ...uncertainNotes] }, evidence);
  const breach = [election, ...(needsLog(step) ? [earlyAnswer, wrongGet] : [])].find((each) => each?.isCertain);
  if (withholdsAdvice(step, attempt)) return breach === undefined ? attempt : withProvenFailure(breach, attempt);
  if (breach !== undefined) {
    const otherAdvice = adviceForViolation(step, attempt, { breach, evidence });
    return { ...withProvenFailure(breach, attempt), ...(otherAdvice !== undefined && { otherAdvice }) };
  }
  if (attempt.outcome === "stuck" && evidence.noReplies !== undefined)
    return { ...attempt, proof: evidence.noReplies.text, otherAdvice: NO_REPLIES_ADVICE };
  if (disagreesOnLeaderField(step, attempt) && evidence.selfNaming !== undefined)
    return { ...attempt, proof: evidence.selfNaming.text, otherAdvice: SELF_NAMING_ADVICE };
  if (lacksLeaderInSetup(attempt, evidence)) return { ...attempt, otherAdvice: SETUP_ELECTION_ADVICE };
  if (attempt.outcome === "not-staged" && attempt.observed?.includes(NO_CAMPAIGN))
    return { ...attempt, otherAdvice: NO_CAMPAIGN_ADVICE };
  // A log comparison that is too strict lets no candidate win.
  if (attempt.outcome === "stuck" && evidence.endsLeaderless && isTestedBy(step, "vote-without-log-check"))
    return { ...attempt, otherAdvice: `No candidate appears to have won an election. ${step.advice}` };
  const counterEvidence = failedAfterSetup(attempt) ? findCounterEvidence(step, attempt, evidence) : undefined;
  if (counterEvidence === undefined) return attempt;
  const subject = counterEvidence.reliesOnGuessedFields ? "If the guess is right, a violation" : "A violation";
  const otherAdvice = [
    `${subject} of this step's rule would not explain this trace.`,
    ...counterEvidence.fitting.map(possibleCause),
  ].join("\n");
  return { ...attempt, proof: counterEvidence.text, otherAdvice };
}

function possibleCause(kind: MistakeKind): string {
  const { mistake, check } = mistakeOf(kind);
  return `Possible: ${mistake}. To check, ${check}.`;
}

/** Whether the attempt timed out because the replicas named different leaders. Maelstrom's nodes name none. */
function disagreesOnLeaderField({ protocol }: Step, { observed = "" }: Attempt): boolean {
  return protocol !== "maelstrom" && observed.startsWith(NO_AGREED_LEADER);
}

/** Whether the setup timed out while it waited for a leader, or for a request that had no leader to serve it. */
function lacksLeaderInSetup({ outcome, reachedTest, observed = "" }: Attempt, evidence: StepEvidence): boolean {
  return outcome === "stuck" && !reachedTest && (evidence.endsLeaderless || observed.startsWith(NO_AGREED_LEADER));
}

/** Adds a crashed replica's stderr, and a note if the error itself points to the mistake that the step tests. */
function withCrash(step: Step, attempt: Attempt, { crash }: StepEvidence): Attempt {
  const { kind, stderr = [] } = crash ?? {};
  if (stderr.length === 0) return attempt;
  if (kind !== "oversized-datagram" || !isTestedBy(step, kind)) return { ...attempt, stderr };
  const { mistake, advice } = mistakeOf(kind);
  return { ...attempt, stderr, notes: [...attempt.notes, `The error suggests that ${mistake}. ${advice}`] };
}

function withProvenFailure({ text: proof }: Evidence, attempt: Attempt): Attempt {
  const { outcome } = attempt;
  if (outcome === "passed" || outcome === "not-staged") return { ...attempt, outcome: "wrong", observed: proof, proof };
  return { ...attempt, outcome: outcome === "stuck" ? "wrong" : outcome, proof };
}

/**
 * Returns the advice for a proven violation, or undefined if the step's own advice applies. It applies if the step saw
 * its typical symptom, and the trace neither shows another cause nor shows that the step's rule was followed. The
 * proven violation may then be only a consequence of breaking that rule.
 */
function adviceForViolation(
  step: Step,
  attempt: Attempt,
  { breach: { fitting }, evidence }: { readonly breach: Evidence; readonly evidence: StepEvidence },
): string | undefined {
  const advice = fitting.map((kind) => mistakeOf(kind).advice).join(" ");
  if (!failedAfterSetup(attempt) || !step.symptoms.includes(attempt.outcome)) return advice;
  if (attempt.outcome === "wrong" && fitting.some((kind) => isTestedBy(step, kind))) return undefined;
  const isExplained = fitting.some((kind) => kind === evidence.wrongGet?.fitting[0]);
  if (isExplained || findCounterEvidence(step, attempt, evidence) !== undefined) return advice;
  return undefined;
}

/** Returns evidence that the failure was not caused by a violation of the step's rule, if there is any. */
function findCounterEvidence(
  step: Step,
  { outcome }: Attempt,
  { wrongGet, leaderless }: StepEvidence,
): Evidence | undefined {
  if (outcome !== "stuck") return wrongGet?.refuted.some((kind) => isTestedBy(step, kind)) ? wrongGet : undefined;
  // Without a leader, the only log rule that applies is the voters' up-to-date check.
  return needsLog(step) && !isTestedBy(step, "vote-without-log-check") ? leaderless : undefined;
}

function isTestedBy({ name }: Step, kind: MistakeKind): boolean {
  return mistakeOf(kind).step?.split(" ").includes(name) ?? false;
}

/** Whether the step expects the replicas to replicate a log. */
export function needsLog({ name }: Step): boolean {
  const stepIndex = (wanted: string) => STEPS.findIndex((step) => step.name === wanted);
  return stepIndex(name) > stepIndex(LAST_STEP_WITHOUT_LOG);
}
