// Diagnoses a course run from its trace alone: applies every rule, and orders the findings by how directly they explain the verdict.
import type { Recording } from "../recording.ts";
import { count, seconds } from "../words.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { doubleVote, minorityLeader, noStepDown, olderTerm, outdatedLeader, twoLeaders } from "./elections.ts";
import { causeOf, type Finding } from "./finding.ts";
import { reignsOf } from "./leadership.ts";
import type { CauseKind } from "./mistakes.ts";
import { crashes, messageCount, oversizedMessages, protocolViolations, silentReplica } from "./processes.ts";
import { earlyAnswers, noReplication } from "./replication.ts";
import { endlessRefusals, unrepairedGap, wrongRedirects } from "./stalls.ts";
import { needlessElections, noLeader } from "./timers.ts";
import { unansweredRequests } from "./unanswered.ts";
import { explainWrongGets, unsafeGet } from "./wrong-gets.ts";

/** More causes than this hide the first. */
const CAUSES_MAX = 3;

/** The checks that fail when requests go unanswered. */
const PROGRESS_CHECKS = /^(?:unanswered|state stored|gets generated|message floor)/;

/** Any change of leader can expose these, so needless elections come before them. */
const EXPOSED_BY_ELECTIONS: readonly CauseKind[] = [
  "read-before-commit-in-term",
  "read-at-deposed-leader",
  "unacknowledged-put",
  "answers-out-of-order",
  "entries-not-applied",
  "unknown",
];

/** So many needless elections matter even in a run with faults. */
const CONSTANT_ELECTIONS = 15;

/** A shorter reign stalls few requests. */
const LASTING_MS = 2000;

const diagnoses = new WeakMap<Recording, { readonly eventCount: number; readonly diagnosis: Diagnosis }>();

/** The verdict of a recorded run and its causes. Only course runs have causes. */
export function diagnose(recording: Recording): Diagnosis {
  const { eventCount, verdict: recorded, violations } = recording;
  const known = diagnoses.get(recording);
  if (known?.eventCount === eventCount) return known.diagnosis;
  recording.complete();
  const failures = recorded
    ? recorded.failed.map(({ name, detail }) => `Failed the check “${name}”: ${detail.split("\n")[0]}.`)
    : violations.slice(0, 1).map(({ violation }) => `Broke the rule “${violation.rule}”: ${violation.detail}.`);
  const verdict = recorded?.passed ? "passed" : recorded || failures.length > 0 ? "failed" : "not recorded";
  const findings = recording.isOfCourse ? findingsOf(recording, verdict) : [];
  const causes = findings.slice(0, CAUSES_MAX).map((finding) => causeOf(recording, finding));
  const diagnosis = { verdict, failures, causes } as const;
  diagnoses.set(recording, { eventCount, diagnosis });
  return diagnosis;
}

function findingsOf(recording: Recording, verdict: Diagnosis["verdict"]): readonly Finding[] {
  const reigns = reignsOf(recording);
  const minority = minorityLeader(recording, reigns);
  const elections = [minority, doubleVote(recording) ?? (minority ? undefined : twoLeaders(reigns))];
  const latent = [
    ...elections,
    earlyAnswers(recording),
    outdatedLeader(recording, reigns),
    olderTerm(recording),
    noStepDown(recording, reigns),
    unsafeGet(recording),
  ];
  if (verdict === "passed") return distinct([...latent, ...lostTiers(recording)]).map(withoutGuess);

  const wrong = explainWrongGets(recording, reigns);
  const isStorm = recording.warnings.has("packet-storm");
  const isStalled = isStorm || lacksAnswers(recording);
  const lasting = reigns.filter(({ from, to }) => to - from > LASTING_MS);
  const stalls = isStalled
    ? [
        noStepDown(recording, reigns, lasting),
        oversizedMessages(recording),
        noReplication(recording),
        wrongRedirects(recording),
        noLeader(recording),
        unrepairedGap(recording, reigns),
        endlessRefusals(recording),
        silentReplica(recording),
      ]
    : [];
  const hasFaults = recording.cuts.all.length + recording.lifeEvents.length > 0;
  const isExposed = wrong.slice(0, 1).every(({ kind }) => EXPOSED_BY_ELECTIONS.includes(kind));
  const findings = distinct([
    ...crashes(recording),
    ...protocolViolations(recording),
    ...(isExposed ? [] : wrong.slice(0, 1)),
    isStalled || wrong.length > 0
      ? needlessElections(recording, reigns, hasFaults ? CONSTANT_ELECTIONS : undefined)
      : undefined,
    ...stalls,
    ...wrong,
    ...(isStalled ? [needlessElections(recording, reigns), ...elections] : []),
    ...(isStalled ? [isStorm ? messageCount(recording) : undefined, unansweredRequests(recording)] : []),
    ...latent,
  ]);
  return findings.length > 0 || verdict !== "failed" ? findings : [unexplained(recording)];
}

