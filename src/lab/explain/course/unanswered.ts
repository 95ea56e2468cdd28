// Requests that were never answered, grouped by the state of the replica that got them.
import type { LaneSpan } from "../recording/lanes.ts";
import { ATTEMPTS_MAX } from "../recording/operations.ts";
import { mayCarry } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { count, listText, seconds } from "../text/words.ts";
import { lacks } from "./elections.ts";
import { type FindingWithRequests, mostCommon, type RuleFinding, type UnansweredRequest } from "./finding.ts";
import { hasMajority, isRunning, leaderAt, partitionMoment } from "./leadership.ts";
import { answeredOperations, requestLabel } from "./replication.ts";

/** A replica that stays in one state for this long has had time to answer. */
const RESPONSE_TIME_MS = 1000;

/** A leader's messages are examined for this long after a put. */
const EXAMINED_MS = 3000;

/** Log repair is considered stuck or slow after this many rejections. */
const REJECTIONS_MIN = 3;

/** The "leader" field of a replica that knows no leader. */
const NO_LEADER = "FFFF";

type Circumstance = Pick<RuleFinding, "kind" | "evidence" | "candidates"> & {
  /** Completes a sentence that starts like "7 of 9 unanswered requests". */
  readonly words: string;
};

const AT_LEADER: Circumstance = {
  kind: "unknown",
  words: "went to a leader that was connected to a majority",
  candidates: ["commit-stalled", "no-backtracking", "requests-dropped"],
};

/** Returns the unanswered requests, ordered by the time of their last attempt. */
export function unansweredRequests({ operations }: Recording): readonly UnansweredRequest[] {
  const unanswered = operations.all.flatMap((request) => {
    const last = request.returned === undefined ? request.attempts.at(-1) : undefined;
    return last === undefined || last.answers[0]?.type === "ok" ? [] : [{ request, last }];
  });
  return unanswered.toSorted((one, other) => one.last.at - other.last.at);
}

/** Reports the requests that received "fail". It counts requests, because the recording omits some retries. */
export function failAnswers({ operations }: Recording): RuleFinding | undefined {
  const failed = operations.all.flatMap(
    ({ attempts }) => attempts.flatMap(({ answers }) => answers).find(({ type }) => type === "fail") ?? [],
  );
  const [first] = mostCommon(failed, ({ from, leader }) => (leader === from ? "itself" : leader === NO_LEADER));
  if (first === undefined) return undefined;
  const { from, leader, at, event } = first;
  const named = leader === NO_LEADER ? "no leader" : `${leader === from ? "itself" : leader} as the leader`;
  const text = `For example, ${from} sent one at ${seconds(at)}, in which it named ${named}.`;
  const candidate = leader === from ? "leader-fails-requests" : "wrong-redirect";
  return {
    ...(leader === NO_LEADER ? { kind: "fail-answers" } : { kind: "unknown", candidates: [candidate] }),
    title: `${count(failed.length, "request")} got the answer "fail"`,
    proof: `The client retries immediately, and each such response counts as a failure. ${text}`,
    steps: [{ event, name: "Failed", text, isBroken: true }],
  };
}

/**
 * Groups unanswered requests into findings by suspected mistake, or by circumstance if no mistake is suspected. `total`
 * is the number of unanswered requests in the whole run.
 */
export function groupByCircumstance(
  recording: Recording,
  unanswered: readonly UnansweredRequest[],
  total: number,
): readonly FindingWithRequests[] {
  // Requests queue behind a stalled put, so reuse the result for the last put that was examined at the same leader.
  const examined = new Map<LaneSpan | undefined, { readonly at: number; readonly circumstance: Circumstance }>();
  const atLeader = ({ request, last }: UnansweredRequest): Circumstance => {
    const leadership = recording.inferredLane(last.to).at(last.at);
    if (request.invoked.name === "put" && last.at > (examined.get(leadership)?.at ?? -Infinity) + RESPONSE_TIME_MS) {
      examined.set(leadership, { at: last.at, circumstance: classifyPutAtLeader(recording, { request, last }) });
    }
    return examined.get(leadership)?.circumstance ?? AT_LEADER;
  };
  const servedAt = lastServedAt(recording);
  const classified = unanswered.map((each) => ({
    ...each,
    circumstance: circumstanceWithoutStableLeader(recording, each, servedAt) ?? atLeader(each),
  }));
  const groups = Map.groupBy(classified, ({ circumstance: { kind, words } }) => (kind === "unknown" ? words : kind));
  return [...groups.values()].flatMap((requests) => {
    const [largest = [], ...others] = [
      ...Map.groupBy(requests, ({ circumstance }) => circumstance.words).values(),
    ].toSorted((one, other) => other.length - one.length);
    if (largest[0] === undefined) return [];
    const { request, last, circumstance } = largest[0];
    const text = `The ${request.invoked.name} ${requestLabel(request)} was last sent at ${seconds(last.at)}, to ${last.to}, and got no ${last.answers.length === 0 ? "answer" : "ok"}.`;
    const steps = [
      partitionMoment(recording, last.to, last.at),
      { event: last.event, name: "No answer", text, isBroken: true },
    ];
    const title = `${largest.length} of ${count(total, "unanswered request")} ${circumstance.words}`;
    const more = others.map((same) => `Another ${same.length} ${same[0]?.circumstance.words}.`);
    return { ...circumstance, title, proof: [text, ...more].join(" "), steps, requests };
  });
}

