// Diagnosis rules for stalled replication and wrong redirects.
import { numberIn } from "../recording/message-meaning.ts";
import { ATTEMPTS_MAX } from "../recording/operations.ts";
import { isAppend, type RecordedPeerMessage } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import { count, seconds } from "../text/words.ts";
import { mostCommon, type RuleFinding } from "./finding.ts";
import { type LeadershipSpan, leaderAt } from "./leadership.ts";
import { markOf } from "./replication.ts";

/** A repair takes less time and fewer appends. */
const STUCK_MS = 2000;
const STUCK_APPENDS = 10;
const FLOOD_APPENDS = 300;

/** A put that never reached a follower, although a leader kept sending it appends. */
export function unrepairedGap(recording: Recording, leaderships: readonly LeadershipSpan[]): RuleFinding | undefined {
  const puts = recording.operations.all.filter(({ invoked }) => invoked.name === "put");
  for (const { leader, event, to: end } of leaderships) {
    const until = recording.eventAt(end);
    const appends = recording.peersBetween(event - 1, until).filter((one) => one.from === leader && isAppend(one));
    for (const [follower, sent] of Map.groupBy(appends, ({ to }) => to)) {
      if (sent.length < STUCK_APPENDS) continue;
      const heard = recording.peersBetween(0, until).filter(({ to, arrived }) => to === follower && arrived < Infinity);
      // A snapshot brings only the last value of a key.
      const updated = new Map(heard.flatMap(({ puts, event }) => puts.map(({ invoked }) => [invoked.key, event])));
      const opaque = heard.findLast(({ isOpaque, kind }) => isOpaque || kind === "snapshot")?.event ?? 0;
      const missing = puts.filter(
        ({ event, invoked, attempts }) =>
          event > Math.max(opaque, updated.get(invoked.key) ?? 0) && !attempts.some(({ to }) => to === follower),
      );
      const lost = sent.find((one) => one.puts.some((put) => missing.includes(put)));
      const put = missing.find((each) => (lost ? lost.puts.includes(each) : (each.ok?.event ?? Infinity) < event));
      const later = sent.filter((one) => one.arrived < Infinity && one.event > (lost?.event ?? 0));
      const [first, last] = [later[0], later.at(-1)];
      if (!put || !first || !last || later.length < STUCK_APPENDS || last.at - first.at < STUCK_MS) continue;
      const text = lost
        ? `An append of ${leader} with the put ${markOf(put)} did not reach ${follower} at ${seconds(lost.at)}.`
        : `The put ${markOf(put)} was acknowledged before ${leader} led, and had not reached ${follower}.`;
      const after = `${count(later.length, "later append")} of ${leader} reached it until ${seconds(last.at)}, none with that put.`;
      return {
        kind: lost ? "no-retransmission" : "no-backtracking",
        title: `${leader} did not repair a gap in the log of ${follower}`,
        proof: `${text} ${after}`,
        steps: [
          { event: lost?.event ?? event, name: "Gap", text, isBroken: true },
          { event: last.event, name: "Still missing", text: after },
        ],
        evidence: lost
          ? "The leader had the entry and went on without it."
          : "A new leader finds such a gap only by going back.",
        candidates: [lost ? "no-backtracking" : "vote-without-log-check"],
        replicas: [leader, follower],
      };
    }
  }
  return undefined;
}

