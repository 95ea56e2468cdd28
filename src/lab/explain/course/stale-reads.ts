// Diagnosis rules for a get that missed an acknowledged put. The put need not be lost: it may be in a log, but not yet in the store.
import { isAppend, mayCarry } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import { seconds } from "../text/words.ts";
import { doubleVote, minorityLeader, noStepDown, outdatedLeader, twoLeaders } from "./elections.ts";
import type { RuleFinding } from "./finding.ts";
import { inTerm, type LeadershipSpan, leadershipMoment, partitionMoment } from "./leadership.ts";
import {
  type AnsweredOperation,
  answered,
  earlyAnswers,
  isUnconfirmed,
  lastSent,
  noReplication,
} from "./replication.ts";

/** A finding that continues the description of the get. */
export type Reason = Omit<RuleFinding, "title"> & { readonly title?: string };

interface Miss {
  readonly get: AnsweredOperation;
  readonly put: AnsweredOperation;
}

const CANDIDATES = ["read-before-commit-in-term", "vote-without-log-check", "no-truncation"] as const;
const UNKNOWN: Reason = { kind: "unknown", proof: "", steps: [], candidates: CANDIDATES };

export function staleReason(
  recording: Recording,
  allLeaderships: readonly LeadershipSpan[],
  { get, put }: Miss,
): Reason {
  const { from: replica, at, event: answer, leader: named } = get.ok;
  if (allLeaderships.length > 0 && isFollowerRead(recording, get)) {
    const proof = `${replica} was not acting as the leader, and asked no other replica during the get.`;
    return { kind: "read-at-follower", proof, steps: [] };
  }
  const unsent = noReplication(recording);
  if (unsent !== undefined) return unsent;
  const restarts = recording.lifeEvents.filter(({ type, event }) => type === "restart" && event > put.ok.event);
  const restart = restarts.find((each) => each.replica === replica && each.event < answer);
  if (restart !== undefined && laterRead(recording, { get, put })?.isBack !== true) {
    const proof = `${replica} was restarted in between, at ${seconds(restart.at)}.`;
    const steps = [{ event: restart.event, name: "Restart", text: proof }];
    const evidence = "A restart clears everything that a replica has not written to disk.";
    return { kind: "state-lost-in-restart", proof, steps, evidence, candidates: ["entries-not-applied"] };
  }
  // A new leader may answer a get before it sends its first append.
  const leaderships = allLeaderships.filter(
    (each) => ((each.leader === named && each.campaign) || each).event < answer,
  );
  const reader = leaderships.findLast(({ leader }) => leader === replica);
  const writer = leaderships.findLast(({ leader, event }) => leader === put.ok.from && event < put.ok.event);
  const since = leaderships.filter((each) => each === writer || each === reader || each.event > put.event);
  const newest = since.filter(({ term = 0 }) => term >= (reader?.term ?? 0));
  const broken =
    minorityLeader(recording, since) ??
    (twoLeaders(since) && (doubleVote(recording) ?? twoLeaders(since))) ??
    (isUnconfirmed(recording, put, put.ok) ? earlyAnswers(recording, put) : noStepDown(recording, leaderships, newest));
  if (broken !== undefined || reader === undefined || writer === undefined) return broken ?? UNKNOWN;
  if (writer.leader !== replica && (writer.term ?? writer.event) > (reader.term ?? reader.event)) {
    const proof = `${replica} had led${inTerm(reader)}, and ${writer.leader} had replaced it${inTerm(writer)}.`;
    const steps = [partitionMoment(recording, replica, at), leadershipMoment(writer)];
    const kind = "read-at-deposed-leader";
    if (named === replica && isUnconfirmed(recording, get, get.ok)) {
      return { kind, proof: `${proof} No majority answered ${replica} during the get.`, steps };
    }
    return {
      kind,
      proof,
      steps,
      evidence: "A leader that asks a majority learns that it was replaced.",
      candidates: ["no-step-down"],
    };
  }
  if (writer !== reader)
    return outdatedLeader(recording, since, [put]) ?? newLeaderReason(recording, reader, { get, put });
  const [proof, evidence] = [`${replica} led${inTerm(reader)} at both times.`, "It acknowledged the put itself."];
  return { kind: "wrong-store", proof, steps: [], evidence, candidates: ["answer-before-commit"] };
}

