// The diagnosis rule for redirects that don't lead to the leader.
import { ATTEMPTS_MAX, type RecordedAnswer } from "../recording/operations.ts";
import { isAppend } from "../recording/peer-messages.ts";
import type { Recording } from "../recording/recording.ts";
import { seconds } from "../text/words.ts";
import type { StallFinding } from "./finding.ts";
import { leaderAt } from "./leadership.ts";

/** A follower must know the leader after receiving its messages for this long. */
const SETTLED_MS = 500;
const REDIRECTS_MIN = 10;

/** Finds replicas that redirect clients to themselves, or to a replica other than their current leader. */
export function wrongRedirects(recording: Recording): StallFinding | undefined {
  const { all } = recording.operations;
  const wrong = all
    .flatMap(({ attempts }) => attempts.flatMap(({ answers }) => answers))
    .filter(({ type }) => type === "redirect")
    .filter((one) => one.leader === one.from || one.leader !== (settledLeader(recording, one) ?? one.leader));
  const [first] = wrong;
  if (first === undefined || wrong.length < REDIRECTS_MIN) return undefined;
  const { from, leader, at, event } = first;
  const isToItself = leader === from;
  const text = isToItself
    ? `${from} answered a client at ${seconds(at)} with a redirect to ${from}.`
    : `${from} redirected a client to ${leader} at ${seconds(at)}, although it was receiving AppendEntries from ${settledLeader(recording, first)}.`;
  const isEndless = all.some(({ attempts }) => attempts.length === ATTEMPTS_MAX);
  const misleading = new Set(wrong);
  return {
    kind: "wrong-redirect",
    title: `${from} redirected clients to ${isToItself ? "itself" : "the wrong address"}`,
    proof: `${text} At least ${wrong.length} redirects were wrong.${isEndless ? ` Some requests were sent ${ATTEMPTS_MAX} times or more.` : ""}`,
    steps: [{ event, name: "Redirect", text, isBroken: true }],
    replicas: [from],
    explains: ({ request }) =>
      request.ok === undefined &&
      request.attempts.slice(-2).some(({ answers }) => answers.some((one) => misleading.has(one))),
  };
}

/** Returns the established leader from which the sender of a response was receiving appends. */
function settledLeader(recording: Recording, { at, from, event }: RecordedAnswer): string | undefined {
  const leader = leaderAt(recording, at);
  const leaderSpan = leader === undefined ? undefined : recording.inferredLane(leader).at(at);
  const senderSpan = recording.inferredLane(from).at(at);
  if (
    !leaderSpan ||
    at - leaderSpan.from < SETTLED_MS ||
    senderSpan?.role !== "follower" ||
    senderSpan.term !== leaderSpan.term
  )
    return undefined;
  const recent = recording.peersBetween(recording.eventAt(at - SETTLED_MS), event);
  return recent.find((one) => one.from === leader && one.to === from && one.arrived < event && isAppend(one))?.from;
}
