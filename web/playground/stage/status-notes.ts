// The status note next to a member's log: a failure, a lost disk, a vote count, or the replica count of the last entry.
import type { TracedReplica, TraceEntry } from "../../../src/lab/trace/index.ts";
import { entryStatusOf } from "../../shared/log-entry.ts";
import { type Anomaly, writeText } from "../bugs/anomalies.ts";
import { isHousekeeping } from "./log-columns.ts";
import { type Moment, roleOf } from "./moment.ts";

export interface StatusNote {
  readonly text: string;
  /** Drawn as dots, in the colour of `term`. */
  readonly tally?: { readonly count: number; readonly needed: number; readonly term: number | undefined };
  readonly isHarm?: boolean;
}

/**
 * Returns the most important status note for a member, if any. `hidesVerdicts` omits anything that would reveal the
 * answer to a lesson's question, such as the number of votes needed.
 */
export function statusNoteFor(
  member: string,
  moment: Moment,
  { harms, hidesVerdicts }: { readonly harms: readonly Anomaly[]; readonly hidesVerdicts: boolean },
): StatusNote | undefined {
  const { view, leader, readings, at } = moment;
  const replica = view.replicas[member];
  if (replica === undefined) return undefined;
  const [anomaly] = harms.flatMap((each) => anomalyText(each, member, moment) ?? []);
  if (anomaly !== undefined) return { text: `✕ ${anomaly}`, isHarm: true };
  const reading = readings.latestAt(member, at);
  if (reading?.isDiskLost === true) return { text: "disk lost" };
  const role = roleOf(replica);
  if (role === "candidate" || role === "pre-candidate") {
    const [count, noun] = [reading?.votes.length ?? 0, role === "candidate" ? "vote" : "pre-vote"];
    if (hidesVerdicts) return { text: `${count} ${noun}${count === 1 ? "" : "s"}` };
    return quorumNote(moment, { count, noun: `${noun}s`, term: replica.term });
  }
  const last = replica.log?.entries.at(-1);
  const status = last && entryStatusOf(last, replica, view.replicas[leader ?? ""]);
  if (last !== undefined && status?.isCommitted === false && !hidesVerdicts) {
    if (status.isConflicting) return { text: "not committed" };
    if (role === "leader" && !isHousekeeping(last))
      return quorumNote(moment, { count: countCopies(last, moment), noun: "copies", term: last.term });
  }
  return voteNote(member, replica);
}

/** Shows a follower's vote until it knows the leader of its term. */
function voteNote(member: string, replica: TracedReplica): StatusNote | undefined {
  const { votedFor, leader } = replica;
  const isElectionPending = roleOf(replica) === "follower" && leader == null && votedFor != null && votedFor !== member;
  return isElectionPending ? { text: `voted for ${votedFor}` } : undefined;
}

function quorumNote(
  { voters }: Moment,
  { count, noun, term }: { readonly count: number; readonly noun: string; readonly term: number | undefined },
): StatusNote {
  const needed = Math.floor(voters.length / 2) + 1;
  return { text: `${Math.min(count, needed)} of ${needed} ${noun}`, tally: { count, needed, term } };
}

/** The voters that have an entry on their disks. */
function countCopies(entry: TraceEntry, { voters, view, holdersOf }: Moment): number {
  // Two leaders of one term give the same index and term to different entries.
  const hasSameText = (voter: string) =>
    view.replicas[voter]?.log?.entries.find(({ index }) => index === entry.index)?.text === entry.text;
  return holdersOf(entry).filter((holder) => voters.includes(holder) && hasSameText(holder)).length;
}

function anomalyText(anomaly: Anomaly, member: string, { view }: Moment): string | undefined {
  switch (anomaly.kind) {
    case "two-leaders":
      if (view.replicas[member]?.term !== anomaly.term) return undefined;
      if (anomaly.leaders.includes(member)) return `won term ${anomaly.term}`;
      return anomaly.voters.includes(member) ? "voted twice" : undefined;
    case "lost-write":
      return member === anomaly.member ? `${writeText(anomaly.operation)} is gone` : undefined;
    case "stale-read":
      return member === anomaly.member ? "stale read" : undefined;
  }
}