/** The put was acknowledged by an earlier leader, and can have reached the new one. */
function newLeaderReason(recording: Recording, leadership: LeadershipSpan, { get, put }: Miss): Reason {
  const { leader } = leadership;
  const before = recording.peersBetween(put.event, leadership.event);
  const received = before.filter((one) => one.to === leader && one.arrived < leadership.event && isAppend(one));
  if (!received.some((one) => mayCarry(one, put))) return UNKNOWN;
  const carrier = received.find(({ puts }) => puts.includes(put));
  const reached = carrier ? `The put had reached ${leader} at ${seconds(carrier.arrivedAt)}.` : "";
  const puts = answered(recording, "put");
  const firstCommit = Math.min(
    ...puts.flatMap((each) => (each.ok.from === leader && lastSent(each) > leadership.event ? each.ok.event : [])),
  );
  const hasCommitted = firstCommit < get.ok.event;
  const state = `${leader} was the new leader${inTerm(leadership)}${hasCommitted ? "" : ", and had acknowledged no new put yet"}.`;
  const steps = [carrier && { event: carrier.arrived, name: "Received", text: reached }, leadershipMoment(leadership)];
  const facts = { proof: `${reached} ${state}`.trim(), steps };
  if (!recording.peers.some((one) => one.puts.length > 0)) {
    return { ...UNKNOWN, ...facts, candidates: ["no-replication", "entries-not-applied", ...CANDIDATES] };
  }

  // Appends that follow the acknowledgement announce the commit. Some followers ignore it in heartbeats.
  const later = received.filter(({ event }) => event > put.ok.event);
  const withEntries = later.filter((one) => one.isOpaque || one.puts.some(({ event }) => event > put.ok.event));
  const news = `${leader} had received ${later.length} appends since the acknowledgement.`;
  if (!hasCommitted && withEntries.length < 2 && later.length < 6) {
    const evidence = `A follower learns of a commit from later appends, and ${news}`;
    return { ...facts, kind: "read-before-commit-in-term", evidence, candidates: ["entries-not-applied"] };
  }
  const isRefused = before.some(({ from, isYes, kind }) => from === leader && kind === "append" && isYes === false);
  // A store that serves most inherited values has applied them.
  const inherited = new Set(puts.filter(({ ok }) => ok.event < leadership.event).map(({ invoked }) => invoked.value));
  const right = answered(recording, "get").filter(({ ok, returned, returnedEvent = 0 }) => {
    const isRejected = recording.violations.some(({ event }) => event === returnedEvent + 1);
    const isAlike =
      ok.from === leader &&
      ok.at >= leadership.from &&
      ok.at < leadership.to &&
      ok.event > firstCommit === hasCommitted;
    return isAlike && !isRejected && inherited.has(returned?.value);
  });
  if (!isRefused && right.length <= 2 * recording.violations.length) {
    const evidence = hasCommitted
      ? `${leader} had acknowledged a put of its own. Committing that put would commit all earlier entries.`
      : news;
    return { ...facts, kind: "entries-not-applied", evidence, candidates: CANDIDATES.slice(hasCommitted ? 1 : 0) };
  }
  return { ...UNKNOWN, ...facts, candidates: [...CANDIDATES, "entries-not-applied"] };
}

/** The result of reading the key again, by a later get or by a probe. A value that does not come back may still be in a log. */
export function laterRead(recording: Recording, { get, put }: Miss): { text: string; isBack: boolean } | undefined {
  const { key, value } = put.invoked;
  const again = answered(recording, "get").find(
    ({ ok, returned }) => ok.event > get.ok.event && returned?.value === value,
  );
  const probe = recording.events
    .filter((each) => each.type === "probe")
    .find((each) => each.key === key && each.outcome === "ok");
  const back = (how: string) => ({ text: `The expected value was not lost: ${how}.`, isBack: true });
  if (again !== undefined) return back(`${again.ok.from} returned it at ${seconds(again.ok.at)}`);
  if (probe?.value === value) return back(`${probe?.replica} returned it to a probe after the run`);
  const text = `A probe after the run did not get the expected value from ${probe?.replica} either.`;
  return probe?.acknowledged === value ? { text, isBack: false } : undefined;
}

/** Whether a replica that neither led nor was about to answered a get without sending anything to another. */
function isFollowerRead(recording: Recording, get: AnsweredOperation): boolean {
  const { from, at, event, leader } = get.ok;
  const lane = recording.inferredLane(from);
  const [role, next] = lane.spans.slice(lane.placeAt(at)).map((span) => span.role);
  const isFollower = leader === from ? role === "follower" && recording.peers.some(isAppend) : role !== "leader";
  return (
    isFollower && next !== "leader" && recording.peersBetween(lastSent(get), event).every((one) => one.from !== from)
  );
}