/** Classifies an unanswered request. Returns undefined if it reached a stable leader that had a majority. */
function circumstanceWithoutStableLeader(
  recording: Recording,
  { request, last }: UnansweredRequest,
  servedAt: number,
): Circumstance | undefined {
  const { at, to: replica, answers } = last;
  const unknown = (words: string): Circumstance => ({ kind: "unknown", words });
  const later = at + RESPONSE_TIME_MS;
  const checkedAt = later > recording.endedAt ? at : later;
  if (!recording.replicas.some((id) => hasMajority(recording, id, checkedAt)))
    return unknown("were last sent when no majority remained connected");
  if (later > recording.endedAt) {
    if (request.attempts.length < ATTEMPTS_MAX) return unknown("were last sent in the run's last second");
    return retriedEndlessly(recording, request);
  }
  if (answers.length > 0) return unknown("got an answer other than ok");
  if (!isRunning(recording, replica, at) || !isRunning(recording, replica, later)) {
    return unknown("went to a replica that was down or paused within a second");
  }
  // A correct replica holds a request for as long as the cluster cannot serve it.
  const heldRequest = (words: string): Circumstance =>
    servedAt > at ? { kind: "requests-dropped", words } : { ...unknown(words), candidates: ["requests-dropped"] };
  if (!hasMajority(recording, replica, at) || !hasMajority(recording, replica, later)) {
    return heldRequest("went to a replica that could not reach a majority");
  }
  const span = recording.inferredLane(replica).at(at);
  if (span?.role !== "leader") return heldRequest("went to a replica that did not appear to be the leader");
  const isLasting = span.to > later && leaderAt(recording, at) === replica && leaderAt(recording, later) === replica;
  return isLasting
    ? undefined
    : heldRequest("went to a leader that was already deposed, or lost leadership within a second");
}

/** Classifies a request by the last response to its many attempts. */
function retriedEndlessly(recording: Recording, { attempts }: UnansweredRequest["request"]): Circumstance {
  const { type, from, leader, at = 0 } = attempts.findLast(({ answers }) => answers.length > 0)?.answers[0] ?? {};
  if (type === "fail" && leader === from)
    return { kind: "unknown", words: 'repeatedly got "fail" from a leader', candidates: ["leader-fails-requests"] };
  // Without a leader, no redirect can be right.
  const candidate = leaderAt(recording, at) === undefined ? "no-election" : "wrong-redirect";
  return { kind: "unknown", words: "were repeatedly redirected or rejected", candidates: [candidate] };
}

/** Returns the start time of the last promptly acknowledged put. By then, the cluster had recovered from any fault. */
function lastServedAt(recording: Recording): number {
  return (
    answeredOperations(recording, "put").findLast(({ invoked, ok }) => ok.at < invoked.at + RESPONSE_TIME_MS)?.invoked
      .at ?? -Infinity
  );
}

/** Determines how far the replication of one put got. */
function classifyPutAtLeader(
  recording: Recording,
  { request, last: { at, to: leader, event } }: UnansweredRequest,
): Circumstance {
  const until = Math.min(recording.inferredLane(leader).at(at)?.to ?? at, at + EXAMINED_MS, recording.endedAt);
  const messages = recording.peersBetween(event, recording.eventAt(until));
  const carriers = messages.filter((one) => one.from === leader && mayCarry(one, request));
  const refusals = Map.groupBy(
    messages.filter(({ to, kind, isYes }) => to === leader && kind === "append" && isYes === false),
    ({ from }) => from,
  );
  const refusers = [...refusals].filter(([, { length }]) => length >= REJECTIONS_MIN);
  const reached = [...new Set(carriers.filter(({ arrived }) => arrived < Infinity).map(({ to }) => to))].sort();
  const previous = answeredOperations(recording, "put").findLast(({ ok }) => ok.event < event);
  const behind = reached.filter(
    (from) => previous && lacks(recording, previous, { from, event: recording.eventAt(until) }),
  );
  const holders = reached.filter((id) => !behind.includes(id) && !refusers.some(([refuser]) => refuser === id));
  const by = `By ${seconds(until)}`;
  if (holders.length + 1 >= majoritySize(recording.replicas.length)) {
    if (!carriers.some(({ puts }) => puts.includes(request))) return AT_LEADER;
    const words = "went to a leader that replicated puts, but did not acknowledge them";
    const evidence = `${by}, messages that may have contained that put had reached ${listText(holders)}. With the leader, that is a majority.`;
    return { kind: "commit-stalled", words, evidence, candidates: ["no-backtracking", "no-retransmission"] };
  }
  const [refuser] = refusers;
  if (refuser !== undefined) {
    const words = "went to a leader whose AppendEntries requests were rejected";
    const evidence = `${by}, ${refuser[0]} had rejected ${refuser[1].length} more AppendEntries requests.`;
    return { kind: "no-backtracking", words, evidence, candidates: ["wrong-previous-entry", "no-truncation"] };
  }
  if (previous !== undefined && behind.length > 0) {
    const evidence = `${by}, the earlier put ${requestLabel(previous)} had not reached ${listText(behind)}, except possibly from a stale leader.`;
    return {
      kind: "no-backtracking",
      words: "went to a leader whose followers had missed an earlier put",
      evidence,
      candidates: ["no-retransmission"],
    };
  }
  return {
    kind: "unknown",
    words: "went to a leader whose puts did not reach a majority within a second",
    candidates: ["no-backtracking", "no-retransmission", carriers.length > 0 ? "oversized-datagram" : "no-replication"],
  };
}