/** The longest series of refusals of one follower to one leader. */
export function endlessRefusals({ peers }: Recording): RuleFinding | undefined {
  const series: RecordedPeerMessage[][] = [];
  const open = new Map<string, RecordedPeerMessage[]>();
  for (const answer of peers) {
    const { kind, isYes, from, to, request, term } = answer;
    if (kind !== "append" || request === undefined || (term ?? 0) > (request.term ?? Infinity)) continue;
    const link = `${from}/${to}/${request.term}`;
    // Many followers accept every heartbeat without looking at their log.
    if (isYes === true && (request.puts.length > 0 || request.isOpaque)) open.delete(link);
    if (isYes !== false) continue;
    if (!open.has(link)) open.set(link, series[series.push([]) - 1] ?? []);
    open.get(link)?.push(answer);
  }
  const stuck = series.filter((refusals) => {
    const isLong = (refusals.at(-1)?.at ?? 0) - (refusals[0]?.at ?? 0) >= STUCK_MS;
    const repeated = mostCommon(refusals, previousIndexOf).length;
    const goesBack =
      (previousIndexOf(refusals.at(-1)) ?? 0) < (previousIndexOf(refusals[0]) ?? 0) && repeated < STUCK_APPENDS;
    return !goesBack && refusals.length >= (isLong ? STUCK_APPENDS : FLOOD_APPENDS);
  });
  const [refusals = []] = stuck.toSorted((one, other) => other.length - one.length);
  const [first, last] = [refusals[0], refusals.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  const { from: follower, to: leader } = first;
  const start = previousIndexOf(first);
  const lowest = refusals.reduce((least, each) => Math.min(least, previousIndexOf(each) ?? least), start ?? 0);
  const wentBack = start !== undefined && lowest < start;
  return {
    kind: wentBack ? "no-truncation" : "no-backtracking",
    title: `${follower} kept refusing the appends of ${leader}`,
    proof: `It refused ${refusals.length} of them from ${seconds(first.at)} to ${seconds(last.at)}.`,
    steps: [
      { event: first.event, name: "Refusal", text: `${follower} refused an append of ${leader}.`, isBroken: true },
      { event: last.event, name: "Still refusing", text: `${follower} still refused them.` },
    ],
    evidence: wentBack
      ? `The leader went back from index ${start} to ${lowest}, and the refusals went on.`
      : start === undefined
        ? "A leader that goes back soon reaches an entry that both logs have."
        : `The previous index in these appends never fell below ${start}.`,
    candidates: [wentBack ? "no-backtracking" : "no-truncation"],
    replicas: [leader, follower],
  };
}

function previousIndexOf(answer: RecordedPeerMessage | undefined): number | undefined {
  return answer?.request && numberIn(answer.request.fields, /prev.*(?:index|idx)/i);
}

/** A follower that has heard from the same leader for this long knows it. */
const SETTLED_MS = 500;
const REDIRECTS_MIN = 10;

/** Followers that confirm their leader's appends and send clients elsewhere. */
export function wrongRedirects(recording: Recording): RuleFinding | undefined {
  const redirects = recording.operations.all
    .flatMap(({ attempts }) => attempts.flatMap(({ answers }) => answers))
    .flatMap((answer) => {
      const { type, at, from, event } = answer;
      const leader = type === "redirect" ? leaderAt(recording, at) : undefined;
      const since = leader === undefined ? at : (recording.inferredLane(leader).at(at)?.from ?? at);
      if (leader === undefined || at - since < SETTLED_MS) return [];
      const span = recording.inferredLane(from).at(at);
      const follows = span?.role === "follower" && span.term === recording.inferredLane(leader).at(at)?.term;
      const recent = follows ? recording.peersBetween(recording.eventAt(at - SETTLED_MS), event) : [];
      return recent.some((one) => one.from === leader && one.to === from && one.arrived < event && isAppend(one))
        ? [{ answer, leader }]
        : [];
    });
  const wrong = redirects.filter(({ answer, leader }) => answer.leader !== leader);
  const [first] = wrong;
  if (first === undefined || wrong.length < REDIRECTS_MIN || wrong.length * 2 < redirects.length) return undefined;
  const { answer, leader } = first;
  const text = `${answer.from} redirected a client to ${answer.leader} at ${seconds(answer.at)}, although it was receiving the appends of ${leader}.`;
  const isEndless = recording.operations.all.some(({ attempts }) => attempts.length === ATTEMPTS_MAX);
  return {
    kind: "wrong-redirect",
    title: "Followers redirected clients to the wrong address",
    proof: `${text} At least ${wrong.length} redirects were like this.${isEndless ? ` Some requests were sent ${ATTEMPTS_MAX} times or more.` : ""}`,
    steps: [{ event: answer.event, name: "Redirect", text, isBroken: true }],
    replicas: [answer.from, leader],
  };
}
