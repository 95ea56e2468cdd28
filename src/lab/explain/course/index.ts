// The entry point of the diagnosis. It applies every rule to a course run's trace, and orders the findings by how much
// they explain.
import { runAllSteps, type Steps } from "../../../base/index.ts";
import type { Recording } from "../recording/recording.ts";
import { count, seconds } from "../text/words.ts";
import { withAmbiguityCaveats } from "./ambiguous-messages.ts";
import { detectBusyMachine } from "./busy-machine.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { decreasedTerm, doubleVote, minorityLeader, noStepDown, outdatedLeader, twoLeaders } from "./elections.ts";
import { causesOfStep } from "./failed-step.ts";
import { causeOf, distinctFindings, type RankedFinding, type RuleFinding } from "./finding.ts";
import { findingsWithCaveats } from "./guessed-fields.ts";
import { type LeadershipSpan, leadershipsOf } from "./leadership.ts";
import { lostCreditFindings } from "./lost-credit.ts";
import { isMistake } from "./mistakes.ts";
import { crashes, earlyMessage, isStorm, messageCount, protocolViolations } from "./processes.ts";
import { earlyAnswers, noReplication } from "./replication.ts";
import { lacksProgress, stallsOf } from "./stalls.ts";
import { blockingReceive, needlessElections } from "./timers.ts";
import { explainWrongGets } from "./wrong-gets.ts";

/** These violations invalidate responses or exclude a replica from the run, so they fully explain missing responses. */
const RESPONSE_BLOCKING_RULES = ["incorrect-message", "not-utf8", "never-said-hello"];

/** A commit without a majority can make a lost put look like one of these. */
const LOST_PUT_KINDS = ["entries-not-applied", "vote-without-log-check"];

/** The number of unnecessary elections that is reported even in a run with injected faults. */
const EXCESSIVE_ELECTIONS = 15;

const diagnoses = new WeakMap<Recording, { readonly eventCount: number; readonly diagnosis: Diagnosis }>();

/** The verdict of a recorded run and its causes. Only course runs have causes. */
export function diagnose(recording: Recording): Diagnosis {
  return runAllSteps(diagnoseInSteps(recording));
}

export function* diagnoseInSteps(recording: Recording): Steps<Diagnosis> {
  const { eventCount } = recording;
  const known = diagnoses.get(recording);
  if (known?.eventCount === eventCount) return known.diagnosis;
  yield* recording.completeInSteps();
  const failures = failuresOf(recording);
  const verdict = verdictOf(recording);
  // A step records the cause of its failure, and already accounts for the runner's stalls.
  const explanation = recording.isCourseStep ? { causes: causesOfStep(recording) } : yield* explainRun(recording);
  const diagnosis = { verdict, failures, ...explanation };
  diagnoses.set(recording, { eventCount, diagnosis });
  return diagnosis;
}

function verdictOf({ verdict, violations }: Recording): Diagnosis["verdict"] {
  if (verdict !== undefined) return verdict.passed ? "passed" : "failed";
  return violations.length > 0 ? "failed" : "not recorded";
}

function failuresOf({ verdict, violations }: Recording): readonly string[] {
  if (verdict === undefined) {
    return violations.slice(0, 1).map(({ violation }) => `Broke the rule “${violation.rule}”: ${violation.detail}.`);
  }
  return verdict.failed.map(
    ({ name, detail }) => `Failed the check “${name}”: ${detail.split("\n")[0]?.replace(/\.$/, "")}.`,
  );
}

/**
 * Explains a run. If it passed, guesses and findings that machine load can explain are omitted. If it failed, such
 * findings are reported without blaming the replica.
 */
function* explainRun(recording: Recording): Steps<Pick<Diagnosis, "busyMachine" | "causes">> {
  const busyMachine = detectBusyMachine(recording);
  const isExplainedByLoad = ({ mayBeLoad = false }: RuleFinding): boolean => mayBeLoad && busyMachine !== undefined;
  const collected = recording.isCourseRun ? yield* findingsWithCaveats(recording, collectFindings) : [];
  const found = withAmbiguityCaveats(recording, collected);
  const findings = recording.verdict?.passed
    ? found.filter((finding) => !isExplainedByLoad(finding)).map(withoutGuess)
    : found.map((finding) => (isExplainedByLoad(finding) ? withoutBlame(finding) : finding));
  return { ...(busyMachine && { busyMachine }), causes: findings.map((finding) => causeOf(recording, finding)) };
}

/**
 * Returns the findings in report order: crashes and protocol violations, then the causes of incorrect and missing
 * responses by the number of requests affected, and then all other findings.
 */
