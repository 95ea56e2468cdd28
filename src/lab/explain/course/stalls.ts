// Finds the causes of unanswered requests, and ranks them by the number of requests that each explains.
//
// A run often has several stalls. For example, a 4 s election leaves 2 requests unanswered, and the new leader then
// commits nothing and leaves 116 unanswered. Each rule counts only the requests that it explains, and the remaining
// requests are grouped by their circumstances, so the commit problem is reported first.
import type { Recording } from "../recording/recording.ts";
import { count, durationText, seconds } from "../text/words.ts";
import { noStepDown } from "./elections.ts";
import {
  distinctFindings,
  type FindingWithRequests,
  type RankedFinding,
  type StallFinding,
  type UnansweredRequest,
} from "./finding.ts";
import type { LeadershipSpan } from "./leadership.ts";
import { oversizedMessages, silentReplica } from "./processes.ts";
import { wrongRedirects } from "./redirects.ts";
import { answeredOperations, putMoment } from "./replication.ts";
import { leaderlessPeriods, needlessElections } from "./timers.ts";
import { groupByCircumstance, unansweredRequests } from "./unanswered.ts";

const CAUSES_MAX = 3;

/** A cause is omitted if it explains less than this fraction of the requests that the top cause explains. */
const MINOR_FRACTION = 0.25;

/** The minimum gap between acknowledged puts that counts as an outage rather than a normal leader change. */
const OUTAGE_MS = 2000;

/** The minimum delay of the first acknowledged put to report. The clients send several requests in this time. */
const LATE_START_MS = 250;

/** Whether a run failed because its requests were answered late or never. */
export function lacksProgress(recording: Recording): boolean {
  return lacksAnswers(recording) || hasFailed(recording, /^(?:gets generated|message floor)/);
}

/** The stalls of a failed run. Requests count towards a stall's rank only if they made a check fail. */
export function stallsOf(recording: Recording, leaderships: readonly LeadershipSpan[]): readonly RankedFinding[] {
  const lasting = leaderships.filter(({ from, to }) => to - from > OUTAGE_MS);
  const rules = [
    noStepDown(recording, leaderships, lasting),
    oversizedMessages(recording),
    wrongRedirects(recording),
    ...leaderlessPeriods(recording),
    silentReplica(recording),
    needlessElections(recording, leaderships),
  ].filter((rule) => rule !== undefined);
  const ranked = rankStalls(recording, rules);
  if (lacksAnswers(recording) && ranked.length > 0) return ranked;
  const lacksGets = hasFailed(recording, /^gets generated/);
  const slow = lacksGets ? slowPuts(recording) : [];
  const delays = topFindings(
    recording,
    rules.map((rule) => ({ ...rule, requests: slow.filter(rule.explains) })),
  );
  if (delays.length > 0) return delays;
  const lateStart = lacksGets ? lateFirstPut(recording) : undefined;
  if (lateStart !== undefined) return [lateStart, ...rules.map((rule) => ({ ...rule, failedRequests: 0 }))];
  return (ranked.length > 0 ? ranked : rules).map((stall) => ({ ...stall, failedRequests: 0 }));
}

/** Ranks stalls by the number of unanswered requests that they explain. The earlier rule wins a tie. */
export function rankStalls(recording: Recording, rules: readonly StallFinding[]): readonly RankedFinding[] {
  const unanswered = unansweredRequests(recording);
  const unexplained = unanswered.filter((request) => !rules.some(({ explains }) => explains(request)));
  const explained = rules.map((rule) => {
    const requests = unanswered.filter(rule.explains);
    const share = `This accounts for ${requests.length} of ${count(unanswered.length, "unanswered request")}.`;
    return { ...rule, proof: `${rule.proof} ${share}`, requests };
  });
  return topFindings(recording, [...explained, ...groupByCircumstance(recording, unexplained, unanswered.length)]);
}

/** The findings with the most requests. Each outage is stated once. */
function topFindings(recording: Recording, findings: readonly FindingWithRequests[]): readonly RankedFinding[] {
  const ranked = findings
    .filter(({ requests }) => requests.length > 0)
    .toSorted((one, other) => other.requests.length - one.requests.length);
  const major = ranked.filter(({ requests }) => requests.length >= MINOR_FRACTION * (ranked[0]?.requests.length ?? 0));
  const shown = distinctFindings(major).slice(0, CAUSES_MAX);
  const outages = shown.map(({ requests }) => outageAround(recording, requests));
  return shown.map(({ requests, ...finding }, index) => {
    const outage = outages[index];
    const isNew = outage !== undefined && outages.indexOf(outage) === index;
    return { ...finding, proof: isNew ? `${finding.proof} ${outage}` : finding.proof, failedRequests: requests.length };
  });
}

/** Without a verdict, a run counts as stalled when a quarter of its requests have no answer. */
function lacksAnswers(recording: Recording): boolean {
  const { verdict, violations, operations } = recording;
  if (violations.some(({ violation }) => violation.rule === "redirect-storm")) return true;
  if (verdict !== undefined) return hasFailed(recording, /^(?:unanswered|state stored)/);
  return unansweredRequests(recording).length * 4 > operations.all.length;
}

function hasFailed({ verdict }: Recording, check: RegExp): boolean {
  return verdict?.failed.some(({ name }) => check.test(name)) ?? false;
}

/**
 * Returns the puts that were sent long before the run's first `ok`, each with its first attempt. Until that `ok`,
 * clients have no key to read.
 */
function slowPuts(recording: Recording): readonly UnansweredRequest[] {
  const firstOkAt = answeredOperations(recording, "put").reduce((first, { ok }) => Math.min(first, ok.at), Infinity);
  return recording.operations.all.flatMap((request) => {
    const [last] = request.attempts;
    return last && firstOkAt - last.at > OUTAGE_MS ? [{ request, last }] : [];
  });
}

/** Reports that the run's first put was acknowledged late, which leaves the clients without a key to read. */
function lateFirstPut(recording: Recording): RankedFinding | undefined {
  const [request] = recording.operations.all;
  const [put] = answeredOperations(recording, "put").toSorted((one, other) => one.ok.at - other.ok.at);
  if (request === undefined || put === undefined) return undefined;
  const delayMs = put.ok.at - request.invoked.at;
  if (delayMs < LATE_START_MS) return undefined;
  return {
    kind: "unknown",
    title: `The first put was acknowledged at ${seconds(put.ok.at)}`,
    proof: `That was ${durationText(delayMs)} after the first request. Until then, the clients had no key to read, so they could not generate gets.`,
    steps: [
      { event: request.event, name: "Start", text: "The clients began to send requests." },
      { ...putMoment(put), isBroken: true },
    ],
    failedRequests: 0,
  };
}

/** Describes the gap between acknowledged puts that contains the median request. */
function outageAround(recording: Recording, requests: readonly UnansweredRequest[]): string | undefined {
  const at = requests[requests.length >> 1]?.last.at ?? 0;
  const times = answeredOperations(recording, "put")
    .map(({ ok }) => ok.at)
    .toSorted((one, other) => one - other);
  const [before, after] = [times.findLast((time) => time <= at), times.find((time) => time > at)];
  if (before === undefined)
    return `No put was acknowledged ${after === undefined ? "in the whole run" : `before ${seconds(after)}`}.`;
  if ((after ?? recording.endedAt) - before < OUTAGE_MS) return undefined;
  const end = after === undefined ? `the end of the run at ${seconds(recording.endedAt)}` : seconds(after);
  return `No put was acknowledged between ${seconds(before)} and ${end}.`;
}
