// Gets that returned a wrong value, and the reason for each.
import { courseNameOf, type TracedOperation } from "../recording/operations.ts";
import type { Recording } from "../recording/recording.ts";
import { seconds } from "../text/words.ts";
import { mostCommon, type RankedFinding, type RuleFinding } from "./finding.ts";
import type { LeadershipSpan } from "./leadership.ts";
import {
  type AnsweredOperation,
  answeredOperations,
  isUnconfirmed,
  lastSendEvent,
  putMoment,
  requestLabel,
} from "./replication.ts";
import { laterRead, type Reason, staleReason } from "./stale-reads.ts";

export interface WrongGet {
  readonly get: AnsweredOperation;
  /** The put whose value was expected. */
  readonly put: AnsweredOperation | undefined;
  /** The put whose value it returned. */
  readonly source: TracedOperation | undefined;
}

/** The maximum number of incorrect gets to examine, because each requires a pass over the messages. */
const EXAMINED_MAX = 40;

/** The gets that the runner rejected, and those that returned a value that was overwritten before they began. */
export function wrongGetsOf(recording: Recording): readonly WrongGet[] {
  const rejected = new Set(
    recording.violations.flatMap(({ event, violation }) => (violation.rule === "correct answers" ? [event - 1] : [])),
  );
  const puts = Map.groupBy(
    recording.operations.all.filter((each) => courseNameOf(each) === "put"),
    ({ invoked }) => invoked.key,
  );
  return answeredOperations(recording, "get").flatMap((get) => {
    const keyPuts = puts.get(get.invoked.key) ?? [];
    const isRejected = rejected.has(get.returnedEvent ?? 0);
    const put = keyPuts
      .filter(
        (each): each is AnsweredOperation => (each.ok?.event ?? Infinity) < (isRejected ? get.ok.event : get.event),
      )
      .toSorted((one, other) => one.ok.event - other.ok.event)
      .at(-1);
    const source = keyPuts.find(({ invoked }) => invoked.value === get.returned?.value);
    const isStale = put !== undefined && (source === undefined || (source.ok?.event ?? Infinity) < put.event);
    return isRejected || isStale ? [{ get, put, source }] : [];
  });
}

/** Finds the most common cause of the incorrect gets, and returns one example. */
export function explainWrongGets(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
): RankedFinding | undefined {
  const wrong = wrongGetsOf(recording);
  const findings = wrong.slice(0, EXAMINED_MAX).map((each) => explainWrongGet(recording, leaderships, each));
  const explained = findings.filter(({ kind }) => kind !== "unknown");
  const same = mostCommon(explained.length > 0 ? explained : findings, ({ kind }) => kind);
  const example = same.find(({ evidence }) => evidence === undefined) ?? same[0];
  return example && { ...example, failedRequests: (wrong.length * same.length) / findings.length };
}

/** Explains one incorrect get. */
export function explainWrongGet(
  recording: Recording,
  leaderships: readonly LeadershipSpan[],
  { get, put, source }: WrongGet,
): RuleFinding {
  const { from, at, event } = get.ok;
  const isEmpty = get.returned?.value === "";
  const unwritten = isEmpty ? "an empty value" : "a value that was never written to that key";
  const what = source ? `the value of the put ${requestLabel(source)}` : unwritten;
  const text = `${from} answered the get ${requestLabel(get)} at ${seconds(at)} with ${what}.`;
  let title = `${from} returned an unexpected value`;
  let reason: Reason = { kind: "wrong-store", proof: "", steps: [] };
  let later: string | undefined;
  if (source && (!put || (source.ok?.event ?? Infinity) > event || lastSendEvent(source) > lastSendEvent(put))) {
    reason = newerValueReason(recording, get, source);
  } else if (put && (source || isEmpty)) {
    title = `${from} returned ${source ? "an old value" : "no value for a key that was written"}`;
    reason = staleReason(recording, leaderships, { get, put });
    later = laterRead(recording, { get, put })?.text;
  }
  const steps = [put && putMoment(put), ...reason.steps].filter((step) => step !== undefined && step.event < event);
  const last = { event, name: "Wrong value", text, isBroken: !steps.some((step) => step?.isBroken) };
  const isLast = recording.violations.some((each) => each.event - 1 === get.returnedEvent);
  const expected = put && `The key's last acknowledged put${isLast ? "" : " before the get"} was ${requestLabel(put)}.`;
  const proofs = [text, expected, reason.proof, later];
  return { title, ...reason, proof: proofs.filter(Boolean).join(" "), steps: [...steps, last] };
}

/** Explains a get that returned the value of a put that was sent after the expected one, or not acknowledged yet. */
function newerValueReason(recording: Recording, { ok: answer }: AnsweredOperation, source: TracedOperation): Reason {
  const { ok, attempts } = source;
  const name = `The put ${requestLabel(source)}`;
  const steps = [{ event: lastSendEvent(source), name: "Put", text: `${name} went to ${attempts.at(-1)?.to}.` }];
  if (ok !== undefined && ok.event < answer.event) {
    const proof = `${name} was sent after that put, but acknowledged earlier.`;
    return {
      kind: "answers-out-of-order",
      proof,
      steps,
      evidence: "The get returned the value of the put that was sent last, although that put was acknowledged first.",
    };
  }
  if (isUnconfirmed(recording, source, answer)) {
    const title = `${answer.from} returned a value that it did not know to be committed`;
    const proof = `${answer.from} cannot have known yet that a majority had stored the put ${requestLabel(source)}.`;
    return { kind: "apply-before-commit", title, proof, steps };
  }
  const outcome = ok ? `was acknowledged only afterwards, at ${seconds(ok.at)}` : "was never acknowledged";
  const proof = `${name} ${outcome}. Raft allows such an answer if the put is committed, but the course does not.`;
  // A leader that is elected again inherits its own puts.
  const isInherited = (recording.inferredLane(answer.from).at(answer.at)?.event ?? 0) > lastSendEvent(source);
  if (ok ? ok.from === answer.from : attempts.at(-1)?.to === answer.from && !isInherited) {
    const evidence =
      "The same replica received or acknowledged the put, and a leader acknowledges a put when it commits.";
    return { kind: "apply-before-commit", proof, steps, evidence, candidates: ["commit-stalled"] };
  }
  const evidence = "A majority may have stored the put, so it may be committed.";
  return { kind: "unacknowledged-put", proof, steps, evidence, candidates: ["no-truncation", "apply-before-commit"] };
}