function* collectFindings(recording: Recording): Steps<readonly RuleFinding[]> {
  const leaderships = leadershipsOf(recording);
  const election = minorityLeader(recording, leaderships) ?? doubleVote(recording) ?? twoLeaders(leaderships);
  yield;
  const safetyViolation =
    election ?? noReplication(recording) ?? earlyAnswers(recording) ?? outdatedLeader(recording, leaderships);
  const brokenRules = [safetyViolation, decreasedTerm(recording), noStepDown(recording, leaderships)];
  const remarks = [
    blockingReceive(recording),
    needlessElections(recording, leaderships, EXCESSIVE_ELECTIONS),
    earlyMessage(recording),
  ];
  yield;
  if (recording.verdict?.passed)
    return distinctFindings([...brokenRules, ...lostCreditFindings(recording), ...remarks]);

  const fatalErrors = fatalErrorsOf(recording);
  const wrong = wrongAnswers(recording, leaderships, safetyViolation);
  yield;
  const missing = missingAnswers(recording, leaderships, fatalErrors);
  const ranked = [...wrong, ...missing].toSorted((one, other) => other.failedRequests - one.failedRequests);
  const storm = isStorm(recording) ? messageCount(recording) : undefined;
  const proven = brokenRules.filter((finding) => finding?.evidence === undefined);
  const findings = [...fatalErrors, ...distinctFindings([...ranked, storm, ...proven])];
  if (findings.length === 0 && verdictOf(recording) === "failed")
    findings.push(safetyViolation ?? allKilled(recording) ?? unexplained(recording));
  const isNew = ({ title }: RuleFinding): boolean => findings.every((finding) => finding.title !== title);
  return [...findings, ...distinctFindings(remarks).filter(isNew)];
}

/** Crashes and protocol violations, each of which fails a run by itself. */
function fatalErrorsOf(recording: Recording): readonly RuleFinding[] {
  const early = hasViolated(recording, ["message-before-hello"]) ? earlyMessage(recording) : undefined;
  return [...crashes(recording), ...protocolViolations(recording), ...(early ? [early] : [])];
}

/**
 * Returns the causes of missing responses. After a crash, protocol violation or message storm, a stall that suggests no
 * specific mistake is only a consequence, and is omitted.
 */
function missingAnswers(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  fatalErrors: readonly RuleFinding[],
): readonly RankedFinding[] {
  const hasStorm = isStorm(recording);
  if (hasViolated(recording, RESPONSE_BLOCKING_RULES) || !(hasStorm || lacksProgress(recording))) return [];
  const stalls = stallsOf(recording, leaderships);
  if (fatalErrors.length === 0 && !hasStorm) return stalls;
  return stalls.filter(({ kind, candidates }) => kind !== "unknown" || candidates !== undefined);
}

/** Returns the cause of the incorrect gets. Falls back to a safety violation if the gets are inconclusive. */
function wrongAnswers(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  safetyViolation: RuleFinding | undefined,
): readonly RankedFinding[] {
  const read = explainWrongGets(recording, leaderships);
  if (read === undefined) return [];
  const isInconclusive =
    read.kind === "unknown" || (safetyViolation?.kind === "commit-quorum" && LOST_PUT_KINDS.includes(read.kind));
  const cause = isInconclusive ? (safetyViolation ?? decreasedTerm(recording) ?? read) : read;
  return [{ ...cause, failedRequests: read.failedRequests }];
}

function hasViolated({ violations }: Recording, rules: readonly string[]): boolean {
  return violations.some(({ violation }) => rules.includes(violation.rule));
}

/**
 * Removes the guess from a finding, for a run that passed. The facts stay, and so do the mistakes that would fit them.
 */
function withoutGuess({ evidence, kind, candidates = [], ...facts }: RuleFinding): RuleFinding {
  if (evidence === undefined || !isMistake(kind)) return { ...facts, kind, candidates };
  return { ...facts, kind: "unknown", candidates: [kind, ...candidates] };
}

/** Leaves only the facts of a finding. */
function withoutBlame({ kind, ...facts }: RuleFinding): RuleFinding {
  return { ...facts, kind: isMistake(kind) ? "unknown" : kind, candidates: [], advice: undefined };
}

/** Explains a run that ended because its config killed every replica. Crashes are diagnosed separately. */
function allKilled(recording: Recording): RuleFinding | undefined {
  const kill = recording.lifecycleEvents.findLast(({ type }) => type === "kill");
  if (kill === undefined || !hasViolated(recording, ["no-replica-left"])) return undefined;
  const text = `${kill.replica}, the last running replica, was killed at ${seconds(kill.at)}.`;
  return {
    kind: "unknown",
    title: "The config killed every replica",
    proof: `${text} Raft can serve requests only while a majority is running.`,
    steps: [{ event: kill.event, name: "Killed", text, isBroken: true }],
  };
}

function unexplained(recording: Recording): RuleFinding {
  const { peers, operations } = recording;
  const proof = `The trace has ${count(operations.all.length, "request")} and ${count(peers.length, "message")} between replicas.`;
  const [first] = operations.all;
  const steps = [{ event: first?.event ?? 1, name: "Start", text: first ? "The requests begin." : "The run begins." }];
  return { kind: "unknown", title: "The cause of this failure could not be determined", proof, steps };
}
