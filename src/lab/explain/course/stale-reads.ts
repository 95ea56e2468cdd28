// Diagnosis rules for a get that missed an acknowledged put. The put need not be lost: it may be in a log, but not yet
// in the store.
import { isAppend, mayCarry } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import { seconds } from "../text/words.ts";
import { doubleVote, minorityLeader, noStepDown, outdatedLeader, twoLeaders } from "./elections.ts";
import type { RuleFinding } from "./finding.ts";
import { inTerm, type LeadershipSpan, leadershipMoment, partitionMoment } from "./leadership.ts";
import {
  type AnsweredOperation,
  answeredOperations,
  earlyAnswers,
  isUnconfirmed,
  lastSendEvent,
  noReplication,
} from "./replication.ts";

/** A finding whose proof is appended to the description of the get. */
export type Reason = Omit<RuleFinding, "title"> & { readonly title?: string };

interface MissedPut {
  readonly get: AnsweredOperation;
  readonly put: AnsweredOperation;
}

const CANDIDATES = ["read-before-commit-in-term", "vote-without-log-check", "no-truncation"] as const;
const UNKNOWN: Reason = { kind: "unknown", proof: "", steps: [], candidates: CANDIDATES };

/** After this many appends, or this many with entries, a follower has probably learned of a commit. */
const APPENDS_TO_LEARN_COMMIT = { any: 6, withEntries: 2 };

/** A leader is assumed to have applied earlier terms' entries if its correct reads per violation exceed this number. */
const CORRECT_READS_PER_VIOLATION = 2;

/** Explains why a get missed a put. The first rule that fits decides. */
export function staleReason(
  recording: Recording,
  allLeaderships: readonly LeadershipSpan[],
  { get, put }: MissedPut,
): Reason {
  const { from: replica } = get.ok;
  if (allLeaderships.length > 0 && isFollowerRead(recording, get)) {
    const proof = `${replica} was not acting as the leader, and contacted no other replica during the get.`;
    return { kind: "read-at-follower", proof, steps: [] };
  }
  return (
    noReplication(recording) ??
    restartReason(recording, { get, put }) ??
    leadershipReason(recording, allLeaderships, { get, put })
  );
}

/** Detects that the replica restarted between the put and the get, and that no later read returned the value. */
function restartReason(recording: Recording, { get, put }: MissedPut): Reason | undefined {
  const restart = recording.lifecycleEvents.find(
    ({ type, replica, event }) =>
      type === "restart" && replica === get.ok.from && event > put.ok.event && event < get.ok.event,
  );
  if (restart === undefined || laterRead(recording, { get, put })?.isBack === true) return undefined;
  const proof = `${restart.replica} was restarted in between, at ${seconds(restart.at)}.`;
  return {
    kind: "state-lost-in-restart",
    proof,
    steps: [{ event: restart.event, name: "Restart", text: proof }],
    evidence: "A restart clears everything that a replica has not written to disk.",
    candidates: ["entries-not-applied"],
  };
}

/** Compares the leadership that acknowledged the put with the one that answered the get. */
function leadershipReason(
  recording: Recording,
  allLeaderships: readonly LeadershipSpan[],
  { get, put }: MissedPut,
): Reason {
  const { from: replica } = get.ok;
  const leaderships = allLeaderships.filter((each) => beganBeforeAnswer(each, get));
  const reader = leaderships.findLast(({ leader }) => leader === replica);
  const writer = leaderships.findLast(({ leader, event }) => leader === put.ok.from && event < put.ok.event);
  const sincePut = leaderships.filter((each) => each === writer || each === reader || each.event > put.event);
  const newest = sincePut.filter(({ term = 0 }) => term >= (reader?.term ?? 0));
  const brokenElection = electionReason(recording, sincePut);
  if (brokenElection !== undefined) return brokenElection;
  const broken = isUnconfirmed(recording, put, put.ok)
    ? earlyAnswers(recording, put)
    : noStepDown(recording, leaderships, newest);
  if (broken !== undefined) return broken;
  if (reader === undefined || writer === undefined) return UNKNOWN;
  if (hasReplaced(writer, reader)) return deposedLeaderReason(recording, get, { reader, writer });
  if (writer !== reader) {
    return outdatedLeader(recording, sincePut, [put]) ?? newLeaderReason(recording, reader, { get, put });
  }
  return {
    kind: "wrong-store",
    proof: `${replica} led${inTerm(reader)} during both the put and the get.`,
    steps: [],
    evidence: "The same replica acknowledged the put.",
    candidates: ["answer-before-commit"],
  };
}

