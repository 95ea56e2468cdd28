// Campaigns and leaderships, inferred from the messages of a recording.
import type { LaneSpan } from "../recording/lanes.ts";
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "../recording/peer-messages.ts";
import { majoritySize, reachableFrom } from "../recording/reach.ts";
import type { Recording } from "../recording/recording.ts";
import type { Moment } from "./finding.ts";

/** A period during which a replica acted as the leader of one term. */
export interface LeadershipSpan {
  readonly leader: string;
  readonly term: number | undefined;
  /** The event number of the leader's first append. */
  readonly event: number;
  readonly from: number;
  readonly to: number;
  /** The leader's first vote request in that term. */
  readonly campaign: RecordedPeerMessage | undefined;
}

/** Returns all leadership periods in chronological order. */
export function leadershipsOf(recording: Recording): readonly LeadershipSpan[] {
  const campaigns = new Map(campaignsOf(recording).map((request) => [`${request.from}/${request.term}`, request]));
  const leaderships = recording.replicas.flatMap((leader) =>
    withoutInterruptions(recording.inferredLane(leader).spans).flatMap(({ role, term, event, from, to }) => {
      const campaign = term === undefined ? undefined : campaigns.get(`${leader}/${term}`);
      const isNew = role === "leader" && recording.event(event).type === "send";
      return isNew ? [{ leader, term, event, from, to, campaign }] : [];
    }),
  );
  return leaderships.toSorted((one, other) => one.event - other.event);
}

/** Merges a leader's spans in one term: if it replies like a follower but then sends appends, it never stepped down. */
function withoutInterruptions(spans: readonly LaneSpan[]): readonly LaneSpan[] {
  const joined: LaneSpan[] = [];
  for (const span of spans.filter(({ role }) => role !== "follower")) {
    const last = joined.at(-1);
    const continues =
      last?.role === "leader" && span.role === "leader" && span.term !== undefined && span.term === last.term;
    if (continues) joined[joined.length - 1] = { ...last, to: span.to };
    else joined.push(span);
  }
  return joined;
}

/** The first vote request of each candidate in each term. */
export function campaignsOf({ peers }: Recording): readonly RecordedPeerMessage[] {
  const byCampaign = Map.groupBy(peers.filter(isVoteRequest), ({ from, term }) => `${from}/${term}`);
  return [...byCampaign.values()].flatMap((requests) => requests.slice(0, 1));
}

/** Returns the replicas that may have voted for a candidate before an event, including the candidate. */
export function possibleVoters(recording: Recording, campaign: RecordedPeerMessage, until: number): readonly string[] {
  // The candidate may have counted a vote from an earlier election, so include every message that arrived after this
  // election started.
  const received = recording.peers.filter(
    ({ to, arrived }) => to === campaign.from && arrived > campaign.event && arrived < until,
  );
  const votes = received.filter((one) => one.isYes !== false && !isVoteRequest(one) && !isAppend(one));
  return [...new Set([campaign.from, ...votes.map(({ from }) => from)])].sort();
}

/** Returns the most recent leader that can reach a majority at the given time. */
export function leaderAt(recording: Recording, at: number): string | undefined {
  const spans = recording.replicas.flatMap((replica) => {
    const span = recording.inferredLane(replica).at(at);
    return span?.role === "leader" && hasMajority(recording, replica, at) ? [{ replica, ...span }] : [];
  });
  return spans.toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0) || other.from - one.from)[0]?.replica;
}

export function isRunning(recording: Recording, replica: string, at: number): boolean {
  const role = recording.inferredLane(replica).at(at)?.role;
  return role !== "dead" && role !== "paused";
}

/** Whether a replica runs, and is connected to enough running replicas to form a majority. */
export function hasMajority(recording: Recording, replica: string, at: number): boolean {
  const side = reachableFrom(recording.partitions.at(at), replica, recording.replicas).filter((id) =>
    isRunning(recording, id, at),
  );
  return side.includes(replica) && side.length >= majoritySize(recording.replicas.length);
}

export function inTerm({ term }: { readonly term: number | undefined }): string {
  return term === undefined ? "" : ` in term ${term}`;
}

export function leadershipMoment(leadership: LeadershipSpan): Moment {
  return {
    event: leadership.event,
    name: "New leader",
    text: `${leadership.leader} began to lead${inTerm(leadership)}.`,
  };
}

/** The partition that leaves a replica without a majority at a time. */
export function partitionMoment(recording: Recording, replica: string, at: number): Moment | undefined {
  const partition = recording.partitions.at(at);
  if (partition === undefined || !recording.cutOffAt(at).includes(replica)) return undefined;
  return { event: partition.event, name: "Cut", text: `A partition cut ${replica} off from the majority.` };
}
