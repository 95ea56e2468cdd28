// Applies the diagnosis rules to one attempt at a step. A step checks only the responses to clients, but its trace may
// prove that another rule was violated, or that the step's own rule was followed.
import type { Steps } from "../../../base/index.ts";
import { isAppend } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import { seconds } from "../text/words.ts";
import { hasUnambiguousMessages, PROVABLE_READS } from "./ambiguous-messages.ts";
import { doubleVote, minorityLeader, noStepDown, twoLeaders } from "./elections.ts";
import type { RuleFinding } from "./finding.ts";
import { guessCaveat } from "./guessed-fields.ts";
import { type LeadershipSpan, leadershipsOf } from "./leadership.ts";
import { isMistake, type MistakeKind } from "./mistakes.ts";
import { crashes } from "./processes.ts";
import { answeredOperations, earlyAnswers, isUnconfirmed, requestLabel } from "./replication.ts";
import { leaderlessPeriods, unansweredVoteRequests } from "./timers.ts";
import { explainWrongGet, type WrongGet, wrongGetsOf } from "./wrong-gets.ts";

/** Facts of a trace, and the mistakes that they concern. */
export interface Evidence {
  /** The facts, in complete sentences. */
  readonly text: string;
  /** The mistakes that fit the facts, the most likely first. */
  readonly fitting: readonly MistakeKind[];
  /** The mistakes that the facts exclude as the cause. */
  readonly refuted: readonly MistakeKind[];
  /** Whether the facts prove one of the `fitting` mistakes, without guessing what the messages mean. */
  readonly isCertain: boolean;
  /** Whether `text` ends with a caveat, because it depends on a guess about a message field. */
  readonly reliesOnGuessedFields?: boolean;
}

/** The findings from the trace of one attempt. */
export interface StepEvidence {
  /** The exit of a replica that ended the attempt. */
  readonly crash: Pick<RuleFinding, "kind" | "stderr"> | undefined;
  /** A violation of an election rule. */
  readonly election: Evidence | undefined;
  /** A put that was acknowledged before a majority could have stored it. */
  readonly earlyAnswer: Evidence | undefined;
  /** The facts behind a wrong answer to a get. */
  readonly wrongGet: Evidence | undefined;
  /** A connected majority that still had no leader when the attempt ended. */
  readonly leaderless: Evidence | undefined;
  /** Whether the attempt appears to have ended without a leader, even if the messages are ambiguous. */
  readonly endsLeaderless: boolean;
  /** Vote requests to which no replica ever replied. */
  readonly noReplies: Evidence | undefined;
  /** A follower that names itself as the leader in its replies to the real one. */
  readonly selfNaming: Evidence | undefined;
}

/** The minimum leaderless period to report. A shorter one may be just one of many elections in a longer stall. */
const LEADERLESS_MS = 5000;

/** A step has too few puts to distinguish these. */
const EARLY_ANSWER: readonly MistakeKind[] = ["commit-quorum", "answer-before-commit"];

/** Examines the trace of an attempt. Call it after the last event. */
export function* examineStepTrace(recording: Recording): Steps<StepEvidence> {
  yield* recording.completeInSteps();
  const evidence = yield* collectEvidence(recording);
  const { election, wrongGet, leaderless } = evidence;
  if (recording.guesses.length === 0 || !(election?.isCertain || wrongGet || leaderless)) return evidence;
  // As in guessed-fields.ts, evidence counts as a fact only if it is also found without the guesses.
  const independent = yield* collectEvidence(yield* recording.withoutGuesses());
  const withCaveat = (found: Evidence | undefined, other: Evidence | undefined): Evidence | undefined => {
    if (found === undefined || found.text === other?.text) return found;
    return { ...found, text: `${found.text} ${guessCaveat(recording)}`, isCertain: false, reliesOnGuessedFields: true };
  };
  return {
    ...evidence,
    election: election?.isCertain ? (independent.election ?? { ...election, isCertain: false }) : election,
    wrongGet: withCaveat(wrongGet, independent.wrongGet),
    leaderless: withCaveat(leaderless, independent.leaderless),
  };
}

function* collectEvidence(recording: Recording): Steps<StepEvidence> {
  const leaderships = leadershipsOf(recording);
  const broken = brokenElection(recording, leaderships);
  yield;
  const isUnambiguous = hasUnambiguousMessages(recording);
  yield;
  // If values are not visible in appends, the replication of a put may have gone undetected.
  const showsValues = recording.peers.some((message) => isAppend(message) && message.puts.length > 0);
  const earlyAnswer = showsValues ? earlyAnswerEvidence(recording) : undefined;
  yield;
  const unanswered = isUnambiguous ? unansweredVoteRequests(recording) : undefined;
  const leaderless = leaderlessEvidence(recording);
  return {
    crash: crashes(recording)[0],
    election: broken && { ...evidenceOf(broken), isCertain: isUnambiguous },
    earlyAnswer,
    wrongGet: wrongGetEvidence(recording, leaderships, isUnambiguous),
    leaderless: isUnambiguous ? leaderless : undefined,
    endsLeaderless: leaderless !== undefined,
    noReplies: unanswered && evidenceOf(unanswered),
    selfNaming: selfNamingEvidence(recording),
  };
}

/**
 * Returns the finding that a step's recorded proof describes, unless the proof is about a wrong get. The wording of a
 * proof depends on the protocol and on the release that recorded it, so the two are matched by their first timestamp.
 */
