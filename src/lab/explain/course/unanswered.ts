// Requests that were never answered, grouped by the state of the replica that got them.
import { ATTEMPTS_MAX, type RequestAttempt, type TracedOperation } from "../recording/operations.ts";
import { mayCarry } from "../recording/peer-messages.ts";
import { majoritySize } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { count, seconds } from "../text/words.ts";
import { mostCommon, type RuleFinding } from "./finding.ts";
import { hasMajority, isRunning, leaderAt, partitionMoment } from "./leadership.ts";
import { markOf } from "./replication.ts";

/** A replica that stays in one state for this long has had time to answer. */
const ENOUGH_MS = 1000;

type Circumstance = Pick<RuleFinding, "kind" | "evidence" | "candidates"> & {
  /** Follows "7 of 9 unanswered requests". */
  readonly words: string;
};

/** The most frequent circumstance. Gets may wait for stalled puts, so a circumstance that suggests a mistake takes precedence. */
export function unansweredRequests(recording: Recording): RuleFinding | undefined {
  const unanswered = recording.operations.all.flatMap((request) => {
    const last = request.returned === undefined ? request.attempts.at(-1) : undefined;
    return last === undefined || last.answers[0]?.type === "ok"
      ? []
      : [{ request, last, circumstance: circumstanceOf(recording, request, last) }];
  });
  const telling = unanswered.filter(({ circumstance }) => circumstance.kind !== "unknown");
  const same = mostCommon(
    telling.length * 4 > unanswered.length ? telling : unanswered,
    ({ circumstance }) => circumstance.words,
  );
  if (same[0] === undefined) return undefined;
  const { request, last, circumstance } = same[0];
  const text = `The ${request.invoked.name} ${markOf(request)} was last sent at ${seconds(last.at)}, to ${last.to}, and got no ok.`;
  const steps = [
    partitionMoment(recording, last.to, last.at),
    { event: last.event, name: "No answer", text, isBroken: true },
  ];
  const title = `${same.length} of ${count(unanswered.length, "unanswered request")} ${circumstance.words}`;
  return { ...circumstance, title, proof: text, steps };
}

function circumstanceOf(
  recording: Recording,
  request: TracedOperation,
  { at, to: replica, event, answers }: RequestAttempt,
): Circumstance {
  const unknown = (words: string): Circumstance => ({ kind: "unknown", words });
  const later = at + ENOUGH_MS;
  if (request.attempts.length === ATTEMPTS_MAX) return unknown("were redirected or failed again and again");
  if (later > (recording.verdict?.endedAt ?? recording.endMs))
    return unknown("were last sent in the run's last second");
  if (answers.length > 0) return unknown("got an answer other than ok");
  if (!isRunning(recording, replica, at) || !isRunning(recording, replica, later)) {
    return unknown("went to a replica that was down or paused within a second");
  }
  const span = recording.inferredLane(replica).at(at);
  const isLeading =
    leaderAt(recording, at) === replica && leaderAt(recording, later) === replica && (span?.to ?? 0) > later;
  if (!isLeading) {
    const isCutOff = !hasMajority(recording, replica, at) || !hasMajority(recording, replica, later);
    const role = span?.role === "leader" ? "did not stay the latest leader for a second" : "did not appear to lead";
    const words = `went to a replica that ${isCutOff ? "could not reach a majority" : role}`;
    return { kind: "requests-dropped", words, evidence: "It sent neither a redirect nor a fail for them." };
  }
  if (request.invoked.name === "get") {
    const words = "were gets at a leader that was connected to a majority";
    return { kind: "unknown", words, candidates: ["commit-stalled", "requests-dropped"] };
  }
  const carriers = recording
    .peersBetween(event, recording.eventAt(Math.min(span?.to ?? at, at + 5 * ENOUGH_MS)))
    .filter((one) => one.from === replica && mayCarry(one, request));
  if (carriers.length === 0) {
    const words = "were puts that the leader did not send on within a second";
    const evidence = "No append carried them, although the leader was connected to a majority.";
    return { kind: "no-replication", words, evidence, candidates: ["oversized-datagram", "no-backtracking"] };
  }
  const reached = new Set(carriers.filter(({ arrived }) => arrived < Infinity).map(({ to }) => to));
  if (reached.size + 1 < majoritySize(recording.replicas.length)) {
    const words = "were puts that did not reach a majority within a second";
    const evidence = "The leader stayed connected to a majority, so another append would have arrived.";
    return { kind: "no-retransmission", words, evidence, candidates: ["no-backtracking"] };
  }
  const words = "were puts at a leader that was connected to a majority";
  const evidence = "Appends that can have carried them reached a majority.";
  return { kind: "commit-stalled", words, evidence, candidates: ["no-backtracking", "no-retransmission"] };
}
