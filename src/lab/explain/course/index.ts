// The entry point of the diagnosis. It applies every rule to a course run's trace, and orders the findings by how much they explain.
import { finish, type Steps } from "../../../base/index.ts";
import type { Recording } from "../recording/recording.ts";
import { count } from "../text/words.ts";
import { busyMachineOf } from "./busy-machine.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { doubleVote, minorityLeader, noStepDown, olderTerm, outdatedLeader, twoLeaders } from "./elections.ts";
import { causesOfStep } from "./failed-step.ts";
import { causeOf, distinct, type RankedFinding, type RuleFinding } from "./finding.ts";
import { type LeadershipSpan, leadershipsOf } from "./leadership.ts";
import { type CauseKind, isMistake, mistakeOf } from "./mistakes.ts";
import { crashes, earlyMessage, messageCount, protocolViolations } from "./processes.ts";
import { earlyAnswers, noReplication } from "./replication.ts";
import { lacksProgress, rankStalls, stallsOf } from "./stalls.ts";
import { blockingReceive, needlessElections } from "./timers.ts";
import { explainWrongGets } from "./wrong-gets.ts";

/** These offences spoil answers or keep a replica out of the run, so missing answers need no other cause. */
const SPOILING = ["incorrect-message", "not-utf8", "never-said-hello"];

/** A commit without a majority can make a lost put look like one of these. */
const LOSSES = ["entries-not-applied", "vote-without-log-check"];

/** This many needless elections matter even in a run with faults. */
const CONSTANT_ELECTIONS = 15;

const diagnoses = new WeakMap<Recording, { readonly eventCount: number; readonly diagnosis: Diagnosis }>();

/** The verdict of a recorded run and its causes. Only course runs have causes. */
export function diagnose(recording: Recording): Diagnosis {
  return finish(diagnosing(recording));
}

export function* diagnosing(recording: Recording): Steps<Diagnosis> {
  const { eventCount, verdict: recorded, violations } = recording;
  const known = diagnoses.get(recording);
  if (known?.eventCount === eventCount) return known.diagnosis;
  yield* recording.completing();
  const failures = recorded
    ? recorded.failed.map(
        ({ name, detail }) => `Failed the check “${name}”: ${detail.split("\n")[0]?.replace(/\.$/, "")}.`,
      )
    : violations.slice(0, 1).map(({ violation }) => `Broke the rule “${violation.rule}”: ${violation.detail}.`);
  const verdict = recorded?.passed ? "passed" : recorded || failures.length > 0 ? "failed" : "not recorded";
  const found = recording.isOfCourse && !recording.isOfStep ? yield* findingsOf(recording, verdict) : [];
  // A step allows for the runner's stalls by itself.
  const busyMachine = recording.isOfStep ? undefined : busyMachineOf(recording);
  const fair = busyMachine
    ? found.filter((one) => verdict !== "passed" || !isAboutTiming(one)).map(withoutTiming)
    : found;
  const findings = verdict === "passed" ? fair.map(withoutGuess) : fair;
  const diagnosis = {
    verdict,
    ...(busyMachine && { busyMachine }),
    failures,
    causes: recording.isOfStep ? causesOfStep(recording) : findings.map((finding) => causeOf(recording, finding)),
  } as const;
  diagnoses.set(recording, { eventCount, diagnosis });
  return diagnosis;
}