/** A new leader may respond to a get before its first append, so if the response names it, use its election time. */
function beganBeforeAnswer({ leader, campaign, event }: LeadershipSpan, { ok }: AnsweredOperation): boolean {
  if (leader === ok.leader && campaign !== undefined) return campaign.event < ok.event;
  return event < ok.event;
}

function hasReplaced(newer: LeadershipSpan, older: LeadershipSpan): boolean {
  return newer.leader !== older.leader && (newer.term ?? newer.event) > (older.term ?? older.event);
}

/** A leader without a majority, or two leaders in one term. */
function electionReason(recording: Recording, leaderships: readonly LeadershipSpan[]): Reason | undefined {
  const minority = minorityLeader(recording, leaderships);
  if (minority !== undefined) return minority;
  const competitors = twoLeaders(leaderships);
  if (competitors === undefined) return undefined;
  return doubleVote(recording) ?? competitors;
}

/** Explains a get that was served by a deposed leader, after a newer leader acknowledged the put. */
function deposedLeaderReason(
  recording: Recording,
  get: AnsweredOperation,
  { reader, writer }: { readonly reader: LeadershipSpan; readonly writer: LeadershipSpan },
): Reason {
  const { from: replica, at, leader: namedLeader } = get.ok;
  const proof = `${replica} had led${inTerm(reader)}, and ${writer.leader} had replaced it${inTerm(writer)}.`;
  const steps = [partitionMoment(recording, replica, at), leadershipMoment(writer)];
  const kind = "read-at-deposed-leader";
  if (namedLeader === replica && isUnconfirmed(recording, get, get.ok)) {
    return { kind, proof: `${proof} No majority answered ${replica} during the get.`, steps };
  }
  return {
    kind,
    proof,
    steps,
    evidence: "If the leader had checked with a majority, it would have learned that it was deposed.",
    candidates: ["no-step-down"],
  };
}

/** Explains a get at a new leader that missed a put acknowledged by an earlier leader. */
function newLeaderReason(recording: Recording, leadership: LeadershipSpan, { get, put }: MissedPut): Reason {
  const { leader } = leadership;
  const before = recording.peersBetween(put.event, leadership.event);
  const received = before.filter((one) => one.to === leader && one.arrived < leadership.event && isAppend(one));
  if (!received.some((one) => mayCarry(one, put))) return UNKNOWN;
  const carrier = received.find(({ puts }) => puts.includes(put));
  const arrivalText = carrier ? `The put had reached ${leader} at ${seconds(carrier.arrivedAt)}.` : "";
  const firstCommit = firstOwnCommit(recording, leadership);
  const hasCommitted = firstCommit < get.ok.event;
  const state = `${leader} was the new leader${inTerm(leadership)}${hasCommitted ? "" : ", and had acknowledged no new put yet"}.`;
  const steps = [
    carrier && { event: carrier.arrived, name: "Received", text: arrivalText },
    leadershipMoment(leadership),
  ];
  const facts = { proof: `${arrivalText} ${state}`.trim(), steps };
  if (!recording.peers.some((one) => one.puts.length > 0)) {
    return { ...UNKNOWN, ...facts, candidates: ["no-replication", "entries-not-applied", ...CANDIDATES] };
  }

  // Appends that follow the acknowledgement announce the commit. Some followers ignore it in heartbeats.
  const later = received.filter(({ event }) => event > put.ok.event);
  const withEntries = later.filter((one) => one.isOpaque || one.puts.some(({ event }) => event > put.ok.event));
  const appendsText = `${leader} had received ${later.length} AppendEntries requests since the acknowledgement.`;
  const mayBeUnaware =
    withEntries.length < APPENDS_TO_LEARN_COMMIT.withEntries && later.length < APPENDS_TO_LEARN_COMMIT.any;
  if (!hasCommitted && mayBeUnaware) {
    const evidence = `A follower learns of a commit from the leader's later messages, and ${appendsText}`;
    return { ...facts, kind: "read-before-commit-in-term", evidence, candidates: ["entries-not-applied"] };
  }
  const isRefused = before.some(({ from, isYes, kind }) => from === leader && kind === "append" && isYes === false);
  // Only reads on the same side of the first commit are comparable.
  const correct = correctInheritedReads(recording, leadership).filter(({ ok }) =>
    hasCommitted ? ok.event > firstCommit : ok.event <= firstCommit,
  );
  if (!isRefused && correct.length <= CORRECT_READS_PER_VIOLATION * recording.violations.length) {
    const evidence = hasCommitted
      ? `${leader} had acknowledged a put of its own. Committing that put would commit all earlier entries.`
      : appendsText;
    return { ...facts, kind: "entries-not-applied", evidence, candidates: CANDIDATES.slice(hasCommitted ? 1 : 0) };
  }
  return { ...UNKNOWN, ...facts, candidates: [...CANDIDATES.slice(hasCommitted ? 1 : 0), "entries-not-applied"] };
}

