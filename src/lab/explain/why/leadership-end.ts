// The end of a leadership, which is the cause of the next election.
import type { TraceMembership, TraceNodeId } from "../../trace/index.ts";
import type { EntryCommit } from "../recording/entries.ts";
import { formsQuorum, membershipOf, reachesQuorum } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import { becomesLeader, type RoleTransition } from "../recording/role-transitions.ts";
import { say } from "../text/phrase.ts";
import { seconds } from "../text/words.ts";
import { electionOf, electionTermOf, messageEndedBy, reasonOf } from "./election.ts";
import type { ExplanationStep } from "./question.ts";

/** A pause or a partition that kept a leader from leading. */
interface Fault {
  readonly event: number;
  readonly at: number;
  /** Its end; Infinity if it has not ended. */
  readonly to: number;
  readonly verb: "was paused" | "was cut off";
}

/**
 * The victory with the highest term up to an event, among the terms below `term`. That is not always the last victory,
 * because the votes for an older term can arrive late.
 */
export function latestVictory(
  { transitions }: Recording,
  event: number,
  term = Number.POSITIVE_INFINITY,
): RoleTransition | undefined {
  const termOf = ({ after }: RoleTransition) => after.term ?? 0;
  return transitions.all
    .filter((each) => each.event <= event && becomesLeader(each) && termOf(each) < term)
    .toSorted((one, other) => termOf(one) - termOf(other))
    .at(-1);
}

/** For a new leader or a candidate: the victory of the previous leader, which may be the same replica. */
export function previousVictory(
  recording: Recording,
  { replica, event, after }: Pick<RoleTransition, "replica" | "event" | "after">,
): RoleTransition | undefined {
  const term = electionTermOf(after);
  if (term !== undefined) return latestVictory(recording, event, term);
  return latestVictory(recording, (electionOf(recording, replica, event).voteRequest?.event ?? event) - 1);
}

/**
 * What had happened to a leadership up to an event, as in "n5, the leader of term 5, was cut off at 7.589 s and stepped
 * down at 8.000 s". Undefined if the trace shows no pause, partition, crash or step-down.
 */
export function leadershipEndOf(
  recording: Recording,
  victory: RoleTransition | undefined,
  until: number,
): ExplanationStep | undefined {
  if (victory === undefined) return undefined;
  const { replica: leader } = victory;
  const { term } = victory.after;
  const end = recording.transitions
    .of(leader)
    .find(
      ({ event, after }) =>
        event > victory.event && event <= until && after.role !== "leader" && after.role !== "paused",
    );
  const fault = lastingFault(recording, victory, end === undefined ? until : end.event - 1);
  const first = fault ?? end;
  if (first === undefined) return undefined;
  const { event, at } = first;
  const clauses = fault === undefined ? [] : [`${fault.verb} at ${seconds(fault.at)}`];
  if (end?.after.role === "dead") clauses.push(`crashed at ${seconds(end.at)}`);
  // Without a term, the role was inferred from messages, which don't show a step-down.
  else if (end !== undefined && term !== undefined) clauses.push(`stepped down at ${seconds(end.at)}`);
  if (clauses.length === 0) return { event, at, text: say`${leader} acted as the leader until ${seconds(at)}` };
  const title = term === undefined ? "which acted as the leader" : `the leader of term ${term}`;
  const reason = first === end && isQuorumLoss(recording, end) ? ", because it had lost contact with the majority" : "";
  return { event, at, text: say`${leader}, ${title}, ${clauses.join(" and ")}${reason}` };
}

/** Whether a leader stepped down because a majority had not responded for an election timeout. */
export function isQuorumLoss(recording: Recording, stepDown: RoleTransition): boolean {
  return reasonOf(recording, stepDown)?.startsWith("check quorum") === true;
}

/** The first pause or partition from which a leader had not recovered at an event. */
function lastingFault(recording: Recording, victory: RoleTransition, until: number): Fault | undefined {
  const membership = membershipOf(recording.stateAfter(until), victory.replica);
  const faults = [...pausesOf(recording, victory, until), ...cutsOf(recording, victory, { until, membership })];
  return faults
    .toSorted((one, other) => one.event - other.event)
    .find((fault) => !hasRecovered(recording, victory.replica, { since: fault.to, until, membership }));
}

function pausesOf({ transitions }: Recording, victory: RoleTransition, until: number): readonly Fault[] {
  const later = transitions.of(victory.replica).filter(({ event }) => event > victory.event && event <= until);
  return later
    .filter(({ before, after }) => before.role !== "paused" && after.role === "paused")
    .map(({ event, at }) => {
      const resumed = later.find((each) => each.event > event && each.after.role !== "paused");
      return { event, at, to: resumed?.at ?? Number.POSITIVE_INFINITY, verb: "was paused" };
    });
}

interface Extent {
  /** The last event to consider. */
  readonly until: number;
  /** The leader's membership at that event. */
  readonly membership: TraceMembership;
}

function cutsOf({ partitions }: Recording, victory: RoleTransition, { until, membership }: Extent): readonly Fault[] {
  const isCutOff = (span: (typeof partitions.all)[number]) => !reachesQuorum(span, victory.replica, membership);
  return partitions.all
    .filter((span) => span.event <= until && span.to > Math.max(span.from, victory.at) && isCutOff(span))
    .map((span) => {
      const { event, from } = partitions.firstOfSeries(span, isCutOff);
      return { event, at: from, to: span.to, verb: "was cut off" };
    });
}

/** Whether, since a time, a quorum has accepted the leader's messages, or the leader has committed a new entry. */
function hasRecovered(
  recording: Recording,
  leader: TraceNodeId,
  { since, until, membership }: Extent & { readonly since: number },
): boolean {
  const { entries } = recording;
  const isNewCommit = (commit: EntryCommit) =>
    commit.replica === leader && recording.event(entries.origin(commit)?.event ?? 1).at > since;
  const followers = new Set([leader]);
  for (let number = until; number >= 1 && recording.event(number).at >= since; number--) {
    const each = recording.event(number);
    const sent = each.type === "deliver" && each.to === leader ? messageEndedBy(recording, number)?.sent : undefined;
    if (sent !== undefined && sent.at >= since) {
      const { kind, isAnswer, isYes } = recording.meaningOf(sent);
      if (kind === "append" && isAnswer && isYes !== false) followers.add(sent.from);
    }
    if (formsQuorum(membership, [...followers]) || entries.committedBy(number).some(isNewCommit)) return true;
  }
  return false;
}