/** Without a verdict, a run counts as stalled when a quarter of its requests have no answer. */
function lacksAnswers({ verdict, violations, operations: { all } }: Recording): boolean {
  if (violations.some(({ violation }) => violation.rule === "redirect-storm")) return true;
  if (verdict !== undefined) return verdict.failed.some(({ name }) => PROGRESS_CHECKS.test(name));
  return all.filter(({ returned }) => returned === undefined).length * 4 > all.length;
}

/** The facts behind the metrics in which a passed run missed full credit. */
function lostTiers(recording: Recording): readonly (Finding | undefined)[] {
  const isLost = (name: string): boolean =>
    recording.verdict?.scores?.some(({ metric, tier }) => metric === name && (tier === "partial" || tier === "none")) ??
    false;
  return [
    isLost("failures") ? unansweredRequests(recording) : undefined,
    isLost("duplicates") ? duplicateAnswers(recording) : undefined,
    isLost("total_msgs") ? messageCount(recording) : undefined,
  ];
}

function duplicateAnswers({ operations }: Recording): Finding | undefined {
  const repeated = operations.all.flatMap(({ attempts, ok }) => {
    const second = attempts.at(-1)?.answers[1];
    return ok && second ? [{ ok, second }] : [];
  });
  const [first] = repeated.toSorted((one, other) => one.second.event - other.second.event);
  if (first === undefined) return undefined;
  const { ok, second } = first;
  const text = `${second.from} answered a request at ${seconds(second.at)} that ${ok.from} had answered at ${seconds(ok.at)}.`;
  const steps = [{ event: second.event, name: "Second answer", text, isBroken: true }];
  return {
    kind: "duplicate-answers",
    title: `${count(repeated.length, "request")} got a second answer`,
    proof: text,
    steps,
  };
}

/** A passed run is told the facts only. */
function withoutGuess({ evidence, candidates = [], ...facts }: Finding): Finding {
  if (evidence === undefined) return { ...facts, candidates };
  return { ...facts, kind: facts.kind === "commit-quorum" ? "answer-before-commit" : "unknown" };
}

function unexplained(recording: Recording): Finding {
  const { peers, operations } = recording;
  const proof = `It has ${count(operations.all.length, "request")} and ${count(peers.length, "message")} between replicas.`;
  const steps = [{ event: operations.all[0]?.event ?? 1, name: "Start", text: "The run's requests begin." }];
  return { kind: "unknown", title: "No rule of the diagnosis explains this run", proof, steps };
}

/** The first finding of each kind; crashes and protocol violations may differ within their kind. */
function distinct(findings: readonly (Finding | undefined)[]): readonly Finding[] {
  const found = findings.filter((finding) => finding !== undefined);
  return found.filter(
    ({ kind }, place) =>
      kind === "crash" || kind === "protocol" || found.findIndex((other) => other.kind === kind) === place,
  );
}