export function findingOfProof(recording: Recording, proof: string): RuleFinding | undefined {
  const firstTimeIn = (text: string) => text.match(/\d+\.\d{3} s/)?.[0];
  const findings = [
    brokenElection(recording, leadershipsOf(recording)),
    earlyAnswers(recording),
    unansweredVoteRequests(recording),
    ...leaderlessPeriods(recording),
  ];
  return findings.find(
    (finding) => finding !== undefined && firstTimeIn(evidenceOf(finding).text) === firstTimeIn(proof),
  );
}

/** Returns the wrong get that failed a step. Earlier wrong gets are polls, whose values the step ignores. */
export function failingGetOf(recording: Recording): WrongGet | undefined {
  return wrongGetsOf(recording).find(({ get }) => get.ok.at === recording.violations[0]?.violation.at);
}

function brokenElection(recording: Recording, leaderships: readonly LeadershipSpan[]): RuleFinding | undefined {
  const unelected = noStepDown(recording, leaderships);
  return (
    doubleVote(recording) ??
    minorityLeader(recording, leaderships) ??
    twoLeaders(leaderships) ??
    (unelected?.evidence === undefined ? unelected : undefined)
  );
}

function earlyAnswerEvidence(recording: Recording): Evidence | undefined {
  const finding = earlyAnswers(recording);
  if (finding === undefined) return undefined;
  const early = answeredOperations(recording, "put").map((put) => isUnconfirmed(recording, put, put.ok));
  const isOnlyFirst = early.length > 1 && early.lastIndexOf(true) === 0;
  const hint = isOnlyFirst ? " It was the first put, so check how a new leader initializes matchIndex." : "";
  return { text: evidenceOf(finding).text + hint, fitting: EARLY_ANSWER, refuted: [], isCertain: true };
}

function wrongGetEvidence(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  isUnambiguous: boolean,
): Evidence | undefined {
  const wrong = failingGetOf(recording);
  if (wrong === undefined) return undefined;
  const finding = explainWrongGet(recording, leaderships, wrong);
  const { text, fitting } = evidenceOf(finding, finding.proof);
  const receipt = receiptOfMissedPut(recording, wrong);
  // A leader that lacked the put may have deleted it from the reader's log.
  const refuted = finding.kind === "vote-without-log-check" ? [] : (receipt?.refuted ?? []);
  return {
    text: receipt === undefined ? text : `${text} ${receipt.text}`,
    fitting: fitting.filter((kind) => !refuted.includes(kind)),
    refuted,
    isCertain: isUnambiguous && finding.evidence === undefined && PROVABLE_READS.includes(finding.kind),
  };
}

/** Finds evidence that the replica whose get missed a put had accepted that put as a follower. */
function receiptOfMissedPut(
  recording: Recording,
  { get, put }: WrongGet,
): Pick<Evidence, "text" | "refuted"> | undefined {
  if (put === undefined) return undefined;
  const { from: reader } = get.ok;
  const replies = recording
    .peersBetween(put.event, get.ok.event)
    .filter(({ from, kind, isAnswer }) => from === reader && kind === "append" && isAnswer);
  const receipt = replies.findLast(({ isYes, request }) => isYes === true && request?.puts.includes(put));
  // Ignore rejections sent to other leaders, which may be due to a stale term.
  const refusal = replies.findLast(({ isYes, to }) => isYes === false && to === receipt?.to);
  if (receipt === undefined || (refusal?.event ?? 0) > receipt.event) return undefined;
  const confirmed = `confirmed an AppendEntries request with the put ${requestLabel(put)} at ${seconds(receipt.at)}`;
  if (refusal === undefined) return { text: `${reader} had ${confirmed}.`, refuted: ["vote-without-log-check"] };
  return {
    text: `${reader} had rejected an AppendEntries request at ${seconds(refusal.at)}, and then ${confirmed}.`,
    refuted: ["vote-without-log-check", "no-backtracking"],
  };
}

/** Longer than any usual heartbeat interval. */
const RECENT_MS = 1000;

/** Examines the last reply to an append, unless it is a rejection: a second leader would rightly name itself in that. */
function selfNamingEvidence({ peers }: Recording): Evidence | undefined {
  const reply = peers.findLast(({ kind, isAnswer }) => kind === "append" && isAnswer);
  if (reply === undefined || reply.isYes === false || reply.fields.get("leader") !== reply.from) return undefined;
  // Replicas that all claim to lead also name themselves, but they still need an election.
  const appends = peers.filter((message) => isAppend(message) && message.at > reply.at - RECENT_MS);
  if (new Set(appends.map(({ from }) => from)).size !== 1) return undefined;
  const { from, to, type, at } = reply;
  const text = `At ${seconds(at)}, ${from} replied to ${to} with \`${type}\`, but put its own ID in the "leader" field.`;
  return { text, fitting: [], refuted: [], isCertain: false };
}

function leaderlessEvidence(recording: Recording): Evidence | undefined {
  const since = (recording.violations[0]?.violation.at ?? recording.endedAt) - LEADERLESS_MS;
  const recent = recording.operations.all.flatMap((request) =>
    request.attempts.filter(({ at }) => at >= since).map((last) => ({ request, last })),
  );
  const stall = leaderlessPeriods(recording).find(({ explains }) => recent.length > 0 && recent.every(explains));
  return stall && evidenceOf(stall);
}

function evidenceOf(finding: RuleFinding, text = `${finding.title}. ${finding.proof}`): Evidence {
  const fitting = [finding.kind, ...(finding.candidates ?? [])].filter(isMistake);
  return { text, fitting, refuted: [], isCertain: false };
}
