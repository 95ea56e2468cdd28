// Roles and terms inferred from messages: appends come from a leader, vote requests from a candidate.
import { countWhile } from "../../../base/index.ts";
import type { TraceRole } from "../../trace/index.ts";
import { Lane, type LaneSpan } from "./lanes.ts";
import type { Operations } from "./operations.ts";
import { isAppend, isVoteRequest, type RecordedPeerMessage } from "./peer-messages.ts";
import type { RoleTransition } from "./role-transitions.ts";

/** Evidence of a replica's role or term. */
interface RoleEvidence {
  readonly event: number;
  readonly at: number;
  readonly replica: string;
  readonly role?: TraceRole | "resumed" | undefined;
  readonly term?: number | undefined;
}

interface Source {
  readonly replicas: readonly string[];
  readonly peers: readonly RecordedPeerMessage[];
  readonly lifecycleEvents: readonly LifecycleEvent[];
  readonly operations: Operations;
}

const ROLE_AFTER_EVENT = {
  kill: "dead",
  crash: "dead",
  pause: "paused",
  resume: "resumed",
  restart: "follower",
} as const;

export type LifecycleEvent = Pick<RoleEvidence, "event" | "at" | "replica"> & {
  readonly type: keyof typeof ROLE_AFTER_EVENT;
};

/**
 * Infers each replica's roles and terms over time. Most changes become visible only with the replica's next message, so
 * a span may start later than the actual role.
 */
export function inferLanes({ replicas, peers, lifecycleEvents, operations }: Source): ReadonlyMap<string, Lane> {
  // If no message could be classified, fall back to the `leader` field. That field is useless if the first candidate
  // already names itself as the leader.
  const [first] = peers;
  const isUnclassified = peers.every(({ kind }) => kind === "other") && first?.fields.get("leader") !== first?.from;
  const evidenceOf = isUnclassified ? evidenceFromLeaderField : evidenceFromKind;
  const observations: RoleEvidence[] = [
    ...peers.map((message) => ({
      ...evidenceOf(message),
      event: message.event,
      at: message.at,
      replica: message.from,
    })),
    ...lifecycleEvents.map(({ event, at, replica, type }) => ({ event, at, replica, role: ROLE_AFTER_EVENT[type] })),
  ];
  observations.sort((one, other) => one.event - other.event);
  const byReplica = Map.groupBy(observations, ({ replica }) => replica);
  const laneOf = (replica: string): Lane => {
    const own = byReplica.get(replica) ?? [];
    const stepDowns = stepDownsOf(replica, inferLane(own), { peers, operations });
    return inferLane([...own, ...stepDowns].sort((one, other) => one.event - other.event));
  };
  return new Map(replicas.map((replica) => [replica, laneOf(replica)]));
}

/**
 * A deposed leader may stay silent for an election timeout. Its leadership ended when a higher term first reached it
 * after its last append or `ok`.
 */
function stepDownsOf(replica: string, { spans }: Lane, { peers, operations }: Pick<Source, "peers" | "operations">) {
  const acts = [...peers.filter(isAppend), ...operations.all.flatMap(({ ok }) => ok ?? [])]
    .filter(({ from }) => from === replica)
    .sort((one, other) => one.event - other.event);
  const arrivals = peers
    .filter(({ to, kind, arrived }) => to === replica && (kind === "vote" || kind === "append") && arrived < Infinity)
    .sort((one, other) => one.arrived - other.arrived);
  const arrivedBy = (event: number): number => countWhile(arrivals, ({ arrived }) => arrived <= event);
  return spans.flatMap(({ role, term = Infinity }, index): RoleEvidence | [] => {
    const next = spans[index + 1];
    if (role !== "leader" || (next?.role !== "follower" && next?.role !== "candidate")) return [];
    const lastAct = acts[countWhile(acts, ({ event }) => event < next.event) - 1]?.event ?? next.event;
    const cause = arrivals.slice(arrivedBy(lastAct), arrivedBy(next.event)).find((one) => (one.term ?? 0) > term);
    return cause === undefined ? [] : { event: cause.arrived, at: cause.arrivedAt, replica, role: "follower" };
  });
}

/** The changes of role in an inferred lane. They omit the term, as a sign that the replica did not report them. */
export function transitionsOf(replica: string, { spans }: Lane): readonly Omit<RoleTransition, "isVictory">[] {
  const stateOf = (span: LaneSpan | undefined) => ({ role: span?.role, term: undefined, leader: undefined });
  return spans.slice(1).map((span, previous) => {
    return { event: span.event, at: span.from, replica, before: stateOf(spans[previous]), after: stateOf(span) };
  });
}

/** Builds the lane of one replica from its signs, which are in the order of the trace. */
function inferLane(observations: readonly RoleEvidence[]): Lane {
  const lane = new Lane();
  lane.set({ event: 1, at: 0, role: "follower", term: undefined });
  // An append without a term belongs to the last term that its sender claimed, whatever it has voted for since.
  let claimedTerm: number | undefined;
  for (const observation of observations) {
    const { event, at, role, term } = observation;
    const last = lane.spans.at(-1);
    if (last === undefined || !canFollow(last, observation)) continue;
    const isClaim = role === "leader" || role === "candidate";
    if (role === "dead" || role === "candidate" || (isClaim && term !== undefined)) claimedTerm = term;
    const knownTerm = isClaim || last.role === "dead" ? claimedTerm : last.term;
    lane.set({ event, at, role: roleAfter(lane, observation), term: term ?? knownTerm });
  }
  return lane;
}

/** A message that was sent just before a pause may be recorded after it. The replica stays paused. */
function canFollow(last: LaneSpan, { role }: RoleEvidence): boolean {
  if (last.role === "paused") return role === "resumed" || role === "dead";
  return role !== "resumed";
}

function roleAfter({ spans }: Lane, { role, term }: RoleEvidence): TraceRole | undefined {
  if (role === "resumed") return spans.at(-2)?.role;
  if (role !== undefined) return role;
  const last = spans.at(-1);
  const isNewTerm = (term ?? -1) > (last?.term ?? Number.POSITIVE_INFINITY);
  return isNewTerm ? "follower" : last?.role;
}

function evidenceFromLeaderField({ fields, from }: RecordedPeerMessage): Pick<RoleEvidence, "role"> {
  return { role: fields.get("leader") === from ? "leader" : "follower" };
}

/** A rejection may repeat the term of its request, and a pre-vote carries a term that no replica has entered. */
function evidenceFromKind(message: RecordedPeerMessage): Pick<RoleEvidence, "role" | "term"> {
  const { kind, isYes, term, request, to, fields } = message;
  // A request that a follower forwards to its leader may be named like an append.
  if (isAppend(message)) return fields.get("leader") === to ? {} : { role: "leader", term };
  if (isVoteRequest(message)) return { role: "candidate", term };
  if (kind !== "vote" && kind !== "append") return {};
  const follows = isYes === true || (kind === "append" && fields.get("leader") === to);
  if (follows) return { role: "follower", term: term ?? (isYes === true ? request?.term : undefined) };
  return { term: term === request?.term ? undefined : term };
}