/** Crashes and protocol violations, then the causes of wrong and missing answers by their number, then what else the trace shows. */
function* findingsOf(recording: Recording, verdict: Diagnosis["verdict"]): Steps<readonly RuleFinding[]> {
  const leaderships = leadershipsOf(recording);
  const election = minorityLeader(recording, leaderships) ?? doubleVote(recording) ?? twoLeaders(leaderships);
  yield;
  const unsafe =
    election ?? noReplication(recording) ?? earlyAnswers(recording) ?? outdatedLeader(recording, leaderships);
  const latent = [unsafe, olderTerm(recording), noStepDown(recording, leaderships)];
  const timers = [blockingReceive(recording), needlessElections(recording, leaderships, CONSTANT_ELECTIONS)];
  const early = earlyMessage(recording);
  yield;
  if (verdict === "passed") return distinct([...latent, ...lostTiers(recording), ...timers, early]);
  const rules = recording.violations.map(({ violation }) => violation.rule);
  const direct = [
    ...crashes(recording),
    ...protocolViolations(recording),
    ...(early && rules.includes("message-before-hello") ? [early] : []),
  ];
  const wrong = wrongAnswers(recording, leaderships, unsafe);
  yield;
  const storm = isStorm(recording) ? messageCount(recording) : undefined;
  const isStalled = (storm || lacksProgress(recording)) && !rules.some((rule) => SPOILING.includes(rule));
  // After a crash or a storm, a stall that suggests no mistake is only a consequence.
  const stalls = (isStalled ? stallsOf(recording, leaderships) : []).filter(
    ({ kind, candidates }) => (direct.length === 0 && !storm) || kind !== "unknown" || candidates !== undefined,
  );
  const ranked = [...wrong, ...stalls].toSorted((one, other) => other.failedRequests - one.failedRequests);
  const proven = latent.filter((finding) => finding?.evidence === undefined);
  const findings = [...direct, ...distinct([...ranked, storm, ...proven])];
  if (findings.length === 0 && verdict === "failed") findings.push(unsafe ?? unexplained(recording));
  const isNew = ({ title }: RuleFinding): boolean => findings.every((finding) => finding.title !== title);
  return [...findings, ...distinct([...timers, early]).filter(isNew)];
}

/** The cause of the wrong gets. A broken rule of safety stands in where the gets themselves show too little. */
function wrongAnswers(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  unsafe: RuleFinding | undefined,
): readonly RankedFinding[] {
  const read = explainWrongGets(recording, leaderships);
  if (read === undefined) return [];
  const isMisread = read.kind === "unknown" || (unsafe?.kind === "commit-quorum" && LOSSES.includes(read.kind));
  const cause = isMisread ? (unsafe ?? olderTerm(recording) ?? read) : read;
  return [{ ...cause, failedRequests: read.failedRequests }];
}

function isStorm({ events }: Recording): boolean {
  return events.some((event) => event.type === "annotation" && event.topic === "packet-storm");
}

/** The facts behind the metrics in which a passed run missed full credit. Second answers have a warning of the runner. */
function lostTiers(recording: Recording): readonly (RuleFinding | undefined)[] {
  const isLost = (name: string): boolean | undefined =>
    recording.verdict?.scores?.some(({ metric, tier }) => metric === name && (tier === "partial" || tier === "none"));
  return [
    ...(isLost("failures") ? rankStalls(recording, []) : []),
    isLost("total_msgs") ? messageCount(recording) : undefined,
  ];
}

/** Removes the guess from a finding, for a run that passed. The facts stay, and so do the mistakes that would fit them. */
function withoutGuess({ evidence, kind, candidates = [], ...facts }: RuleFinding): RuleFinding {
  if (evidence === undefined || !isMistake(kind)) return { ...facts, kind, candidates };
  return { ...facts, kind: "unknown", candidates: [kind, ...candidates] };
}

function isTiming(kind: CauseKind): boolean {
  return isMistake(kind) && mistakeOf(kind).isTiming === true;
}

function isAboutTiming({ kind, candidates = [], timingAdvice }: RuleFinding): boolean {
  const isOnlySuspect = kind === "unknown" && candidates.length > 0 && candidates.every(isTiming);
  return isTiming(kind) || isOnlySuspect || timingAdvice !== undefined;
}

/** Removes the blame and the advice that rest on timing, for a run on a busy machine. The facts stay. */
function withoutTiming(finding: RuleFinding): RuleFinding {
  const { kind, candidates = [] } = finding;
  if (!isAboutTiming(finding)) return { ...finding, candidates: candidates.filter((each) => !isTiming(each)) };
  return { ...finding, kind: isMistake(kind) ? "unknown" : kind, candidates: [], timingAdvice: undefined };
}

function unexplained(recording: Recording): RuleFinding {
  const { peers, operations } = recording;
  const proof = `It has ${count(operations.all.length, "request")} and ${count(peers.length, "message")} between replicas.`;
  const [first] = operations.all;
  const steps = [{ event: first?.event ?? 1, name: "Start", text: first ? "The requests begin." : "The run begins." }];
  return { kind: "unknown", title: "No rule of the diagnosis explains this run", proof, steps };
}