/**
 * The event at which a leader first acknowledged a put that it had received as the leader; Infinity if it never did.
 */
function firstOwnCommit(recording: Recording, { leader, event }: LeadershipSpan): number {
  const own = answeredOperations(recording, "put").filter(
    (put) => put.ok.from === leader && lastSendEvent(put) > event,
  );
  return Math.min(...own.map(({ ok }) => ok.event));
}

/** The gets that a leader answered correctly with a value from before its leadership. */
function correctInheritedReads(recording: Recording, leadership: LeadershipSpan): readonly AnsweredOperation[] {
  const earlierPuts = answeredOperations(recording, "put").filter(({ ok }) => ok.event < leadership.event);
  const inherited = new Set(earlierPuts.map(({ invoked }) => invoked.value));
  return answeredOperations(recording, "get").filter(({ ok, returned, returnedEvent = 0 }) => {
    const isWrong = recording.violations.some(({ event }) => event === returnedEvent + 1);
    const isByLeader = ok.from === leadership.leader && ok.at >= leadership.from && ok.at < leadership.to;
    return isByLeader && !isWrong && inherited.has(returned?.value);
  });
}

/** Reports whether a later get or probe returned the expected value. If not, the value may still be in a log. */
export function laterRead(
  recording: Recording,
  { get, put }: MissedPut,
): { text: string; isBack: boolean } | undefined {
  const { key, value } = put.invoked;
  const again = answeredOperations(recording, "get").find(
    ({ ok, returned }) => ok.event > get.ok.event && returned?.value === value,
  );
  const probe = recording.events
    .filter((each) => each.type === "probe")
    .find((each) => each.key === key && each.outcome === "ok");
  const notLost = (how: string) => ({ text: `The expected value was not lost: ${how}.`, isBack: true });
  if (again !== undefined) return notLost(`${again.ok.from} returned it at ${seconds(again.ok.at)}`);
  if (probe?.value === value) return notLost(`${probe?.replica} returned it to a probe after the run`);
  const text = `A probe after the run did not get the expected value from ${probe?.replica} either.`;
  return probe?.acknowledged === value ? { text, isBack: false } : undefined;
}

/** Whether a follower that was not about to become the leader served a get without contacting another replica. */
function isFollowerRead(recording: Recording, get: AnsweredOperation): boolean {
  const { from, at, event, leader } = get.ok;
  const lane = recording.inferredLane(from);
  const [role, next] = lane.spans.slice(lane.indexAt(at)).map((span) => span.role);
  const isFollower = leader === from ? role === "follower" && recording.peers.some(isAppend) : role !== "leader";
  return (
    isFollower &&
    next !== "leader" &&
    recording.peersBetween(lastSendEvent(get), event).every((one) => one.from !== from)
  );
}
