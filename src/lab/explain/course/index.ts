// The entry point of the diagnosis. It applies every rule to a course run's trace, and orders the findings by how directly they explain the
// verdict.
import { finish, type Steps } from "../../../base/index.ts";
import type { Recording } from "../recording/recording.ts";
import { count } from "../text/words.ts";
import { busyMachineOf } from "./busy-machine.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { doubleVote, minorityLeader, noStepDown, olderTerm, outdatedLeader, twoLeaders } from "./elections.ts";
import { causeOf, type RuleFinding } from "./finding.ts";
import { type LeadershipSpan, leadershipsOf } from "./leadership.ts";
import { isMistake } from "./mistakes.ts";
import { crashes, messageCount, oversizedMessages, protocolViolations, silentReplica } from "./processes.ts";
import { earlyAnswers, noReplication } from "./replication.ts";
import { endlessRefusals, unrepairedGap, wrongRedirects } from "./stalls.ts";
import { leaderlessPeriod, needlessElections } from "./timers.ts";
import { unansweredRequests } from "./unanswered.ts";
import { explainWrongGets } from "./wrong-gets.ts";

/** The checks that fail when requests go unanswered. */
const PROGRESS_CHECKS = /^(?:unanswered|state stored|gets generated|message floor)/;

/** Any change of leader can expose these mistakes, so needless elections are reported before them. */
const EXPOSED = ["read-before-commit-in-term", "read-at-deposed-leader", "unacknowledged-put", "entries-not-applied"];

/** A commit without a majority can make a lost put look like one of these. */
const LOSSES = ["entries-not-applied", "vote-without-log-check"];

/** This many needless elections matter even in a run with faults. */
const CONSTANT_ELECTIONS = 15;

/** A shorter leadership stalls few requests. */
const LASTING_MS = 2000;

const TIER_RULES = new Map(Object.entries({ failures: unansweredRequests, total_msgs: messageCount }));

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
    ? recorded.failed.map(({ name, detail }) => `Failed the check “${name}”: ${detail.split("\n")[0]}.`)
    : violations.slice(0, 1).map(({ violation }) => `Broke the rule “${violation.rule}”: ${violation.detail}.`);
  const verdict = recorded?.passed ? "passed" : recorded || failures.length > 0 ? "failed" : "not recorded";
  const findings = recording.isOfCourse ? yield* findingsOf(recording, verdict) : [];
  const busyMachine = busyMachineOf(recording);
  const diagnosis = {
    verdict,
    ...(busyMachine && { busyMachine }),
    failures,
    causes: findings.map((finding) => causeOf(recording, finding)),
  } as const;
  diagnoses.set(recording, { eventCount, diagnosis });
  return diagnosis;
}

/** Crashes and protocol violations, one explanation of the wrong or missing answers, and then only proven mistakes. */
function* findingsOf(recording: Recording, verdict: Diagnosis["verdict"]): Steps<readonly RuleFinding[]> {
  const leaderships = leadershipsOf(recording);
  const election = minorityLeader(recording, leaderships) ?? doubleVote(recording) ?? twoLeaders(leaderships);
  yield;
  const unsafe = election ?? earlyAnswers(recording) ?? outdatedLeader(recording, leaderships);
  const latent = [unsafe, olderTerm(recording), noStepDown(recording, leaderships)];
  const churn = (min?: number) => needlessElections(recording, leaderships, min);
  if (verdict === "passed")
    return distinct([churn(CONSTANT_ELECTIONS), ...latent, ...lostTiers(recording)]).map(withoutGuess);
  yield;
  const direct = [...crashes(recording), ...protocolViolations(recording)];
  const read = explainWrongGets(recording, leaderships);
  const wrong = unsafe?.kind === "commit-quorum" && LOSSES.includes(read?.kind ?? "") ? unsafe : read;
  yield;
  const isStalled = isStorm(recording) || lacksAnswers(recording);
  const hasFaults = recording.partitions.all.length + recording.lifeEvents.length > 0;
  const lastResort = isStorm(recording) ? messageCount : unansweredRequests;
  const explanations = [
    wrong && wrong.kind !== "unknown" && !EXPOSED.includes(wrong.kind) ? wrong : undefined,
    wrong || isStalled ? churn(hasFaults ? CONSTANT_ELECTIONS : undefined) : undefined,
    isStalled ? stallOf(recording, leaderships) : undefined,
    wrong?.kind === "unknown" ? (unsafe ?? olderTerm(recording) ?? wrong) : wrong,
    isStalled ? (churn() ?? election ?? lastResort(recording)) : undefined,
  ];
  const explanation = explanations.find((finding) => finding !== undefined);
  const isConsequence = direct.length > 0 && explanation !== wrong;
  const proven = latent.filter((finding) => finding?.evidence === undefined);
  const findings = [...direct, ...distinct([isConsequence ? undefined : explanation, ...proven])];
  return findings.length > 0 || verdict !== "failed" ? findings : [unsafe ?? unexplained(recording)];
}

function stallOf(recording: Recording, leaderships: readonly LeadershipSpan[]): RuleFinding | undefined {
  const lasting = leaderships.filter(({ from, to }) => to - from > LASTING_MS);
  return (
    noStepDown(recording, leaderships, lasting) ??
    oversizedMessages(recording) ??
    noReplication(recording) ??
    wrongRedirects(recording) ??
    leaderlessPeriod(recording) ??
    unrepairedGap(recording, leaderships) ??
    endlessRefusals(recording) ??
    silentReplica(recording)
  );
}

function isStorm({ events }: Recording): boolean {
  return events.some((event) => event.type === "annotation" && event.topic === "packet-storm");
}

/** Without a verdict, a run counts as stalled when a quarter of its requests have no answer. */
function lacksAnswers({ verdict, violations, operations: { all } }: Recording): boolean {
  if (violations.some(({ violation }) => violation.rule === "redirect-storm")) return true;
  if (verdict !== undefined) return verdict.failed.some(({ name }) => PROGRESS_CHECKS.test(name));
  return all.filter(({ returned }) => returned === undefined).length * 4 > all.length;
}

/** The facts behind the metrics in which a passed run missed full credit. Second answers have a warning of the runner. */
function lostTiers(recording: Recording): readonly (RuleFinding | undefined)[] {
  const lost = recording.verdict?.scores?.filter(({ tier }) => tier === "partial" || tier === "none") ?? [];
  return lost.map(({ metric }) => TIER_RULES.get(metric)?.(recording));
}

/** Removes the guess from a finding, for a run that passed. The facts stay, and so do the mistakes that would fit them. */
function withoutGuess({ evidence, kind, candidates = [], ...facts }: RuleFinding): RuleFinding {
  if (evidence === undefined || !isMistake(kind)) return { ...facts, kind, candidates };
  return { ...facts, kind: "unknown", candidates: candidates.length > 0 ? [kind, ...candidates] : [] };
}

function unexplained(recording: Recording): RuleFinding {
  const { peers, operations } = recording;
  const proof = `It has ${count(operations.all.length, "request")} and ${count(peers.length, "message")} between replicas.`;
  const steps = [{ event: operations.all[0]?.event ?? 1, name: "Start", text: "The run's requests begin." }];
  return { kind: "unknown", title: "No rule of the diagnosis explains this run", proof, steps };
}

/** The first finding of each kind. */
function distinct(findings: readonly (RuleFinding | undefined)[]): readonly RuleFinding[] {
  const found = findings.filter((finding) => finding !== undefined);
  return found.filter((finding) => finding === found.find(({ kind }) => kind === finding.kind));
}
